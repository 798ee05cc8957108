/**
 * State that outlives the process (`--data`). What has changed leaves as one `store` effect; a piece that is about to
 * claim that something is kept waits here until the disk has it.
 *
 * Each write costs more than what is in it. So a change is only given to the disk at once when a client or server waits for it.
 * Else it waits for others; and what comes and goes meanwhile, as most of the queue does, is never written.
 *
 * Without a disk everything counts as stored at once, so no other piece has to ask which it is.
 */
import { countOf, type LogIndex, type LogRun } from '@jwp/protocol'
import { earliest } from '../../base/earliest.js'
import type { LogFollower } from '../log/log-follower.js'
import { entryOverheadBytes, sizeOfRun } from '../log/run-size.js'
import type { LogStore } from './log-store.js'
import { QueueJournal } from './queue-journal.js'
import type { BaseAdvance, StoreChange, StoredBase, StoredState, StrictState } from './store-change.js'
import type { TreeParts } from '../parts.js'

/** Above this the disk is slower than the publishers: they are slowed, and a root orders nothing more. */
const slowAtBytes = 8_388_608
/** Above this a disk cannot keep up with a stream that others have ordered: better to leave than to fill the memory. */
const failAtBytes = 536_870_912

/**
 * How long a change that is not awaited stays unwritten, in milliseconds. Raise: fewer writes. Lower: less is lost of what was
 * not acknowledged when all servers are killed.
 */
const laziestMs = 50
/** The same where a receipt is pending, in milliseconds: less than a receipt waits for a LOG. */
const receiptMs = 10
/** How long the mark of what is committed waits for a change to ride along with, in milliseconds. */
const markAloneMs = 500

interface ChangeInFlight {
  readonly number: number
  readonly bytes: number
  /** The log ended here when the change was made, or was truncated to here since. */
  last: LogIndex
}

type Writable<Of> = { -readonly [Key in keyof Of]: Of[Key] }

export interface PersistenceNeeds extends TreeParts {
  readonly logStore?: LogStore | undefined
  /** Nothing more will be stored. What we keep in memory is as good as that of a server without a disk. */
  readonly onFailed: (info: string) => void
}

export class Persistence implements LogFollower {
  readonly isOn: boolean
  /** A new value is stored with the next change. */
  strict: StrictState | undefined
  #storedStrict: StrictState | undefined
  readonly #journal = new QueueJournal()
  #number = 0
  #storedNumber = 0
  #inFlight: ChangeInFlight[] = []
  #inFlightBytes = 0
  readonly #logStore: LogStore | undefined
  /** Stored changes that the log store does not reflect yet. */
  readonly #awaitingCheckpoint: ChangeInFlight[] = []
  #waiting: { number: number; readonly go: () => void }[] = []
  /** When the disk is given what has changed; undefined: nothing has. */
  #dueMs: number | undefined
  #lastChangeMs = 0
  #progressMs = 0
  #failure: string | undefined

  /** The disk's log ends here, once everything in flight is written. */
  #end: LogIndex = 0
  #isTruncated = false
  /** Written for certain up to here. */
  #storedIndex: LogIndex
  #commit: LogIndex = 0
  #highestEpochNumber = 0
  /** Undefined: not stored yet; it goes with the first change. */
  #oldestLevel: number | undefined
  #restart: StoredBase | undefined
  #drop: Writable<BaseAdvance> | undefined

  constructor(private readonly needs: PersistenceNeeds) {
    this.isOn = needs.options.disk !== undefined
    this.#logStore = needs.logStore
    this.#storedIndex = this.isOn ? 0 : Infinity
  }

  /** The log is safe here up to this index, as far as one server can keep it safe. */
  get storedIndex(): LogIndex {
    return this.#storedIndex
  }

  /** Why the disk takes nothing any more; undefined: it does. */
  get failure(): string | undefined {
    return this.#failure
  }

