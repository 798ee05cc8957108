/**
 * The root ends the sessions of gone servers and deleted accounts, expires offline ones, and publishes wills that are due.
 */
import { asPublisherId, type LogEntry, type LogIndex } from '@jwp/protocol'
import type { DisconnectReason } from '@jwp/protocol/internal'
import { DeadlineQueue } from '../../base/deadline-queue.js'
import type { Shared } from '../../base/shared.js'
import type { ReplicationServices } from '../../replication/services.js'
import type { Directory } from '../accounts/directory.js'
import type { EarlierWills, WillOutcome } from './earlier-wills.js'
import type { Isolation } from './isolation.js'
import { noWait, type OperationBatcher, type PendingEntry } from './operation-batcher.js'
import type { PersistentSessions } from './persistent-sessions.js'
import type { Operation, WillRow } from './rows.js'
import { LogDeadlines, type LogDeadlinesNeeds } from '../common/log-deadlines.js'
import type { BacklogEnds } from '../common/loss-ledger.js'
import { SessionOwners, type SessionOwnersNeeds } from './session-owners.js'

export type SessionDeadlinesNeeds = Pick<Shared, 'options' | 'self' | 'time'> &
  Pick<ReplicationServices, 'children' | 'log' | 'role'> &
  LogDeadlinesNeeds &
  SessionOwnersNeeds & {
    readonly directory: Pick<Directory, 'banOf' | 'freedAt' | 'isFree'>
    readonly persistent: Pick<
      PersistentSessions,
      | 'all'
      | 'endedMs'
      | 'get'
      | 'graces'
      | 'keys'
      | 'onLifecycle'
      | 'pendingOf'
      | 'rows'
      | 'sessions'
      | 'takenBy'
    >
    readonly sessionOperations: Pick<OperationBatcher<Operation>, 'add' | 'committed' | 'flush'>
    readonly droppedBacklogs: Pick<BacklogEnds, 'expire'>
    readonly isolation: Pick<Isolation, 'isSilent'>
    readonly earlierWills: Pick<EarlierWills, 'isAnyWaiting' | 'succeeded' | 'superseded'>
    readonly publishing: { publishWill(will: WillRow): PendingEntry }
  }

/** The minimum interval between checks, so that changes are handled in batches. */
const checkEveryMs = 200
/**
 * The number of will grace periods that a root waits if it has lost more servers than it has left. It is then probably
 * on the minority side of a partition, and the lost servers' clients are alive. Publishing their wills would lengthen
 * its log, which could then win the merge and deliver those wills everywhere.
 */
const outnumberedGraces = 30
/**
 * The number of will grace periods to wait for a server that does not answer, as opposed to refusing connections. It
 * may be partitioned, with all its clients alive.
 */
const silentGraces = 3
/** The time that a rejoined server gets to catch up with the log and announce that it is alive. */
const returnsWithinMs = 5_000
/**
 * The delay before publishing the will of a connection that was taken over. The takeover may come from a stale CONNECT
 * that was logged late. The live connection then needs time to withdraw its will and log its connect again.
 */
const overtakenMs = 1_000
/** The most expiring sessions per step whose undelivered messages are counted. */
const maxCounted = 256
/**
 * The most sessions visited and operations logged per step. Each step waits for the previous one to commit: ending all
 * sessions of a large server at once would stall the other servers until they time each other out.
 */
const maxVisited = 2_048
const maxLogged = 512

export class SessionDeadlines {
  /** When this root first saw each declaration that a server is gone, by its log index. */
  #goneSinceMs = new Map<number, number>()
  /**
   * When each lost server was last found to be not answering probes, as opposed to refusing them. Keyed by the log
   * index of the entry that declared it gone.
   */
  readonly #silentMs = new Map<number, number>()
  #wasOutnumbered = false
  /** Whether the next check visits all sessions, rather than only those that have changed or are due. */
  #checksAll = true
  #hasChanges = false
  /**
   * The sessions to check next. Includes those for which the last check logged an operation, since that may have had no
   * effect.
   */
  #changed = new Set<string>()
  readonly #dueSessions = new DeadlineQueue<string>()
  /** The sessions that the current check has yet to visit. */
  #left: Iterator<string> | undefined
  /** The number of operations and wills logged in the current step. */
  #logged = 0
  #lost: ReadonlySet<string> = new Set()
  #checkedMs = -Infinity
  /** When to check the gone servers again. */
  #dueMs = Infinity
  /**
   * The last entry that this server logged. Until it is committed, the table still shows its sessions and wills as due.
   */
  #pending = noWait

  readonly #deadlines: LogDeadlines
  readonly #owners: SessionOwners

