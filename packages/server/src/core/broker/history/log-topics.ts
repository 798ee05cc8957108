/** An index of the applied log by topic, so that a reader skips other topics without reading the log. */
import type { LogIndex, LogRun, Timestamp } from '@jwp/protocol'
import { type LogProjection, entryOverheadBytes, type LogView } from '../../replication/services.js'
import { heapCosts } from '../quotas/heap-costs.js'
import { cut, type Slice } from './chunks.js'
import { firstWhere } from '../common/first-where.js'
import { LevelSketch } from './level-sketch.js'
import { clip, type Found, type Query } from './scan.js'

export interface TopicTotals {
  readonly topic: string
  count: number
  /** As counted against `--retention-bytes`. */
  bytes: number
}

/** Up to `pageRuns` runs in columns. Those before `start` have left the log. */
class Page {
  start = 0
  readonly topics: TopicTotals[] = []
  readonly indexes: LogIndex[] = []
  readonly timestamps: Timestamp[] = []
  readonly counts: number[] = []
  readonly sizes: number[] = []
  /** Made on demand. */
  distinct: readonly TopicTotals[] | undefined
  sketch: LevelSketch | undefined

  selectsAny(selection: Query['selection']): boolean {
    const distinct = (this.distinct ??= [...new Set(this.topics)])
    // A page that still grows would need a new sketch for each scan.
    if (distinct.length > fewTopics && this.topics.length === pageRuns)
      if (!selection.mayMatch((this.sketch ??= new LevelSketch(distinct, distinct.length)))) return false
    return distinct.some(({ topic }) => selection.floorOf(topic) < Infinity)
  }
}

const pageRuns = 1_024
const fewTopics = 16

export class LogTopics implements LogProjection {
  /** Changes when entries are removed, which invalidates scans. */
  revision = 0
  /** What its topics take. */
  heapBytes = 0
  #pages: Page[] = []
  readonly #totals = new Map<string, TopicTotals>()

  constructor(
    private readonly log: Pick<LogView, 'runFrom' | 'runUpTo'>,
    private readonly voids: ReadonlySet<LogIndex> = new Set(),
  ) {}

  get all(): Iterable<TopicTotals> {
    return this.#totals.values()
  }

  /** @param topic empty for broadcasts */
  totalsOf(topic: string): TopicTotals {
    return this.#totals.get(topic) ?? { topic, count: 0, bytes: 0 }
  }

  /** The same after an index. It visits all runs up to there, so the index should be near the base. */
  totalsAfter(topic: string, index: LogIndex): TopicTotals {
    const all = this.totalsOf(topic)
    const totals = { ...all }
    for (const { topics, start, indexes, counts, sizes } of this.#pages)
      for (let k = start; k < topics.length; k++) {
        if (indexes[k]! > index) return totals
        if (topics[k] !== all) continue
        const count = Math.min(counts[k]!, index + 1 - indexes[k]!)
        totals.count -= count
        totals.bytes -= Math.round((sizes[k]! * count) / counts[k]!)
      }
    return totals
  }

  applyActivities(run: LogRun, first: LogIndex): void {
    if (!this.voids.has(first)) this.#add(run, first)
    else if (run.count > 1) this.#add(run.slice(1), first + 1)
  }

  #add({ topic = '', count, byteLength, firstTimestamp }: LogRun, first: LogIndex): void {
    let totals = this.#totals.get(topic)
    if (totals === undefined) {
      this.#totals.set(topic, (totals = { topic, count: 0, bytes: 0 }))
      this.heapBytes += heapCosts.loggedTopic(topic)
    }
    let page = this.#pages[this.#pages.length - 1]
    if (page === undefined || page.topics.length === pageRuns) this.#pages.push((page = new Page()))
    const size = byteLength + count * entryOverheadBytes
    totals.count += count
    totals.bytes += size
    page.distinct = page.sketch = undefined
    page.topics.push(totals)
    page.indexes.push(first)
    page.timestamps.push(firstTimestamp)
    page.counts.push(count)
    page.sizes.push(size)
  }

