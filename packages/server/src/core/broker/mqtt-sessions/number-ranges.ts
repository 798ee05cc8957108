/** Sets of messages by publisher and sequence number. Unlike log indexes, these stay the same in a merge. */
import type { PublisherId } from '@jwp/protocol'
import { firstWhere } from '../common/first-where.js'

/** One publisher's entries with these sequence numbers, inclusive. */
export interface NumberRange {
  readonly publisher: PublisherId
  readonly from: number
  readonly to: number
}

/** The most ranges per session. It needs about one for each publisher, and a server's MQTT clients count as one. */
export const maxRanges = 1_024

/** Sorts the ranges, joins those that touch, and keeps at most `maxRanges`. */
export function united(ranges: readonly NumberRange[]): NumberRange[] {
  const all: NumberRange[] = []
  const sorted = ranges.toSorted((a, b) =>
    a.publisher === b.publisher ? a.from - b.from : a.publisher < b.publisher ? -1 : 1,
  )
  for (const range of sorted) {
    const last = all.at(-1)
    if (last?.publisher !== range.publisher || last.to + 1 < range.from) all.push(range)
    else all[all.length - 1] = { ...last, to: Math.max(last.to, range.to) }
  }
  return all.slice(0, maxRanges)
}

/** @param ranges a result of `united` */
export function isInRanges(ranges: readonly NumberRange[], publisher: PublisherId, n: number): boolean {
  const range =
    ranges[firstWhere(ranges, (it) => (it.publisher === publisher ? it.to >= n : it.publisher > publisher))]
  return range?.publisher === publisher && range.from <= n
}
