/**
 * Compacts the log: drops entries that every attached server has, once they exceed the retention's age or size limit. A
 * server that needs them later gets a snapshot instead: `joining/join-requests.ts` decides that, and `downlink.ts` sends
 * it.
 */
import type { LogIndex } from '@jwp/protocol'
import type { Shared } from '../../base/shared.js'
import type { Commit } from '../commit/commit.js'
import type { StableIndex } from '../commit/stable-index.js'
import type { LogFollower } from '../log/log-follower.js'
import type { LogProjections } from '../log/log-projection.js'
import type { Log } from '../log/log.js'
import { entryOverheadBytes } from '../log/run-size.js'
import type { Persistence } from '../storage/persistence.js'
import type { Downlink } from './downlink.js'
import { EntryAges } from './entry-ages.js'
import type { Forks } from './forks.js'
import type { OldEntries, PipelineHost } from './host.js'

/** Retention lasts minutes, so checking once a second is enough. */
const dropEveryMs = 1_000
/** The compaction interval while the log exceeds its size limit, to free memory quickly. */
const dropOftenMs = 100
/** Limits the bytes dropped per turn, since they must go to the history. */
const stepBytes = 524_288
/**
 * The most bytes dropped per step on a disk, chosen to fit the log's cache. Each step costs an fsync, so steps grow to
 * a quarter of the log's excess size, up to this limit.
 */
const maxDiskStepBytes = 3_145_728

/** The cost of moving one entry to the history. */
const dropUs = 4

/**
 * The longest that an offline subscriber holds the log. The history then takes its backlog, so that the messages of
 * other topics can be erased.
 */
const maxHoldMs = 86_400_000

interface Droppable {
  /** Entries up to this index are older than `--retention-age`. */
  readonly oldUpTo: LogIndex
  /** Entries up to this index are too old for a backlog to hold them in the log. */
  readonly releasedUpTo: LogIndex
}

const nothingOld: Droppable = { oldUpTo: 0, releasedUpTo: 0 }

/** Why an entry is still retained. */
export type LogHold =
  /** The entry is within the log's limits, and is kept for clients and servers that reconnect. */
  | { readonly by: 'retention' }
  /** Some server has not received or applied the entry. */
  | { readonly by: 'server' }
  /** The entry is in the backlog of this offline user or device. */
  | { readonly by: 'reader'; readonly recipient: string }

export interface RetentionNeeds extends Pick<Shared, 'options' | 'time' | 'turnBudget'> {
  readonly host: Pick<
    PipelineHost,
    'droppedPublishers' | 'historyWriter' | 'logMemory' | 'publishers' | 'tables'
  >
  readonly commit: Pick<Commit, 'applied'>
  readonly stable: Pick<StableIndex, 'index'>
  readonly persistence: Pick<Persistence, 'dropped'>
  readonly forks: Pick<Forks, 'keepsLog'>
  readonly log: Pick<Log, 'base' | 'bytes' | 'dropTo' | 'last' | 'mixedRunsBetween'>
  readonly projections: Pick<LogProjections, 'settle'>
  readonly downlink: Pick<Downlink, 'sentToAll'>
}

export class Retention implements LogFollower {
  readonly #ages = new EntryAges()
  #nextDropMs = 0
  /** The last step reached its limit, so more entries are due to be dropped. */
  #hasMore = false

  constructor(private readonly needs: RetentionNeeds) {}

  truncateTo(end: LogIndex): void {
    this.#ages.truncateTo(end)
  }

  /** All entries of the new log age from this moment. */
  restartAt(): void {
    this.#ages.truncateTo(-1)
    this.needs.host.droppedPublishers.forget()
  }

  /** Whether more entries are due for compaction than the history could take so far. */
  get isBehind(): boolean {
    return this.#hasMore
  }

  get isDue(): boolean {
    const { time, host } = this.needs
    return time.nowMs >= this.#nextDropMs || (this.#hasMore && !host.historyWriter.isBusy)
  }

  tick(): void {
    if (this.isDue) this.#dropOld()
  }