  truncateTo(end: LogIndex): void {
    for (let page = this.#pages.at(-1); page !== undefined; page = this.#pages.at(-1)) {
      const k = page.topics.length - 1
      if (!this.#shorten(page, k, page.indexes[k]! + page.counts[k]! - 1 - end)) return
      for (const column of [page.topics, page.indexes, page.timestamps, page.counts, page.sizes]) column.pop()
      if (k === page.start) this.#pages.pop()
    }
  }

  settle(base: LogIndex): void {
    for (let page = this.#pages[0]; page !== undefined; page = this.#pages[0]) {
      const k = page.start
      const dropped = Math.max(0, base + 1 - page.indexes[k]!)
      if (!this.#shorten(page, k, dropped)) {
        page.indexes[k]! += dropped
        page.timestamps[k]! += dropped
        return
      }
      if (++page.start === page.topics.length) this.#pages.shift()
    }
  }

  restart(): void {
    this.revision++
    this.#pages = []
    this.#totals.clear()
    this.heapBytes = 0
  }

  /** The timestamp of the topic's message that has `newer` messages after it; 0 if the log does not have it. */
  timestampBehind(topic: string, newer: number): Timestamp {
    const totals = this.totalsOf(topic)
    let left = newer
    for (let p = this.#pages.length - 1; p >= 0 && totals.count > newer; p--) {
      const { topics, start, counts, timestamps } = this.#pages[p]!
      for (
        let k = topics.lastIndexOf(totals);
        k >= start;
        k = k === 0 ? -1 : topics.lastIndexOf(totals, k - 1)
      ) {
        if (counts[k]! > left) return timestamps[k]! + counts[k]! - 1 - left
        left -= counts[k]!
      }
    }
    return 0
  }

  /**
   * Goes back over the selected messages after an index, until they exceed these bytes.
   * @returns the bytes left; if negative, also about the newest timestamp that does not fit; and the runs visited
   */
  newestWithin(
    bytes: number,
    selection: Query['selection'],
    afterIndex: LogIndex,
  ): { left: number; upTo: Timestamp; runs: number } {
    let [left, runs] = [bytes, 0]
    for (const { topics, start, indexes, timestamps, counts, sizes } of this.#pages.toReversed())
      for (let k = topics.length - 1; k >= start; k--, runs++) {
        const last = timestamps[k]! + counts[k]! - 1
        if (last <= selection.floorOf(topics[k]!.topic)) continue
        const count = Math.max(0, Math.min(counts[k]!, indexes[k]! + counts[k]! - 1 - afterIndex))
        const each = sizes[k]! / counts[k]! - entryOverheadBytes
        if (count * each > left) return { left: -1, upTo: last - Math.floor(left / each), runs }
        left -= count * each
      }
    return { left, upTo: 0, runs }
  }

  /** The number of selected messages after this index. */
  countAfter(index: LogIndex, selection: Query['selection']): number {
    let sum = 0
    const first = firstWhere(
      this.#pages,
      ({ indexes, counts }) => indexes.at(-1)! + counts.at(-1)! - 1 > index,
    )
    for (const { topics, start, indexes, timestamps, counts } of this.#pages.slice(first))
      for (let k = start; k < topics.length; k++) {
        const hidden = selection.floorOf(topics[k]!.topic) + 1 - timestamps[k]!
        sum += Math.max(0, counts[k]! - Math.max(0, hidden, index + 1 - indexes[k]!))
      }
    return sum
  }

  *scan(query: Query): Generator<Found> {
    const { selection, isBackward, afterIndex, beforeIndex, afterTimestamp, beforeTimestamp } = query
    const pages = this.#pages
    const step = isBackward ? -1 : 1
    const isLate = ({ indexes, timestamps }: Page, k: number): boolean =>
      indexes[k]! >= beforeIndex || timestamps[k]! >= beforeTimestamp
    const isEarly = ({ indexes, timestamps, counts }: Page, k: number): boolean =>
      indexes[k]! + counts[k]! - 1 <= afterIndex || timestamps[k]! + counts[k]! - 1 <= afterTimestamp
    const low = firstWhere(pages, (page) => !isEarly(page, page.topics.length - 1))
    const high = firstWhere(pages, (page) => isLate(page, page.start)) - 1
    for (let p = isBackward ? high : low; p >= low && p <= high; p += step) {
      const page = pages[p]!
      const { topics, start, indexes, timestamps, counts } = page
      const last = topics.length - 1
      const end = isBackward ? counts[last]! - 1 : 0
      const edge = isBackward ? last : start
      yield { index: indexes[edge]! + end, timestamp: timestamps[edge]! + end }
      if (!page.selectsAny(selection)) continue
      for (let k = edge; k >= start && k <= last; k += step) {
        if (isEarly(page, k) || isLate(page, k)) continue
        if (timestamps[k]! + counts[k]! - 1 <= selection.floorOf(topics[k]!.topic)) continue
        // A run may span blocks of the log's store.
        let from = Math.max(indexes[k]!, afterIndex + 1)
        let to = Math.min(indexes[k]! + counts[k]!, beforeIndex) - 1
        while (from <= to) {
          const slice = this.#sliceOf(from, to, isBackward)
          if (isBackward) to -= slice.run.count
          else from += slice.run.count
          const part = clip(slice, query)
          if (part !== undefined) yield part
        }
      }
    }
  }

  /** The first run of a range, or its last. */
  #sliceOf(from: LogIndex, to: LogIndex, isLast: boolean): Slice {
    if (!isLast) return { run: this.log.runFrom(from, to), index: from }
    const run = this.log.runUpTo(to)
    const index = to + 1 - run.count
    return cut({ run, index }, Math.max(0, from - index))
  }

  /** Removes up to `count` messages from a run. @returns whether none are left */
  #shorten({ topics, counts, sizes }: Page, k: number, count: number): boolean {
    if (count <= 0) return false
    this.revision++
    const totals = topics[k]!
    const removed = Math.min(count, counts[k]!)
    const size = Math.round((sizes[k]! * removed) / counts[k]!)
    counts[k]! -= removed
    sizes[k]! -= size
    totals.count -= removed
    totals.bytes -= size
    if (totals.count === 0 && this.#totals.delete(totals.topic))
      this.heapBytes -= heapCosts.loggedTopic(totals.topic)
    return counts[k] === 0
  }
}