  constructor(private readonly needs: SessionDeadlinesNeeds) {
    this.#deadlines = new LogDeadlines(needs)
    this.#owners = new SessionOwners(needs)
    needs.persistent.onLifecycle = (key) => {
      this.#hasChanges = true
      this.#checksAll ||= !needs.role.isRoot
      this.#dueSessions.delete(key)
      if (!this.#checksAll) this.#changed.add(key)
    }
  }

  /**
   * An account deletion triggers an immediate check, so that the user's quota is free before the name is registered
   * again.
   */
  applied({ kind }: LogEntry, index: LogIndex): void {
    if (kind !== 'account' && kind !== 'register') return
    this.#checksAll = true
    if (kind === 'account' && this.needs.directory.freedAt(index) !== undefined) this.#checkedMs = -Infinity
  }

  tick(): void {
    const { time, role, sessionOperations, self } = this.needs
    if (!role.isRoot) {
      this.#goneSinceMs.clear()
      this.#wasOutnumbered = false
      this.#checksAll = true
      this.#left = undefined
    }
    if (time.nowMs < (this.nextDeadlineMs() ?? Infinity)) return
    if (this.#isDeclaredGone) this.#pending = sessionOperations.add({ does: 'alive', key: '', stamp: 0 })
    else this.#check(self.publisher)
    this.#checkedMs = time.nowMs
    sessionOperations.flush()
  }

  nextDeadlineMs(): number | undefined {
    const { role, persistent, sessionOperations } = this.needs
    if (persistent.rows.size === 0 || this.#pending.n > sessionOperations.committed) return undefined
    if (role.isRoot && this.#left !== undefined) return this.needs.time.nowMs
    const isChanged = this.#isDeclaredGone || (role.isRoot && (this.#checksAll || this.#hasChanges))
    const dueMs = isChanged ? 0 : role.isRoot ? Math.min(this.#dueMs, this.#dueSessions.nextMs) : Infinity
    return dueMs === Infinity
      ? undefined
      : Math.max(dueMs, this.#checkedMs + checkEveryMs, this.needs.time.nowMs)
  }

  get #isDeclaredGone(): boolean {
    return this.needs.persistent.get('', 'gone', this.needs.self.publisher) !== undefined
  }

  #check(self: string): void {
    const { time, options, log, persistent, droppedBacklogs, directory } = this.needs
    const isBanned = (username: string): boolean => directory.banOf(username) !== undefined
    this.#dueMs = Infinity
    const lost = this.#lostServers(self)
    let counted = 0
    this.#checksAll ||= [...lost].some((server) => !this.#lost.has(server))
    this.#lost = lost
    const superseded = this.#superseded(self)
    const succeeded = this.#succeeded()
    for (const key of this.#nextStep()) {
      const row = persistent.sessions.get(key)
      if (row !== undefined && this.#owners.isAbandoned(key, row)) {
        this.#remove(key, row.stamp)
        continue
      }
      const isConnected = row !== undefined && row.endedAt === undefined
      if (isConnected && (lost.has(row.home) || superseded.has(key)))
        this.#log({ does: 'lose', key, stamp: row.stamp, term: log.lastEpoch! })
      // Also measure expiry on the monotonic clock, so that a jump in log timestamps expires no session early.
      const endedMs = persistent.endedMs(key) ?? -Infinity
      if (
        row?.endedAt !== undefined &&
        this.#isDue(Math.max(this.#deadlines.of(row, row.endedAt), endedMs) + row.expiryMs, key)
      ) {
        // Count dropped messages as lost only if the server's limit ended the session. A shorter expiry is the client's
        // choice.
        const isCapped = row.expiryMs >= options.limits.backlogMs
        if (isCapped && counted++ >= maxCounted) this.#dueSessions.set(key, time.nowMs)
        else {
          if (isCapped) droppedBacklogs.expire(persistent.pendingOf(key))
          this.#log({ does: 'expire', key, stamp: row.stamp })
        }
      }
      // Skip connected sessions, since a new connection publishes the previous one's will itself. A banned user is the
      // exception: its server may be lost, so the root must end the connection.
      if (isConnected && !isBanned(row.username)) continue
      for (const [stamp, will] of persistent.all(key, 'will')) {
        const username = will.author?.username ?? persistent.takenBy(key)!.owner
        const waitMs = row?.previous === Number(stamp) && row.previous !== row.stamp ? overtakenMs : 0
        const graceEndsMs = succeeded.has(will)
          ? -Infinity
          : persistent.graces.endsMs(key, Number(stamp), will)
        if (isBanned(username) || directory.isFree(username))
          this.#end(key, Number(stamp), row?.expiryMs, isBanned(username) ? 'banned' : undefined)
        else if (succeeded.get(will) === 'withdraw')
          this.#log({ does: 'end', key, stamp: Number(stamp), expiryMs: 0, keepsWill: false })
        else if (
          will.dueAt !== undefined &&
          this.#isDue(Math.max(this.#deadlines.of(will, will.dueAt) + waitMs, graceEndsMs), key)
        ) {
          this.#changed.add(key)
          this.#logged++
          const published = this.needs.publishing.publishWill(will)
          if (this.#pending.n !== Infinity) this.#pending = published
        }
      }
    }
  }

  /** The connections at gone servers that end before the grace period does, because a new session awaits their wills. */
  #superseded(self: string): Set<string> {
    const { children, earlierWills, persistent, time } = this.needs
    const gone = persistent.all('', 'gone').filter(([server]) => server !== self).length
    if (gone === 0 || !earlierWills.isAnyWaiting) return new Set()
    // Check again soon: a refused probe would show that a server is dead.
    this.#isDue(time.nowMs + checkEveryMs)
    const keys = new Set(earlierWills.superseded(gone <= children.treeSize()))
    for (const key of keys) this.#changed.add(key)
    return keys
  }

  /** The wills whose grace period ends early, because their client seems to have returned under another id. */
  #succeeded(): Map<WillRow, WillOutcome> {
    const outcomes = new Map<WillRow, WillOutcome>()
    if (!this.needs.earlierWills.isAnyWaiting) return outcomes
    for (const [{ key, will }, outcome] of this.needs.earlierWills.succeeded()) {
      this.#changed.add(key)
      outcomes.set(will, outcome)
    }
    return outcomes
  }

  *#nextStep(): Generator<string> {
    const left = (this.#left ??= this.#takeKeys()[Symbol.iterator]())
    this.#logged = 0
    for (let visited = 0; visited < maxVisited && this.#logged < maxLogged; visited++) {
      const next = left.next()
      if (next.done === true) {
        this.#left = undefined
        return
      }
      yield next.value
    }
  }

  #takeKeys(): Iterable<string> {
    const { persistent, time } = this.needs
    const keys = this.#changed
    for (const key of this.#dueSessions.takeDue(time.nowMs)) keys.add(key)
    const takesAll = this.#checksAll
    this.#changed = new Set()
    this.#checksAll = false
    this.#hasChanges = false
    return takesAll ? persistent.keys() : keys
  }

  #remove(key: string, stamp: number): void {
    for (const [its] of this.needs.persistent.all(key, 'will'))
      if (Number(its) !== stamp) this.#end(key, Number(its))
    this.#end(key, stamp)
    this.#log({ does: 'expire', key, stamp })
  }

  /** Drops the will of this connection, and ends the connection if it is still open. */
  #end(key: string, stamp: number, expiryMs = 0, reason: DisconnectReason = 'account-deleted'): void {
    this.#log({ does: 'end', key, stamp, expiryMs, keepsWill: false, reason })
  }

  #log(operation: Operation): void {
    this.#changed.add(operation.key)
    this.#logged++
    this.#pending = this.needs.sessionOperations.add(operation)
  }

