/**
 * This server's copy of the log: a prefix of some root's log, identified by its lineage. It is stored, sent and dropped
 * in runs, as received; individual entries are materialised only on demand.
 *
 * Invariant, checked on every append: each publisher's numbers are 1, 2, 3… without gaps, except those covered by a
 * `skip` entry. This gives FIFO order, deduplication and safe resending through any server. (Tracking only the highest
 * n would not: m2 could overtake a delayed m1, which would then be dropped despite being acknowledged.)
 */
import type {
  Epoch,
  Lineage,
  LogEntry,
  LogIndex,
  LogRun,
  PendingEntry,
  Platform,
  PublisherId,
  PublisherMark,
  Timestamp,
} from '@jwp/protocol'
import { commonPrefix, cutLineage, epochNumber, lineageEnd, noPublisher } from '@jwp/protocol'
import { ActivityCount } from './activity-count.js'
import { KeptRuns } from './kept-runs.js'
import { makesNumbersJump, PublisherNumbers } from './publisher-numbers.js'

export class LogGap extends Error {}

/** Memory per entry beyond its body, so that small activities cannot exceed the retention limit. */
export const entryOverheadBytes = 256

/** The state that summarises the dropped entries up to `index`: enough to continue the log. */
export interface LogBase {
  readonly index: LogIndex
  readonly lineage: Lineage
  readonly lastTimestamp: Timestamp
  readonly marks: readonly PublisherMark[]
  /** Indexes of the most recent dropped non-activity entries, ascending. */
  readonly others: readonly LogIndex[]
}

export class Log {
  /** From `#base + 1` on. */
  #runs = new KeptRuns(0)
  #base: LogIndex = 0
  #baseTimestamp: Timestamp = 0
  /** Publisher numbers as of the base, for snapshots. */
  readonly #baseNumbers: PublisherNumbers
  #lineage: [Epoch, LogIndex][] = []
  readonly #lastNumbers: PublisherNumbers
  #bytes = 0
  readonly #activities = new ActivityCount()

  constructor(platform: Pick<Platform, 'decodeUtf8'>) {
    this.#baseNumbers = new PublisherNumbers(platform)
    this.#lastNumbers = new PublisherNumbers(platform)
  }

  /** Index of the last dropped entry; 0 when everything is kept. */
  get base(): LogIndex {
    return this.#base
  }

  get last(): LogIndex {
    return this.#runs.last
  }

  /** Approximate memory use of the retained entries. */
  get bytes(): number {
    return this.#bytes
  }

  get lineage(): Lineage {
    return this.#lineage.map(([epoch, end]) => [epoch, end] as const)
  }

  get lastTimestamp(): Timestamp {
    return this.#runs.newest?.lastTimestamp ?? this.#baseTimestamp
  }

  get lastEpoch(): Epoch | undefined {
    return this.#lineage.at(-1)?.[0]
  }

  get lastEpochNumber(): number {
    const epoch = this.lastEpoch
    return epoch === undefined ? 0 : epochNumber(epoch)
  }

  get publishers(): number {
    return this.#lastNumbers.size
  }

  lastNumber(publisher: PublisherId): number {
    return this.#lastNumbers.of(publisher)
  }

  has(publisher: PublisherId, n: number): boolean {
    return n <= this.lastNumber(publisher)
  }

  /** The entry at `index`, undefined if it is dropped or does not exist. */
  at(index: LogIndex): LogEntry | undefined {
    return index > this.#base && index <= this.last ? this.#runs.at(index) : undefined
  }

