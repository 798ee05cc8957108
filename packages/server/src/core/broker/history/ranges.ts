/** Sets of log ranges. An epoch and an index name one entry on every server, also across merges. */
import type { Epoch, Lineage, LogIndex, Timestamp } from '@jwp/protocol'

/** The entries (`from`, `to`] of one epoch. Their timestamps lie within (`fromTimestamp`, `toTimestamp`]. */
export interface Range {
  readonly epoch: Epoch
  readonly from: LogIndex
  readonly to: LogIndex
  readonly fromTimestamp: Timestamp
  readonly toTimestamp: Timestamp
}

/** The entries (`after`, `upTo`] of a log, in order, without bounds on their timestamps. */
export function rangesOf(lineage: Lineage, after: LogIndex, upTo: LogIndex): Range[] {
  return lineage.flatMap(([epoch, last], k) => {
    const [from, to] = [Math.max(after, lineage[k - 1]?.[1] ?? 0), Math.min(upTo, last)]
    return from < to ? [{ epoch, from, to, fromTimestamp: 0, toTimestamp: Number.MAX_SAFE_INTEGER }] : []
  })
}

/** Disjoint ranges in order of index. */
export function union(...sets: readonly (readonly Range[])[]): Range[] {
  const united: Range[] = []
  const newest = new Map<Epoch, number>()
  for (const range of sets.flat().sort((a, b) => a.from - b.from)) {
    const at = newest.get(range.epoch) ?? -1
    const before = united[at]
    if (before === undefined || before.to < range.from) newest.set(range.epoch, united.push(range) - 1)
    else if (range.to > before.to) united[at] = { ...before, to: range.to, toTimestamp: range.toTimestamp }
  }
  return united
}

export function without(ranges: readonly Range[], others: readonly Range[]): Range[] {
  const byEpoch = new Map<Epoch, Range[]>()
  for (const other of union(others)) byEpoch.set(other.epoch, [...(byEpoch.get(other.epoch) ?? []), other])
  return ranges.flatMap((range) => {
    const left: Range[] = []
    let rest = range
    for (const other of byEpoch.get(range.epoch) ?? []) {
      if (other.to <= rest.from || other.from >= rest.to) continue
      const toTimestamp = Math.min(rest.toTimestamp, other.fromTimestamp)
      if (other.from > rest.from) left.push({ ...rest, to: other.from, toTimestamp })
      if (other.to >= rest.to) return left
      rest = { ...rest, from: other.to, fromTimestamp: Math.max(rest.fromTimestamp, other.toTimestamp) }
    }
    return [...left, rest]
  })
}

export const within = (ranges: readonly Range[], others: readonly Range[]): Range[] =>
  without(ranges, without(ranges, others))