  /**
   * Whether `atMs` has passed. If not, schedules a check of the session `key`, or without a key of the gone servers.
   */
  #isDue(atMs: number, key?: string): boolean {
    if (atMs <= this.needs.time.nowMs) return true
    if (key === undefined) this.#dueMs = Math.min(this.#dueMs, atMs)
    else this.#dueSessions.lower(key, atMs)
    return false
  }

  /** The gone servers whose will grace period has ended. */
  #lostServers(self: string): Set<string> {
    const { time, options, children, persistent } = this.needs
    const { nowMs } = time
    const gone = persistent.all('', 'gone').filter(([server]) => server !== self)
    const { willGraceMs } = options.timing
    const isOutnumbered = gone.length > children.treeSize()
    // Restart the grace periods after a merge, so that the rejoined servers have time to announce that they are alive.
    if (this.#wasOutnumbered && !isOutnumbered) this.#goneSinceMs.clear()
    // Poll, since the tree can grow without any session change that would trigger a check.
    if (isOutnumbered) this.#dueMs = nowMs + willGraceMs
    const graceMs = isOutnumbered ? outnumberedGraces * willGraceMs : willGraceMs
    this.#goneSinceMs = new Map(gone.map(([, index]) => [index, this.#goneSinceMs.get(index) ?? nowMs]))
    for (const index of this.#silentMs.keys()) if (!this.#goneSinceMs.has(index)) this.#silentMs.delete(index)
    const isLost = ([server, index]: (typeof gone)[number]): boolean => {
      const sinceMs = this.#goneSinceMs.get(index)!
      const returnMs = Math.min(willGraceMs, returnsWithinMs)
      if (!this.#isDue(sinceMs + graceMs - returnMs)) return false
      if (this.#isDue(sinceMs + Math.max(graceMs, silentGraces * willGraceMs))) return true
      if (!this.needs.isolation.isSilent(asPublisherId(server)))
        return this.#isDue(Math.max(sinceMs + graceMs, (this.#silentMs.get(index) ?? -Infinity) + returnMs))
      this.#silentMs.set(index, nowMs)
      // Check again soon: a refused probe would show that the server is dead.
      return this.#isDue(nowMs + 2 * checkEveryMs)
    }
    const lost = new Set(gone.filter(isLost).map(([server]) => server))
    // If this root had lost more servers than it had left, and that stops being so, it assumes that a partition has
    // healed. But the count of lost servers also falls when their sessions are ended, so clear the flag then.
    this.#wasOutnumbered = isOutnumbered && lost.size === 0
    return lost
  }
}
