/**
 * Persists the server's state (`--data`). Changes are batched into one `store` effect. A component that is about to
 * confirm that something is stored waits here until the disk has it.
 *
 * The fixed cost of a write dominates, so a change is written at once only if a client or server waits for it.
 * Otherwise it is batched with later ones, and short-lived state, such as most of the queue, is never written.
 *
 * Without a disk everything counts as stored at once, so other components need not distinguish the two cases.
 */
import { countOf, type LogIndex, type LogRun } from '@jwp/protocol'
import { earliest } from '../../base/earliest.js'
import type { Effects } from '../../base/outbox.js'
import type { Shared } from '../../base/shared.js'
import type { Commit } from '../commit/commit.js'
import type { ClusterLevel } from '../levels/cluster-level.js'
import type { LogFollower } from '../log/log-follower.js'
import type { LogProjections } from '../log/log-projection.js'
import type { LogStore } from '../log/log-store.js'
import type { Log } from '../log/log.js'
import type { OutboundQueue } from '../log/outbound-queue.js'
import { QueueJournal } from '../log/queue-journal.js'
import { entryOverheadBytes, sizeOfRun } from '../log/run-size.js'
import type { BaseAdvance, StoreChange, StoredBase, StoredState, StrictState } from '../log/store-change.js'
import type { RoleKeeper } from '../tree/role.js'
import type { Terms } from '../tree/terms.js'
import type { StorageHost } from './host.js'

/** Above this many unwritten bytes, publishers are backpressured and a root stops sequencing. */
const slowAtBytes = 8_388_608
/**
 * Above this many unwritten bytes, the disk cannot keep up with the root's log. The server stops rather than run out of
 * memory.
 */
const failAtBytes = 536_870_912

/**
 * How long a change that is not awaited stays unwritten, in milliseconds. Raise: fewer writes. Lower: less is lost of what was
 * not acknowledged when all servers are killed.
 */
const maxWriteDelayMs = 50
/**
 * The write delay in milliseconds while a child awaits confirmation that its entries are stored. It is below
 * `receiptDelayMs`, so that the confirmation can still be piggybacked on a LOG message.
 */
const receiptMs = 10
/** How long a new commit index waits to be written together with another change, in milliseconds. */
const commitWriteDelayMs = 500

interface ChangeInFlight {
  readonly number: number
  readonly bytes: number
  /** The log's last index when this write was issued, lowered if the log has been truncated since. */
  last: LogIndex
}

type Writable<Of> = { -readonly [Key in keyof Of]: Of[Key] }

/** Write this change atomically, after all earlier ones. Answered by `stored` or `store-failed`. */
export interface StoreEffect {
  readonly type: 'store'
  readonly change: StoreChange
}

export interface PersistenceNeeds extends Pick<Shared, 'options' | 'time' | 'turnChanges'> {
  readonly host: Pick<StorageHost, 'cursors' | 'tables'>
  readonly outbox: Effects<StoreEffect>
  readonly commit: Pick<Commit, 'index' | 'learned' | 'stored'>
  readonly clusterLevel: Pick<ClusterLevel, 'at'>
  readonly log: Log
  readonly queue: Pick<OutboundQueue, 'journal' | 'restored'>
  readonly projections: Pick<LogProjections, 'restart'>
  readonly role: Pick<RoleKeeper, 'isLeaving' | 'isRoot'>
  readonly terms: Pick<Terms, 'highest' | 'saw'>
  readonly followers: Pick<LogFollower, 'restartAt'>
  readonly logStore?: LogStore | undefined
  /** Stops the server when storage has failed for good. Its in-memory state remains valid until then. */
  readonly leaving: { begin(reason: { readonly exitCode: number; readonly info: string }): void }
}

