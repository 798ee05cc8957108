/** Sets of log indexes, as lists of intervals. */
import type { LogIndex } from '@jwp/protocol'

/** The indexes after `from`, up to and including `to`. */
export type Interval = readonly [from: LogIndex, to: LogIndex]

/** The same indexes as disjoint intervals, in order. It sorts its argument. */
export function united(intervals: Interval[]): Interval[] {
  const all: Interval[] = []
  for (const [from, to] of intervals.sort((a, b) => a[0] - b[0])) {
    if (from >= to) continue
    const last = all.at(-1)
    if (last === undefined || last[1] < from) all.push([from, to])
    else all[all.length - 1] = [last[0], Math.max(last[1], to)]
  }
  return all
}

/** The parts of these intervals that lie within (`after`, `upTo`]. */
export const between = (intervals: readonly Interval[], after: LogIndex, upTo: LogIndex): Interval[] =>
  intervals
    .map(([from, to]): Interval => [Math.max(from, after), Math.min(to, upTo)])
    .filter(([from, to]) => from < to)

/**
 * Covers these intervals with at most `maxCount` intervals, by closing the narrowest gaps between them. Sorts
 * `intervals` in place.
 * @param matters a gap for which this returns false is closed too, unless it is the widest
 */
export function coarsened(
  intervals: Interval[],
  maxCount: number,
  matters?: (gap: Interval) => boolean,
): Interval[] {
  const all = united(intervals)
  if (all.length <= (matters === undefined ? maxCount : 1)) return all
  const gaps: Interval[] = []
  for (let k = 1; k < all.length; k++) gaps.push([all[k - 1]![1], all[k]![0]])
  const open = gaps
    .sort((a, b) => b[1] - b[0] - (a[1] - a[0]))
    .filter((gap, k) => k === 0 || matters?.(gap) !== false)
    .slice(0, maxCount - 1)
    .sort((a, b) => a[0] - b[0])
  const covering: Interval[] = []
  let from = all[0]![0]
  for (const gap of open) {
    covering.push([from, gap[0]])
    from = gap[1]
  }
  covering.push([from, all.at(-1)![1]])
  return covering
}

/** Groups a flat list of bounds into intervals. */
export const inPairs = (bounds: readonly LogIndex[]): Interval[] =>
  Array.from({ length: bounds.length / 2 }, (_, k) => [bounds[2 * k]!, bounds[2 * k + 1]!])
