/**
 * A table of entries by publisher and sequence number. Batches (runs) are stored whole, so a batch has no more overhead
 * than a single entry.
 */
import type { PendingEntry } from './entry.js'
import type { EntryRun } from './entry-run.js'
import type { PublisherId } from './ids.js'
import { PublisherRuns } from './publisher-runs.js'

export class RunTable {
  readonly #byPublisher = new Map<PublisherId, PublisherRuns>()
  #size = 0
  #bytes = 0

  /** The number of entries in the table. */
  get size(): number {
    return this.#size
  }

  /** The total size of the entries' bodies. */
  get bytes(): number {
    return this.#bytes
  }

  has(publisher: PublisherId, n: number): boolean {
    return this.#runWith(publisher, n) !== undefined
  }

  /** Whether the table contains any entry of this batch. */
  hasAnyOf({ publisher, firstN, lastN }: EntryRun): boolean {
    return this.hasAnyBetween(publisher, firstN, lastN)
  }

  /** @internal */
  hasAnyBetween(publisher: PublisherId, firstN: number, lastN: number): boolean {
    const next = this.#byPublisher.get(publisher)?.from(firstN)
    return next !== undefined && next.firstN <= lastN
  }

  get(publisher: PublisherId, n: number): PendingEntry | undefined {
    const run = this.#runWith(publisher, n)
    return run?.pendingAt(n - run.firstN)
  }

  /** Adds the entries that are not present yet, and returns them. */
  add(run: EntryRun): EntryRun[] {
    const runs = this.#byPublisher.get(run.publisher)
    if (runs === undefined) this.#byPublisher.set(run.publisher, new PublisherRuns(run))
    const added = runs?.add(run) ?? [run]
    for (const part of added) {
      this.#size += part.count
      this.#bytes += part.byteLength
    }
    return added
  }

  /** Removes and returns this publisher's entries among the `count` sequence numbers from `firstN` on. */
  take(publisher: PublisherId, firstN: number, count: number): EntryRun[] {
    const runs = this.#byPublisher.get(publisher)
    if (runs === undefined) return []
    const taken = runs.take(firstN, firstN + count)
    for (const part of taken) {
      this.#size -= part.count
      this.#bytes -= part.byteLength
    }
    if (runs.isEmpty) this.#byPublisher.delete(publisher)
    return taken
  }

  /**
   * Up to `most` entries from sequence number `n` on, all from one stored batch. Undefined if `n` is not in the table.
   */
  runFrom(publisher: PublisherId, n: number, most: number): EntryRun | undefined {
    const run = this.#runWith(publisher, n)
    if (run === undefined) return undefined
    const from = n - run.firstN
    return run.slice(from, Math.min(run.count, from + most))
  }

  /** The last number of the unbroken sequence that starts at `n`, or `n - 1` if `n` is missing. */
  lastFrom(publisher: PublisherId, n: number): number {
    return this.#byPublisher.get(publisher)?.lastFrom(n) ?? n - 1
  }

  /** The lowest sequence number among this publisher's entries in the table. */
  lowest(publisher: PublisherId): number | undefined {
    return this.#byPublisher.get(publisher)?.lowest
  }

  publishers(): Iterable<PublisherId> {
    return this.#byPublisher.keys()
  }

  /** All entries, grouped by publisher and in ascending order of sequence number. */
  all(): EntryRun[] {
    return [...this.#byPublisher.values()].flatMap((runs) => runs.all())
  }

  clear(): void {
    this.#byPublisher.clear()
    this.#size = 0
    this.#bytes = 0
  }

  #runWith(publisher: PublisherId, n: number): EntryRun | undefined {
    const run = this.#byPublisher.get(publisher)?.from(n)
    return run !== undefined && run.firstN <= n ? run : undefined
  }
}

/** A range of one publisher's sequence numbers. */
export type NumberRange = readonly [publisher: PublisherId, firstN: number, count: number]