  /** The entries from `index` up to `to` or the end of its run. Both indexes must be retained. */
  runFrom(index: LogIndex, to: LogIndex): LogRun {
    if (index <= this.#base || to > this.last) throw new RangeError(`entries ${index} to ${to} are not here`)
    return this.#runs.runFrom(index, to)
  }

  /** The run that contains `index`, up to that index, which must be retained. */
  runUpTo(index: LogIndex): LogRun {
    if (index <= this.#base || index > this.last) throw new RangeError(`entry ${index} is not here`)
    return this.#runs.runUpTo(index)
  }

  /** Lazily yields the entries from `from` to `to` as runs. All must be retained. */
  *runsBetween(from: LogIndex, to: LogIndex): Generator<LogRun> {
    for (let index = from; index <= to;) {
      const run = this.runFrom(index, to)
      yield run
      index += run.count
    }
  }

  epochAt(index: LogIndex): Epoch | undefined {
    if (index < 1) return undefined
    return this.#lineage.find(([, end]) => index <= end)?.[0]
  }

  /** The last index of this epoch up to `within`, if any. */
  lastOf(epoch: Epoch, within: LogIndex): LogIndex | undefined {
    for (let i = this.#lineage.length - 1; i >= 0; i--) {
      if (this.#lineage[i]![0] !== epoch) continue
      const before = this.#lineage[i - 1]?.[1] ?? 0
      return before < within ? Math.min(this.#lineage[i]![1], within) : undefined
    }
    return undefined
  }

  lineageUpTo(index: LogIndex): Lineage {
    return cutLineage(this.#lineage, index)
  }

  commonWith(other: Lineage): LogIndex {
    return commonPrefix(this.#lineage, other)
  }

  /** @throws LogGap if the run would leave a gap in its publisher's numbers, which means the sender's log is invalid */
  append(run: LogRun): void {
    if (run.count > 1 && makesNumbersJump(run)) {
      for (let k = 0; k < run.count; k++) this.append(run.slice(k, k + 1))
      return
    }
    const { publisher, firstN, epoch } = run
    if (publisher !== noPublisher && firstN !== this.lastNumber(publisher) + 1) {
      throw new LogGap(
        `${publisher} has ${this.lastNumber(publisher)} entries, cannot append number ${firstN}`,
      )
    }
    const first = this.last + 1
    this.#runs.append(run)
    this.#lastNumbers.append(run, first)
    this.#activities.appended(run, first)
    this.#bytes += sizeOf(run)
    const lastTerm = this.#lineage.at(-1)
    if (lastTerm !== undefined && lastTerm[0] === epoch) lastTerm[1] = this.last
    else this.#lineage.push([epoch, this.last])
  }

  /** Removes the entries after `end` and returns them, oldest first. Never truncates below the base. */
  truncateTo(end: LogIndex): LogRun[] {
    const keep = Math.max(end, this.#base)
    if (keep >= this.last) return []
    let last = this.last
    const removed = this.#runs.truncateTo(keep)
    this.#activities.truncateTo(keep)
    for (const run of [...removed].reverse()) {
      this.#bytes -= sizeOf(run)
      this.#lastNumbers.cut(run, last - run.count + 1)
      last -= run.count
    }
    while (this.#lineage.length > 1 && this.#lineage.at(-2)![1] >= keep) this.#lineage.pop()
    if (keep === 0) this.#lineage = []
    else this.#lineage.at(-1)![1] = keep
    return removed
  }

  /** Highest n of this publisher among the dropped entries. */
  baseNumber(publisher: PublisherId): number {
    return this.#baseNumbers.of(publisher)
  }

  /** Drops the entries up to `index`, advancing the baseline. Returns them, oldest first. */
  dropTo(index: LogIndex): LogRun[] {
    const dropped = this.#runs.dropTo(Math.min(index, this.last))
    for (const run of dropped) {
      this.#baseNumbers.append(run, this.#base + 1)
      this.#base += run.count
      this.#bytes -= sizeOf(run)
      this.#baseTimestamp = run.lastTimestamp
    }
    this.#baseNumbers.settle(this.#base)
    this.#lastNumbers.settle(this.#base)
    return dropped
  }

  baseline(): LogBase {
    return {
      index: this.#base,
      lineage: cutLineage(this.#lineage, this.#base),
      lastTimestamp: this.#baseTimestamp,
      marks: this.#baseNumbers.marks(),
      others: this.#activities.othersBetween(0, this.#base),
    }
  }

  /** Number of activities in (`after`, `upTo`], retained or not. */
  activitiesBetween(after: LogIndex, upTo: LogIndex): number {
    return this.#activities.between(after, upTo)
  }

  /** Indexes of non-activity entries in (`after`, `upTo`]. */
  othersBetween(after: LogIndex, upTo: LogIndex): LogIndex[] {
    return this.#activities.othersBetween(after, upTo)
  }

  /** Discards the log and restarts from another baseline. */
  restart(from: LogBase): void {
    this.#bytes = 0
    this.#base = lineageEnd(from.lineage)
    this.#runs = new KeptRuns(this.#base)
    this.#baseTimestamp = from.lastTimestamp
    this.#lineage = from.lineage.map(([epoch, end]) => [epoch, end])
    this.#activities.restart(from.others)
    this.#baseNumbers.restart(from.marks)
    this.#lastNumbers.restart(from.marks)
  }

  /** The publishers whose numbers this run may change. */
  publishersOf(run: LogRun): PublisherId[] {
    return this.#lastNumbers.changedBy(run)
  }

  /** The ranges that the retained `skip` entry at `index` covers: [publisher, from, to], inclusive. */
  skippedAt(index: LogIndex): (readonly [PublisherId, number, number])[] {
    const entry = this.at(index)
    return entry?.kind === 'skip' ? this.#lastNumbers.skippedBy(entry, index) : []
  }

  /** The publishers and numbers in a `skip` or an `expire` entry. */
  marksOf(entry: PendingEntry): PublisherMark[] {
    return this.#lastNumbers.marksOf(entry)
  }

  /** The publishers that a `keep` entry names. */
  keepsOf(entry: PendingEntry): PublisherId[] {
    return this.#lastNumbers.keepsOf(entry)
  }

  /** Iterates over each publisher's last number. */
  numbers(): Iterator<PublisherMark> {
    return this.#lastNumbers.each()
  }
}

/** A run's size as counted against the retention limit. */
function sizeOf(run: LogRun): number {
  return run.byteLength + run.count * entryOverheadBytes
}
