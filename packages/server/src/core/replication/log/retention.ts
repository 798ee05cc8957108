/** How much of the log is kept once every server has it: what is older, or more, than the retention asks for is dropped. */
import type { LogIndex } from '@jwp/protocol'
import type { ServerOptions } from '../../options.js'
import type { LogProjection } from './log-projection.js'
import type { Persistence } from '../storage/persistence.js'
import type { TurnTime } from '../../turn-time.js'
import type { Commit } from './commit.js'
import type { Downlink } from './downlink.js'
import { EntryAges } from './entry-ages.js'
import type { LogFollower } from './log-follower.js'
import { entryOverheadBytes, type Log } from './log.js'
import type { StableIndex } from './stable-index.js'
import type { ReplicationHost } from '../host.js'

/** How often the log's tail is looked at. Retention is minutes long; a second is soon enough. */
const dropEveryMs = 1_000
/** While there is more than the retention asks for, it is memory that counts. */
const dropOftenMs = 100

/** What an entry that every other rule would drop is kept for. */
export type LogHold =
  /** For whoever comes back: it is young, and there is room. */
  | { readonly by: 'retention' }
  /** Some server has not got it, or not applied it. */
  | { readonly by: 'server' }
  /** This user, or device, is away, and is owed what came since. */
  | { readonly by: 'reader'; readonly recipient: string }

export interface RetentionNeeds {
  readonly host: {
    readonly publishers: Pick<ReplicationHost['publishers'], 'backpressured'>
    readonly tables: Pick<ReplicationHost['tables'], 'oldestNeeded'>
  }
  readonly time: TurnTime
  readonly options: Pick<ServerOptions, 'limits'>
  readonly log: Pick<Log, 'last' | 'base' | 'bytes' | 'runsBetween' | 'dropTo'>
  readonly commit: Pick<Commit, 'applied'>
  readonly stable: Pick<StableIndex, 'index'>
  readonly downlink: Pick<Downlink, 'sentToAll'>
  readonly projections: Pick<LogProjection, 'settle'>
  readonly persistence: Pick<Persistence, 'dropped'>
}

export class Retention implements LogFollower {
  readonly #needs: RetentionNeeds
  readonly #ages = new EntryAges()
  #nextDropMs = 0

  constructor(needs: RetentionNeeds) {
    this.#needs = needs
  }

  cutTo(end: LogIndex): void {
    this.#ages.cutTo(end)
  }

  /** All that the new log has, we have had since now. */
  restartAt(): void {
    this.#ages.cutTo(-1)
  }

  /** The log's tail has not been looked at for a while. */
  get isDue(): boolean {
    return this.#needs.time.nowMs >= this.#nextDropMs
  }

  tick(): void {
    if (this.isDue) this.#dropOld()
  }

  /** Publishers may wait for the log to become shorter, and then nothing else need happen. */
  nextDeadlineMs(): number | undefined {
    return this.#needs.host.publishers.backpressured() > 0 ? this.#nextDropMs : undefined
  }

  /** Of the oldest entry; undefined: there is none. */
  get hold(): LogHold | undefined {
    const { log, options } = this.#needs
    const oldest = log.base + 1
    if (oldest > log.last) return undefined
    if (oldest > this.#droppableUpTo()) return { by: 'server' }
    const backlog = this.#needs.host.tables.oldestNeeded()
    const isOwed = oldest > backlog.from && oldest <= this.#ages.lastOlderThan(options.limits.retentionMs)
    return isOwed && backlog.recipient !== undefined
      ? { by: 'reader', recipient: backlog.recipient }
      : { by: 'retention' }
  }

  #dropOld(): void {
    const { log, time, options, persistence, projections } = this.#needs
    const isFull = log.bytes > options.limits.retentionBytes
    this.#nextDropMs = time.nowMs + (isFull ? dropOftenMs : dropEveryMs)
    this.#ages.look(log.last, time.nowMs)
    persistence.dropped(log.dropTo(this.#lastToDrop()))
    this.#ages.dropTo(log.base)
    projections.settle(log.base)
  }

  /** What every server has, and is older, or more, than the retention asks for. */
  #lastToDrop(): LogIndex {
    const { log, options } = this.#needs
    const droppable = this.#droppableUpTo()
    const { retentionMs, backlogMs } = options.limits
    const oldUpTo = this.#ages.lastOlderThan(retentionMs)
    const oldInBacklogUpTo = this.#ages.lastOlderThan(Math.max(retentionMs, backlogMs))
    const backlogFrom = this.#needs.host.tables.oldestNeeded().from
    let drop = log.base
    let bytes = log.bytes
    let next = log.base + 1
    for (const run of log.runsBetween(next, droppable)) {
      const first = next
      next += run.count
      // A marker's timestamp only continues the log's: it tells no age, and goes with what follows it.
      if (run.kind === 'marker') continue
      for (let k = 0; k < run.count; k++) {
        const at = first + k
        const isOld = at <= (at > backlogFrom ? oldInBacklogUpTo : oldUpTo)
        if (!isOld && bytes <= options.limits.retentionBytes) return drop
        bytes -= run.ends[k]! - run.bodyStart(k) + entryOverheadBytes
        drop = at
      }
    }
    return drop
  }

  /** Every server has it up to here. */
  #droppableUpTo(): LogIndex {
    const { commit, stable, downlink } = this.#needs
    return Math.min(stable.index, commit.applied, downlink.sentToAll())
  }
}