  /** The disk is behind: take in no more than we must. */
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
   * Begins with what the run before has left; called once, before the first input. It is not kept here: it has to be
   * able to leave memory with the log.
   */
  restore(state: StoredState | undefined): void {
    const { log, queue, terms, commit, followers, projections, host, supportedLevels } = this.needs
    if (!this.isOn) return
    if (state !== undefined) {
      const { base } = state
      projections.restart({ base, common: 0, droppedBefore: [] })
      log.restart(base)
      followers.restartAt(base.index)
      for (const run of this.scanLog()) log.appendStored(run)
      for (const run of state.runs) log.append(run)
      this.#end = this.#storedIndex = log.last
      this.#commit = Math.min(state.commit, log.last)
      commit.learned(this.#commit)
      this.#highestEpochNumber = state.highestEpochNumber
      this.#oldestLevel = state.oldestLevel ?? 1
      this.strict = this.#storedStrict = state.strict
      supportedLevels.hadServerAt(this.#oldestLevel)
      terms.saw(Math.max(state.highestEpochNumber, log.lastEpochNumber))
      for (const [publisher, index] of state.cursors)
        host.cursors.restore(publisher, Math.min(index, log.last))
    }
    queue.journal = this.#journal
    for (const run of state?.queue ?? []) {
      // On the disk it is both only if a change was torn in two, which the shell rules out; the log decides.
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

  /** Does it as soon as everything so far is stored: now if it is. In the order of the calls. */
  /** Never after a failure, even if no write is outstanding, as when the history or a read has failed. */
  onceStored(go: () => void): void {
    if (this.#failure !== undefined) return
    if (this.isOn) this.#store()
    if (this.#waiting.length === 0 && this.#number === this.#storedNumber) go()
    else this.#waiting.push({ number: this.#number, go })
  }

  /** The same for what has time: no write is made for it alone. */
  whenStored(go: () => void): void {
    if (!this.isOn || !this.#hasChanged()) return this.onceStored(go)
    this.#dueMs = earliest(this.#dueMs, this.needs.time.nowMs + receiptMs)
    this.#waiting.push({ number: this.#number + 1, go })
  }

  /** The log was truncated: what was stored beyond is void. */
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
    // What is new on the disk is recorded in `restarted`; what was restored from it need not be written again.
  }

  /** The log began anew from a snapshot. */
  restarted(base: StoredBase): void {
    if (!this.isOn) return
    this.#restart = base
    this.#end = base.index
    this.#isTruncated = false
    this.#drop = undefined
    // Nothing that was stored of the old log counts for the new one; the baseline itself is about to be written.
    this.#storedIndex = 0
    for (const change of this.#inFlight) change.last = 0
    this.#awaitingCheckpoint.length = 0
  }

  /** These entries, the oldest that we had, are dropped from the log. */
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

  /** Gives the shell what has changed since the last call, if it is time. */
  collect(): void {
    if (!this.isOn || this.#failure !== undefined) return
    const { time, role, log } = this.needs
    // A root commits no entry before its own disk has it. A leaving server cannot defer the write.
    const isAwaited = role.isLeaving || (role.isRoot && log.last > this.#end)
    if (isAwaited || time.nowMs >= (this.#dueMs ?? Infinity)) this.#store()
    else if (this.#dueMs === undefined && this.#hasChanged()) this.#dueMs = time.nowMs + laziestMs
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

  /** What was awaited has come and gone. */
  #nothingToStore(): void {
    for (const each of this.#waiting) each.number = Math.min(each.number, this.#number)
    this.#release()
  }

  /** The disk has everything up to this change. */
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
      this.#waiting.shift()!.go()
  }

  /** The disk takes nothing any more. */
  failed(info: string): void {
    if (this.#failure !== undefined) return
    this.#failure = info
    this.needs.outbox.report({ event: 'disk-failed', info })
    this.needs.onFailed(info)
  }

  #hasChanged(): boolean {
    const { log, terms, host, supportedLevels } = this.needs
    return (
      log.last > Math.max(this.#end, log.base) ||
      !this.#journal.isEmpty ||
      this.#restart !== undefined ||
      this.#isTruncated ||
      this.#drop !== undefined ||
      terms.highest > this.#highestEpochNumber ||
      supportedLevels.oldest < (this.#oldestLevel ?? 0) ||
      this.strict !== this.#storedStrict ||
      host.cursors.hasChanged ||
      this.#isMarkDue()
    )
  }

  /** The mark rides along; by itself it is worth a write only when no other is to be expected. */
  #isMarkDue(): boolean {
    const { time, role, log, commit } = this.needs
    if (commit.index === this.#commit || this.#inFlight.length > 0 || commit.index !== log.last) return false
    return role.isLeaving || time.nowMs - this.#lastChangeMs >= markAloneMs
  }

  #changeSince(): Omit<StoreChange, 'number'> | undefined {
    const { log, terms, commit: committed, host, supportedLevels } = this.needs
    const change: Writable<Omit<StoreChange, 'number'>> = this.#journal.take()
    if (this.#restart !== undefined) change.restart = this.#restart
    if (this.#isTruncated) change.cutTo = this.#end
    const from = Math.max(this.#end, log.base) + 1
    if (log.last >= from) change.append = { from, runs: [...log.mixedRunsBetween(from, log.last)] }
    if (this.#drop !== undefined) change.drop = this.#drop
    if (terms.highest > this.#highestEpochNumber) change.highestEpochNumber = terms.highest
    if (this.strict !== this.#storedStrict) change.strict = this.#storedStrict = this.strict!
    if (host.cursors.hasChanged) change.cursors = host.cursors.takeChanges()
    const commit = committed.index
    if (commit !== this.#commit && (Object.keys(change).length > 0 || this.#isMarkDue()))
      change.commit = commit
    const { oldest } = supportedLevels
    if (this.#oldestLevel === undefined ? Object.keys(change).length > 0 : oldest < this.#oldestLevel)
      change.oldestLevel = this.#oldestLevel = oldest
    if (Object.keys(change).length === 0) return undefined
    this.#restart = undefined
    this.#isTruncated = false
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