export class Persistence implements LogFollower {
  readonly isOn: boolean
  /** Strict mode's persistent state. A newly assigned value is stored with the next change. */
  strict: StrictState | undefined
  #storedStrict: StrictState | undefined
  readonly #journal = new QueueJournal()
  #number = 0
  #storedNumber = 0
  #inFlight: ChangeInFlight[] = []
  #inFlightBytes = 0
  readonly #logStore: LogStore | undefined
  /** Changes that are durable, but whose entries cannot be read from the log store until its next checkpoint. */
  readonly #awaitingCheckpoint: ChangeInFlight[] = []
  #waiting: { number: number; readonly callback: () => void }[] = []
  /** When the pending changes are due to be written, or undefined if there are none. */
  #dueMs: number | undefined
  #lastChangeMs = 0
  #progressMs = 0
  #failure: string | undefined
  #isProbing = false

  /** The disk's log ends here, once everything in flight is written. */
  #end: LogIndex = 0
  #isTruncated = false
  /** The disk has confirmed the log up to this index. */
  #storedIndex: LogIndex
  #commit: LogIndex = 0
  #highestEpochNumber = 0
  #restart: StoredBase | undefined
  #drop: Writable<BaseAdvance> | undefined

  constructor(private readonly needs: PersistenceNeeds) {
    this.isOn = needs.options.disk !== undefined
    this.#logStore = needs.logStore
    this.#storedIndex = this.isOn ? 0 : Infinity
  }

  /** The index up to which the log is on this server's disk; Infinity without a disk. */
  get storedIndex(): LogIndex {
    return this.#storedIndex
  }

  /** Why storage has failed, or undefined if it works. */
  get failure(): string | undefined {
    return this.#failure
  }

  /** Whether the disk lags so far that input should be throttled. */
  get isBehind(): boolean {
    return this.#inFlightBytes > slowAtBytes
  }

  /** Since when the disk has had writes to do and has completed none; undefined: it is idle, or has failed. */
  get waitingSinceMs(): number | undefined {
    return this.#inFlight.length > 0 && this.#failure === undefined ? this.#progressMs : undefined
  }

  /** Bytes that the disk has been given and has not confirmed. */
  get unstoredBytes(): number {
    return this.#inFlightBytes
  }

