/**
 * Each publisher's highest sequence number in a prefix of the log. Most entries increment their own publisher's number.
 * A `skip` entry advances other publishers' numbers past lost entries, and an `expire` entry forgets idle publishers.
 * Every change can be undone.
 */
import type {
  EntryRun,
  Lineage,
  LogEntry,
  LogIndex,
  LogRun,
  PendingEntry,
  Platform,
  PublisherId,
  PublisherMark,
} from '@jwp/protocol'
import { noPublisher } from '@jwp/protocol'
import { numberAt, publisherAt, publisherEnd } from '@jwp/protocol/internal'

/**
 * Identifies the part of a log that was lost when a snapshot replaced it, because its entries had already been dropped.
 * `lineage` lists the terms of that log's entries after the index `after`.
 */
export interface DroppedBranch {
  readonly after: LogIndex
  readonly lineage: Lineage
  /** The host's description of those entries. */
  readonly content?: unknown
}

/**
 * Marks a `skip` entry that only restores the sequence numbers of expired publishers, so no message was lost. Older
 * releases ignore the mark and report a gap.
 */
export const restoring = 'expired'

export class PublisherNumbers {
  readonly #numbers = new Map<PublisherId, number>()
  /** Undo records for `skip` and `expire` entries. */
  readonly #before = new Map<LogIndex, readonly PublisherMark[]>()

  constructor(private readonly platform: Pick<Platform, 'decodeUtf8'>) {}

  get size(): number {
    return this.#numbers.size
  }

  of(publisher: PublisherId): number {
    return this.#numbers.get(publisher) ?? 0
  }

  marks(): PublisherMark[] {
    return [...this.#numbers]
  }

  /** A live iterator, which may or may not see concurrent changes. */
  each(): Iterator<PublisherMark> {
    return this.#numbers.entries()
  }

  /**
   * @param run a single entry if its kind is `skip` or `expire`
   * @param first the index of its first entry
   */
  append(run: LogRun, first: LogIndex): void {
    for (let k = 0; k < run.count && run.publisher !== noPublisher;) {
      k = publisherEnd(run, k)
      this.#numbers.set(publisherAt(run, k - 1), numberAt(run, k - 1))
    }
    this.#jump(run, first)
  }

  /**
   * Like `append`, but only if each entry has its publisher's next number. Otherwise changes nothing and returns the
   * reason.
   */
  appendIfNext(run: LogRun, first: LogIndex): string | undefined {
    for (let k = 0; k < run.count && run.publisher !== noPublisher;) {
      const publisher = publisherAt(run, k)
      const n = numberAt(run, k)
      const last = this.of(publisher)
      if (n !== last + 1) {
        while (k-- > 0) this.#set(publisherAt(run, k), numberAt(run, k) - 1)
        return `${publisher} has ${last} entries, cannot append number ${n}`
      }
      k = publisherEnd(run, k)
      this.#numbers.set(publisher, numberAt(run, k - 1))
    }
    this.#jump(run, first)
    return undefined
  }

  #jump(run: LogRun, first: LogIndex): void {
    if (run.kind === 'skip') this.#skip(run.entryAt(0), first)
    if (run.kind === 'expire') this.#expire(run.entryAt(0), first)
  }

