/** The root ends the sessions of gone servers, expires offline ones, and publishes wills that are due. */
import { unixMsOfTimestamp } from '@jwp/protocol'
import type { ServerOptions } from '../../options.js'
import type { Log } from '../../replication/log/log.js'
import type { WallClock } from '../../replication/log/wall-clock.js'
import type { Children } from '../../replication/tree/children.js'
import type { RoleKeeper } from '../../replication/tree/role.js'
import type { Self } from '../../self.js'
import type { TurnTime } from '../../turn-time.js'
import type { PersistentSessions } from './persistent-sessions.js'
import { noWait } from './journal.js'
import type { SessionJournal } from './session-journal.js'

export interface SessionDeadlinesNeeds {
  readonly self: Pick<Self, 'publisher'>
  readonly time: TurnTime
  readonly options: Pick<ServerOptions, 'timing'>
  readonly role: Pick<RoleKeeper, 'isRoot'>
  readonly children: Pick<Children, 'treeSize'>
  readonly log: Pick<Log, 'lastEpoch'>
  readonly calendar: Pick<WallClock, 'hybridMs'>
  readonly persistent: PersistentSessions
  readonly sessionJournal: Pick<SessionJournal, 'add' | 'committed' | 'flush' | 'publishWill'>
}

/** A check visits every session, so changes are looked at no more often than this. */
const checkEveryMs = 200
/**
 * A root that has lost more servers than it has left is probably the one that is cut off. The wills that it publishes
 * lengthen its log, so it could win the merge and make them count everywhere. It therefore waits this many graces.
 */
const outnumberedGraces = 30

export class SessionDeadlines {
  readonly #needs: SessionDeadlinesNeeds
  /** When this root first saw each declaration that a server is gone, by its log index. */
  #goneSinceMs = new Map<number, number>()
  #wasOutnumbered = false
  #checked = -1
  #checkedMs = -Infinity
  #dueMs = Infinity
  /** What this server logged last. Until it is committed, the table still shows those things as due. */
  #ticket = noWait

  constructor(needs: SessionDeadlinesNeeds) {
    this.#needs = needs
  }

  tick(): void {
    const { time, role, persistent, sessionJournal, self } = this.#needs
    if (!role.isRoot) {
      this.#goneSinceMs.clear()
      this.#wasOutnumbered = false
      this.#checked = -1
    }
    if (time.nowMs < (this.nextDeadlineMs() ?? Infinity)) return
    if (this.#isDeclaredGone) this.#ticket = sessionJournal.add({ does: 'alive', key: '', stamp: 0 })
    else this.#check(self.publisher)
    this.#checked = persistent.lifecycleRevision
    this.#checkedMs = time.nowMs
    sessionJournal.flush()
  }

  nextDeadlineMs(): number | undefined {
    const { role, persistent, sessionJournal } = this.#needs
    if (persistent.rows.size === 0 || this.#ticket.n > sessionJournal.committed) return undefined
    const isChanged = this.#isDeclaredGone || (role.isRoot && this.#checked !== persistent.lifecycleRevision)
    const dueMs = isChanged ? 0 : role.isRoot ? this.#dueMs : Infinity
    return dueMs === Infinity
      ? undefined
      : Math.max(dueMs, this.#checkedMs + checkEveryMs, this.#needs.time.nowMs)
  }

  get #isDeclaredGone(): boolean {
    return this.#needs.persistent.get('', 'g', this.#needs.self.publisher) !== undefined
  }

  #check(self: string): void {
    const { time, options, children, log, calendar, persistent, sessionJournal } = this.#needs
    const { nowMs } = time
    this.#dueMs = Infinity
    const isDue = (atMs: number): boolean => {
      if (atMs > nowMs) this.#dueMs = Math.min(this.#dueMs, atMs)
      return atMs <= nowMs
    }
    const localMs = (timestamp: number): number =>
      Math.ceil(nowMs + unixMsOfTimestamp(timestamp) - calendar.hybridMs)
    const gone = persistent.all('', 'g').filter(([home]) => home !== self)
    const { willGraceMs } = options.timing
    const isOutnumbered = gone.length > children.treeSize()
    // Servers that have just merged with this one need time to say that they live.
    if (this.#wasOutnumbered && !isOutnumbered) this.#goneSinceMs.clear()
    this.#wasOutnumbered = isOutnumbered
    // The tree grows without a change to the sessions.
    if (isOutnumbered) this.#dueMs = nowMs + willGraceMs
    const graceMs = isOutnumbered ? outnumberedGraces * willGraceMs : willGraceMs
    this.#goneSinceMs = new Map(gone.map(([, index]) => [index, this.#goneSinceMs.get(index) ?? nowMs]))
    const lost = new Set(
      gone.filter(([, index]) => isDue(this.#goneSinceMs.get(index)! + graceMs)).map(([home]) => home),
    )
    for (const key of persistent.keys()) {
      const row = persistent.sessions.get(key)
      const isConnected = row !== undefined && row.endedAt === undefined
      if (isConnected && lost.has(row.home))
        this.#ticket = sessionJournal.add({ does: 'lose', key, stamp: row.stamp, term: log.lastEpoch! })
      // Log time can jump ahead, which must expire nothing early.
      const endedMs = persistent.endedMs(key) ?? -Infinity
      if (row?.endedAt !== undefined && isDue(Math.max(localMs(row.endedAt), endedMs) + row.expiryMs))
        this.#ticket = sessionJournal.add({ does: 'expire', key, stamp: row.stamp })
      // A new connection publishes the will of the one before.
      if (isConnected) continue
      for (const [, will] of persistent.all(key, 'w')) {
        if (will.dueAt === undefined || !isDue(localMs(will.dueAt))) continue
        const published = sessionJournal.publishWill(will)
        if (this.#ticket.n !== Infinity) this.#ticket = published
      }
    }
  }
}