  /**
   * Loads the state that the previous run stored. Called once, before the first input. Keeps no reference to `state`,
   * so that entries are freed when the log drops them.
   */
  restore(state: StoredState | undefined): void {
    const { log, queue, terms, commit, followers, projections, host } = this.needs
    if (!this.isOn) return
    if (state !== undefined) {
      const { base } = state
      projections.restart({ base, common: 0, droppedBefore: [] })
      log.restart(base)
      followers.restartAt(base.index)
      for (const run of this.scanLog()) log.appendStored(run)
      for (const run of state.runs) log.append(run)
      this.#end = log.last
      this.#storedIndex = log.last
      this.#commit = Math.min(state.commit, log.last)
      commit.learned(this.#commit)
      this.#highestEpochNumber = state.highestEpochNumber
      this.strict = state.strict
      this.#storedStrict = state.strict
      terms.saw(Math.max(state.highestEpochNumber, log.lastEpochNumber))
      for (const [publisher, index] of state.cursors)
        host.cursors.restore(publisher, Math.min(index, log.last))
    }
    queue.journal = this.#journal
    for (const run of state?.queue ?? []) {
      // Defensively remove queued entries that are also in the log. Only a torn write could cause that, and writes are
      // atomic.
      const inLog = run.countUpTo(log.lastNumber(run.publisher))
      if (inLog > 0) this.#journal.removed(run.slice(0, inLog))
      if (inLog < run.count) queue.restored(run.slice(inLog))
    }
  }

  /** As `LogStore.scan`; empty without a store. */
  scanLog(): Iterable<LogRun> {
    return this.#logStore?.scan() ?? []
  }

  /** Lets the log evict the entries that have reached its store. */
  #evict(): void {
    if (this.#logStore === undefined) return
    const changes = this.#awaitingCheckpoint
    let count = 0
    while (count < changes.length && changes[count]!.number <= this.#logStore.changeNumber) count++
    this.needs.log.stored(count === 0 ? 0 : changes.splice(0, count).at(-1)!.last)
  }

  /**
   * Writes the pending changes, and runs the callback once they are stored: at once if there are none. Callbacks run in
   * call order. They never run after a failure, even if no write is outstanding, as when the history or a read has
   * failed.
   */
  onceStored(callback: () => void): void {
    if (this.#failure !== undefined) return
    if (this.isOn) this.#store()
    if (this.#waiting.length === 0 && this.#number === this.#storedNumber) callback()
    else this.#waiting.push({ number: this.#number, callback })
  }

  /** Like `onceStored`, but delays the write by up to `receiptMs`, to batch it with others. */
  whenStored(callback: () => void): void {
    if (!this.isOn || !this.#hasChanged()) return this.onceStored(callback)
    this.#dueMs = earliest(this.#dueMs, this.needs.time.nowMs + receiptMs)
    this.#waiting.push({ number: this.#number + 1, callback })
  }

  /** Like `onceStored`, but writes even if nothing has changed, to find out whether an idle disk works. */
  probe(callback: () => void): void {
    this.#isProbing = true
    this.onceStored(callback)
  }

  /** The log was truncated, so the stored entries after `end` are invalid. */
  truncateTo(end: LogIndex): void {
    this.needs.host.cursors.truncateTo(end)
    if (!this.isOn) return
    this.#storedIndex = Math.min(this.#storedIndex, end)
    for (const change of this.#inFlight) change.last = Math.min(change.last, end)
    for (const change of this.#awaitingCheckpoint) change.last = Math.min(change.last, end)
    if (end >= this.#end) return
    this.#end = end
    this.#isTruncated = true
  }

  restartAt(): void {
    // Nothing to do: `restarted` stores a snapshot from the parent, and one loaded from disk need not be written again.
  }

  /** The log began anew from a snapshot. */
  restarted(base: StoredBase): void {
    if (!this.isOn) return
    this.#restart = base
    this.#end = base.index
    this.#isTruncated = false
    this.#drop = undefined
    // Nothing of the new log is on disk yet, not even its snapshot. Writes of the old log, whether complete or in
    // flight, must not count as progress.
    this.#storedIndex = 0
    for (const change of this.#inFlight) change.last = 0
    this.#awaitingCheckpoint.length = 0
  }

  /** Records that these entries were compacted, so that the next write updates the stored snapshot. */
  dropped(runs: readonly LogRun[]): void {
    if (!this.isOn || runs.length === 0) return
    const { log, host, clusterLevel } = this.needs
    const { index, lineage, lastTimestamp } = log.baseline()
    const marks = new Map(this.#drop?.marks)
    for (const run of runs)
      for (const publisher of log.publishersOf(run)) marks.set(publisher, log.baseNumber(publisher))
    const before = index - countOf(runs)
    this.#drop = {
      index,
      lineage,
      lastTimestamp,
      marks: [...marks],
      others: [...(this.#drop?.others ?? []), ...log.othersBetween(before, index)],
      ...host.tables.changes(this.#drop, runs, before, index),
      ...(clusterLevel.at(index) === 1 ? {} : { level: clusterLevel.at(index) }),
    }
  }

  /** Emits the pending changes as a `store` effect, if a write is due. */
  collect(): void {
    if (!this.isOn || this.#failure !== undefined) return
    const { time, role, log } = this.needs
    // Write at once if this server is shutting down, or is a root with new entries, which it cannot commit until they
    // are on its disk.
    const isAwaited = role.isLeaving || (role.isRoot && log.last > this.#end)
    if (isAwaited || time.nowMs >= (this.#dueMs ?? Infinity)) this.#store()
    else if (this.#dueMs === undefined && this.#hasChanged()) this.#dueMs = time.nowMs + maxWriteDelayMs
  }

  nextDeadlineMs(): number | undefined {
    return this.#failure === undefined ? this.#dueMs : undefined
  }

  #store(): void {
    if (this.#failure !== undefined) return
    this.#dueMs = undefined
    const change = this.#changeSince()
    if (change === undefined) return this.#nothingToStore()
    const number = ++this.#number
    const bytes = sizeOf(change)
    this.#lastChangeMs = this.needs.time.nowMs
    if (this.#inFlight.length === 0) this.#progressMs = this.#lastChangeMs
    this.#inFlight.push({ number, bytes, last: this.#end })
    this.#inFlightBytes += bytes
    this.needs.outbox.push({ type: 'store', change: { number, ...change } })
    if (this.#inFlightBytes > failAtBytes)
      this.failed(
        `the disk is too slow: ${Math.round(this.#inFlightBytes / 1_048_576)} MiB are queued for writing`,
      )
  }

  /** The awaited changes have cancelled each other out, so their callbacks wait only for earlier writes. */
  #nothingToStore(): void {
    for (const each of this.#waiting) each.number = Math.min(each.number, this.#number)
    this.#release()
  }

  /** Called when the disk has completed all writes up to the one with this number. */
  stored(number: number): void {
    const { turnChanges, commit } = this.needs
    const wasBehind = this.isBehind
    this.#progressMs = this.needs.time.nowMs
    while (this.#inFlight.length > 0 && this.#inFlight[0]!.number <= number) {
      const change = this.#inFlight.shift()!
      this.#inFlightBytes -= change.bytes
      this.#storedNumber = change.number
      this.#storedIndex = change.last
      if (this.#logStore !== undefined) this.#awaitingCheckpoint.push(change)
    }
    this.#evict()
    this.#release()
    commit.stored()
    if (wasBehind && !this.isBehind) turnChanges.note()
  }

  #release(): void {
    while (this.#waiting.length > 0 && this.#waiting[0]!.number <= this.#storedNumber)
      this.#waiting.shift()!.callback()
  }

  /** Records a permanent storage failure. */
  failed(info: string): void {
    if (this.#failure !== undefined) return
    this.#failure = info
    this.needs.outbox.report({ event: 'disk-failed', info })
    this.needs.leaving.begin({ exitCode: 1, info: `stopped: ${info}` })
  }

  #hasChanged(): boolean {
    const { log, terms, host } = this.needs
    return (
      log.last > Math.max(this.#end, log.base) ||
      !this.#journal.isEmpty ||
      this.#restart !== undefined ||
      this.#isTruncated ||
      this.#drop !== undefined ||
      terms.highest > this.#highestEpochNumber ||
      this.strict !== this.#storedStrict ||
      host.cursors.hasChanged ||
      this.#isCommitWriteDue()
    )
  }

  /** The commit index is normally stored with other changes. It gets its own write only when no other is expected. */
  #isCommitWriteDue(): boolean {
    const { time, role, log, commit } = this.needs
    if (commit.index === this.#commit || this.#inFlight.length > 0 || commit.index !== log.last) return false
    return role.isLeaving || time.nowMs - this.#lastChangeMs >= commitWriteDelayMs
  }

  #changeSince(): Omit<StoreChange, 'number'> | undefined {
    const { log, terms, commit: committed, host } = this.needs
    const change: Writable<Omit<StoreChange, 'number'>> = this.#journal.take()
    if (this.#restart !== undefined) change.restart = this.#restart
    if (this.#isTruncated) change.cutTo = this.#end
    const from = Math.max(this.#end, log.base) + 1
    if (log.last >= from) change.append = { from, runs: [...log.mixedRunsBetween(from, log.last)] }
    if (this.#drop !== undefined) change.drop = this.#drop
    if (terms.highest > this.#highestEpochNumber || this.#isProbing) change.highestEpochNumber = terms.highest
    if (this.strict !== this.#storedStrict) {
      change.strict = this.strict ?? null
      this.#storedStrict = this.strict
    }
    if (host.cursors.hasChanged) change.cursors = host.cursors.takeChanges()
    const commit = committed.index
    if (commit !== this.#commit && (Object.keys(change).length > 0 || this.#isCommitWriteDue()))
      change.commit = commit
    if (Object.keys(change).length === 0) return undefined
    this.#restart = undefined
    this.#isTruncated = false
    this.#isProbing = false
    this.#drop = undefined
    this.#end = log.last
    this.#highestEpochNumber = terms.highest
    this.#commit = change.commit ?? this.#commit
    return change
  }
}

function sizeOf({ append, queued }: Omit<StoreChange, 'number'>): number {
  let bytes = entryOverheadBytes
  for (const run of append?.runs ?? []) bytes += sizeOfRun(run)
  for (const run of queued ?? []) bytes += sizeOfRun(run)
  return bytes
}