  /**
   * Requests a wake-up while more entries are due to be dropped, or while publishers are paused. They may be waiting
   * for the log to shrink, and nothing else might wake the server.
   */
  nextDeadlineMs(): number | undefined {
    const { time, host } = this.needs
    if (this.#hasMore && !host.historyWriter.isBusy) return time.nowMs
    return host.publishers.backpressured() > 0 ? this.#nextDropMs : undefined
  }

  /** Why the oldest entry is retained; undefined if the log is empty. */
  get hold(): LogHold | undefined {
    const { log, options } = this.needs
    const oldest = log.base + 1
    if (oldest > log.last) return undefined
    if (oldest > this.#droppableUpTo()) return { by: 'server' }
    const backlog = this.needs.host.tables.oldestNeeded()
    const isPending = oldest > backlog.from && oldest <= this.#ages.lastOlderThan(options.limits.retentionMs)
    return isPending && backlog.recipient !== undefined
      ? { by: 'reader', recipient: backlog.recipient }
      : { by: 'retention' }
  }

  #dropOld(): void {
    const { host, log, time, options, persistence, projections } = this.needs
    // With a disk, let the log exceed its size limit by one step before dropping more often. Each drop costs an fsync,
    // whereas the excess takes no memory.
    const isFull =
      log.bytes > options.limits.retentionBytes + (options.disk === undefined ? 0 : stepBytes) ||
      host.logMemory.excessUpTo > log.base
    this.#nextDropMs = time.nowMs + (isFull ? dropOftenMs : dropEveryMs)
    this.#ages.sample(log.last, time.nowMs)
    const keepsLog = this.needs.forks.keepsLog()
    const { retentionMs, backlogMs } = options.limits
    const old: OldEntries = {
      oldUpTo: this.#ages.lastOlderThan(retentionMs),
      oldInBacklogUpTo: this.#ages.lastOlderThan(Math.max(retentionMs, backlogMs)),
    }
    const releasedUpTo = this.#ages.lastOlderThan(Math.max(retentionMs, Math.min(backlogMs, maxHoldMs)))
    const due: Droppable = { oldUpTo: old.oldUpTo, releasedUpTo }
    const { upTo, isAll } = this.#nextStep(keepsLog ? nothingOld : due)
    const stored = host.historyWriter.take(upTo, old)
    this.#hasMore = !isAll || stored < upTo
    if (keepsLog) host.droppedPublishers.record(stored)
    else host.droppedPublishers.forget()
    this.needs.turnBudget.spend(Math.max(0, stored - log.base) * dropUs)
    persistence.dropped(log.dropTo(stored))
    this.#ages.dropTo(log.base)
    projections.settle(log.base)
  }

  /**
   * How far to compact the log next. Only entries that every server has and that exceed an age or size limit qualify,
   * and the bytes per call are capped.
   */
  #nextStep({ oldUpTo, releasedUpTo }: Droppable): { upTo: LogIndex; isAll: boolean } {
    const { log, options } = this.needs
    const droppable = Math.min(this.#droppableUpTo(), this.needs.host.tables.droppableUpTo())
    const backlogFrom = this.needs.host.tables.oldestNeeded().from
    const { excessUpTo } = this.needs.host.logMemory
    const excess = log.bytes - options.limits.retentionBytes
    const step =
      options.disk === undefined ? stepBytes : Math.max(2 * stepBytes, Math.min(excess / 4, maxDiskStepBytes))
    let drop = log.base
    let bytes = log.bytes
    let next = log.base + 1
    for (const run of log.mixedRunsBetween(next, droppable)) {
      const first = next
      next += run.count
      // The marker entry that begins a term is dropped only together with the next entry, since its timestamp does not
      // reflect when it was written.
      if (run.kind === 'marker') continue
      for (let k = 0; k < run.count; k++) {
        const at = first + k
        const isOld = at <= Math.max(excessUpTo, at > backlogFrom ? releasedUpTo : oldUpTo)
        if (!isOld && bytes <= options.limits.retentionBytes) return { upTo: drop, isAll: true }
        if (log.bytes - bytes >= step) return { upTo: drop, isAll: false }
        bytes -= run.ends[k]! - run.bodyStart(k) + entryOverheadBytes
        drop = at
      }
    }
    return { upTo: drop, isAll: true }
  }

  /** Every attached server has the log up to this index. */
  #droppableUpTo(): LogIndex {
    const { commit, stable, downlink } = this.needs
    return Math.min(stable.index, commit.applied, downlink.sentToAll())
  }
}