  /** Undoes the log's last batch of entries, which must have a single publisher. */
  truncate({ publisher, firstN }: LogRun, first: LogIndex): void {
    for (const [other, n] of this.#before.get(first) ?? []) this.#set(other, n)
    this.#before.delete(first)
    if (publisher !== noPublisher) this.#set(publisher, firstN - 1)
  }

  /** Discards the undo records for entries up to `index`, which will never be truncated. */
  settle(index: LogIndex): void {
    for (const at of this.#before.keys()) if (at <= index) this.#before.delete(at)
  }

  restart(marks: readonly PublisherMark[]): void {
    this.#numbers.clear()
    this.#before.clear()
    for (const [publisher, n] of marks) this.#numbers.set(publisher, n)
  }

  /** The sequence numbers that publishers had before the `skip` or `expire` entry at `index` changed them. */
  before(index: LogIndex): readonly PublisherMark[] {
    return this.#before.get(index) ?? []
  }

  isRestoring(skip: PendingEntry): boolean {
    return this.#listOf(skip).includes(restoring)
  }

  /** The ranges that the `skip` entry at `index` reports as lost: [publisher, from, to], inclusive. */
  skippedBy(entry: LogEntry, index: LogIndex): (readonly [PublisherId, number, number])[] {
    if (this.isRestoring(entry)) return []
    const before = new Map(this.#before.get(index))
    return this.marksOf(entry).flatMap(([publisher, upTo]) => {
      const last = before.get(publisher)
      return last === undefined ? [] : [[publisher, last + 1, upTo] as const]
    })
  }

  /** The publishers whose last sequence numbers these entries may change. */
  changedBy(run: LogRun): PublisherId[] {
    const publishers: PublisherId[] = []
    for (let k = 0; k < run.count && run.publisher !== noPublisher; k = publisherEnd(run, k))
      publishers.push(publisherAt(run, k))
    if (makesNumbersJump(run))
      for (const [publisher] of this.marksOf(run.pendingAt(0))) publishers.push(publisher)
    return publishers
  }

  /** The [publisher, sequence number] pairs that a `skip` or `expire` entry lists. */
  marksOf(entry: PendingEntry): PublisherMark[] {
    return this.#listOf(entry).filter(isMark)
  }

  /**
   * The log branch that held the entries which a `skip` entry covers.
   */
  originOf(entry: PendingEntry): DroppedBranch | undefined {
    return this.#listOf(entry).find(isBranch)
  }

  /** The idle publishers that a `keep` entry protects from expiry. */
  keepsOf(entry: PendingEntry): PublisherId[] {
    return this.#listOf(entry).filter((name) => typeof name === 'string') as PublisherId[]
  }

  /** A malformed body is an empty list, on every server alike. */
  #listOf(entry: PendingEntry): unknown[] {
    try {
      const list = JSON.parse(this.platform.decodeUtf8(entry.body)) as unknown
      return Array.isArray(list) ? list : []
    } catch {
      return []
    }
  }

  /**
   * Applies an `expire` entry: forgets the publishers that it lists, except any that have published again since it was
   * created.
   */
  #expire(entry: LogEntry, index: LogIndex): void {
    const before = this.marksOf(entry).filter(([publisher, n]) => this.of(publisher) === n)
    for (const [publisher] of before) this.#numbers.delete(publisher)
    if (before.length > 0) this.#before.set(index, before)
  }

  #skip(entry: LogEntry, index: LogIndex): void {
    const before: PublisherMark[] = []
    for (const [publisher, upTo] of this.marksOf(entry)) {
      if (upTo <= this.of(publisher)) continue
      before.unshift([publisher, this.of(publisher)])
      this.#numbers.set(publisher, upTo)
    }
    if (before.length > 0) this.#before.set(index, before)
  }

  #set(publisher: PublisherId, n: number): void {
    if (n === 0) this.#numbers.delete(publisher)
    else this.#numbers.set(publisher, n)
  }
}

/**
 * Whether entries of this kind change other publishers' sequence numbers. Each such entry is stored as a batch of its
 * own.
 */
export function makesNumbersJump({ kind }: EntryRun): boolean {
  return kind === 'skip' || kind === 'expire'
}

function isBranch(value: unknown): value is DroppedBranch {
  const { after, lineage } = (value ?? {}) as Partial<Record<keyof DroppedBranch, unknown>>
  // `isMark` also validates a lineage's [epoch, index] pairs, which have the same shape as [publisher, sequence
  // number].
  return Number.isSafeInteger(after) && Array.isArray(lineage) && lineage.every(isMark)
}

function isMark(value: unknown): value is PublisherMark {
  return (
    Array.isArray(value) &&
    value.length === 2 &&
    typeof value[0] === 'string' &&
    value[0] !== noPublisher &&
    Number.isSafeInteger(value[1]) &&
    value[1] > 0
  )
}
