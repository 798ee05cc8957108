/**
 * After a merge, the history of the other side of the partition can hold messages that this log has too. They stay
 * stored, since a later merge may make them the only copy, but no reader sees them and no policy counts them.
 */
import { ticksPerMs, type LogIndex, type Timestamp } from '@jwp/protocol'
import { extentsWithin } from '../segments/extents.js'
import { scanPages } from '../segments/lookups.js'
import { countUpTo, partOf, type Series } from '../segments/series.js'
import type { StorageParts } from '../storage/parts.js'
import { cut, type Slice } from '../values/chunks.js'
import { rangesOf, without, type Range } from '../values/ranges.js'
import { unbounded, type Found } from '../values/scan.js'
import { seriesOfEpoch } from './epoch-scan.js'

export class Duplicates {
  #cache: { readonly key: readonly unknown[]; readonly tails: readonly Range[] } | undefined

  constructor(private readonly needs: StorageParts) {}

  /** The stored ranges that are not part of this log. */
  get foreignRanges(): Range[] {
    const { storedHistory, log } = this.needs
    return without(storedHistory.coverage, rangesOf(log.lineage, 0, Infinity))
  }

  /** Removes the duplicates from a scan of one of the `foreignRanges`. */
  *filter(scan: Iterable<Found>, range: Range, isBackward: boolean): Generator<Found> {
    const uniqueIn = this.#judgeOf(range)
    for (const item of scan)
      if (item.run === undefined) yield item
      else yield* isBackward ? uniqueIn(item).reverse() : uniqueIn(item)
  }

  /** A topic's stored duplicates. It reads only indexes. */
  of(topic: string): Series[] {
    const { storedHistory } = this.needs
    const row = storedHistory.topics.all.get(topic)
    if (row === undefined || row.count === 0) return []
    return this.#tails.flatMap(({ epoch, from, to, toTimestamp }) =>
      toTimestamp < row.oldestTimestamp
        ? []
        : [
            ...seriesOfEpoch(storedHistory, epoch, topic, {
              ...unbounded,
              afterIndex: from,
              beforeIndex: to + 1,
            }),
          ],
    )
  }

  /** Like `StoredHistory.seriesOf`, but without the duplicates. */
  *uniqueSeriesOf(topic: string, before: Timestamp = Infinity, isBackward = false): Generator<Series> {
    const tails = this.#tails
    for (const series of this.needs.storedHistory.seriesOf(topic, 0, before, isBackward)) {
      const { extent, first, last } = series
      const tail = tails.find(({ epoch, from, to }) => epoch === extent.epoch && last > from && first <= to)
      const count = tail === undefined ? series.count : countUpTo(series, 'index', tail.from)
      if (count > 0) yield partOf(series, 0, count)
    }
  }

  /**
   * Returns a function that keeps the messages that were not appended to this log when the partition healed, which
   * `skip` entries list. Expired publishers get no `skip` entry, so messages older than the session lifetime are always
   * kept.
   */
  #judgeOf({ toTimestamp }: Range): (slice: Slice) => Slice[] {
    const { storedHistory, log, options } = this.needs
    const ours = rangesOf(log.lineage, 0, Infinity)
    const readable = [...storedHistory.coverage, ...ours]
    const expiredUpTo = toTimestamp - options.limits.sessionLifetimeMs * ticksPerMs
    return (slice) =>
      slice.run.firstTimestamp <= expiredUpTo ? [slice] : storedHistory.skips.uniqueIn(slice, ours, readable)
  }

  /** A merge appends what the other side still had in its log, so the duplicates form the end of each foreign range. */
  get #tails(): readonly Range[] {
    const { storedHistory, log } = this.needs
    const key = [storedHistory.coverage, storedHistory.skips.rows, log.lastEpoch, storedHistory.endIn(log)]
    if (this.#cache?.key.every((value, k) => value === key[k]) === true) return this.#cache.tails
    const tails = this.foreignRanges
      .map((range) => ({ ...range, from: this.#lastUniqueIn(range) }))
      .filter(({ from, to }) => from < to)
    return (this.#cache = { key, tails }).tails
  }

  /** A binary search, since a long partition leaves too many messages to read. */
  #lastUniqueIn(range: Range): LogIndex {
    const uniqueIn = this.#judgeOf(range)
    let [low, high] = [range.from, range.to]
    while (low < high) {
      const middle = Math.floor((low + high) / 2)
      const next = this.#firstIn({ ...range, from: middle, to: high })
      if (next !== undefined && uniqueIn(next).length > 0) low = next.index
      else high = middle
    }
    return low
  }

  #firstIn({ epoch, from, to }: Range): Slice | undefined {
    const { segments } = this.needs.storedHistory.store
    const scan = { ...unbounded, afterIndex: from, beforeIndex: to + 1, isBackward: false }
    for (const extent of extentsWithin(segments.extents.of(epoch), scan, false))
      for (const found of scanPages(segments, extent, scan))
        if (found.run !== undefined) return cut(found, 0, 1)
    return undefined
  }
}
