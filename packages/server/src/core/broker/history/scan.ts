/** Lazy, ordered scans. They report progress between results, so that a reader can stop at any step and resume later. */
import type { LogIndex, LogRun, Timestamp } from '@jwp/protocol'
import { cut, type Slice } from './chunks.js'
import type { Selection } from './selection.js'

/** All bounds are exclusive. */
export interface Query {
  readonly selection: Selection
  readonly isBackward: boolean
  readonly afterIndex: LogIndex
  readonly beforeIndex: LogIndex
  readonly afterTimestamp: Timestamp
  readonly beforeTimestamp: Timestamp
}

export const unbounded = {
  afterIndex: 0,
  beforeIndex: Infinity,
  afterTimestamp: 0,
  beforeTimestamp: Infinity,
}

/** Messages that begin at this position. Without a run: nothing is left before this position, in scan order. */
export interface Found {
  readonly index: LogIndex
  readonly timestamp: Timestamp
  readonly run?: LogRun
}

/** The part of the slice that the query asks for. */
export function clip(slice: Slice, query: Query): Found | undefined {
  const { run, index } = slice
  const floor = Math.max(query.afterTimestamp, query.selection.floorOf(run.topic ?? ''))
  const from = Math.max(0, query.afterIndex + 1 - index, floor + 1 - run.firstTimestamp)
  const to = Math.min(run.count, query.beforeIndex - index, query.beforeTimestamp - run.firstTimestamp)
  return from < to ? found(cut(slice, from, to)) : undefined
}

export const found = ({ run, index }: Slice): Found => ({ run, index, timestamp: run.firstTimestamp })

interface Head {
  readonly key: number
  readonly item: Found
  readonly rest: Iterator<Found>
}

/** Merges ordered scans by timestamp. A scan is advanced only when it is first in line. */
export function* merge(scans: Iterable<Iterator<Found>>, isBackward: boolean): Generator<Found> {
  const heap: Head[] = []
  const add = (item: Found | undefined, rest: Iterator<Found>): void => {
    if (item === undefined) return
    push(heap, {
      key: isBackward ? -(item.run?.lastTimestamp ?? item.timestamp) : item.timestamp,
      item,
      rest,
    })
  }
  const advance = (scan: Iterator<Found>): void => add(scan.next().value as Found | undefined, scan)
  for (const scan of scans) advance(scan)
  while (heap.length > 0) {
    const { key, item, rest } = pop(heap)
    // Runs overlap in time only if they are from different sides of a partition.
    const count = Math.max(1, (heap[0]?.key ?? Infinity) - key)
    const { run, index } = item
    if (run === undefined || count >= run.count) {
      yield item
      advance(rest)
      continue
    }
    const split = isBackward ? run.count - count : count
    const [early, late] = [found(cut({ run, index }, 0, split)), found(cut({ run, index }, split))]
    yield isBackward ? late : early
    add(isBackward ? early : late, rest)
  }
}

function push(heap: Head[], head: Head): void {
  let at = heap.length
  for (; at > 0 && heap[(at - 1) >> 1]!.key > head.key; at = (at - 1) >> 1) heap[at] = heap[(at - 1) >> 1]!
  heap[at] = head
}

function pop(heap: Head[]): Head {
  const [first, last] = [heap[0]!, heap.pop()!]
  let at = 0
  for (let child = 1; child < heap.length; at = child, child = 2 * at + 1) {
    if (child + 1 < heap.length && heap[child + 1]!.key < heap[child]!.key) child++
    if (heap[child]!.key >= last.key) break
    heap[at] = heap[child]!
  }
  if (heap.length > 0) heap[at] = last
  return first
}
