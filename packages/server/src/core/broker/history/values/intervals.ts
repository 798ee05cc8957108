/** Sets of log indexes, as lists of intervals. */
import type { LogIndex } from '@jwp/protocol'

/** The indexes after `from`, up to and including `to`. */
export type Interval = readonly [from: LogIndex, to: LogIndex]

/** The same indexes as disjoint intervals, in order. It sorts its argument. */
export function united(intervals: Interval[]): Interval[] {
  const all: Interval[] = []
  // Most lists are short and in order, and sorting would take most of the time.
  if (intervals.some((each, k) => k > 0 && each[0] < intervals[k - 1]![0]))
    intervals.sort((a, b) => a[0] - b[0])
  for (const each of intervals) {
    if (each[0] >= each[1]) continue
    const last = all.at(-1)
    if (last === undefined || last[1] < each[0]) all.push(each)
    else all[all.length - 1] = [last[0], Math.max(last[1], each[1])]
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
  const gaps = all.slice(1).map((each, k): Interval => [all[k]![1], each[0]])
  const widest = gaps.reduce((a, b) => (widthOf(b) > widthOf(a) ? b : a))
  let open = gaps.filter((gap) => gap === widest || matters?.(gap) !== false)
  if (open.length >= maxCount)
    open = open
      .sort((a, b) => widthOf(b) - widthOf(a))
      .slice(0, maxCount - 1)
      .sort((a, b) => a[0] - b[0])
  const covering = open.map((gap, k): Interval => [k === 0 ? all[0]![0] : open[k - 1]![1], gap[0]])
  covering.push([open.at(-1)?.[1] ?? all[0]![0], all.at(-1)![1]])
  return covering
}

const widthOf = (interval: Interval): number => interval[1] - interval[0]

/** Groups a flat list of bounds into intervals. */
export const inPairs = (bounds: readonly LogIndex[]): Interval[] =>
  Array.from({ length: bounds.length / 2 }, (_, k) => [bounds[2 * k]!, bounds[2 * k + 1]!])
