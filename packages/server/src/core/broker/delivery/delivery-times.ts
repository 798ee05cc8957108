/**
 * Write times for clients that do not acknowledge. If a connection survives a write by a second, the client has either
 * read the data or stopped reading altogether.
 */
import type { LogIndex } from '@jwp/protocol'
import { settledAfterMs } from '../common/stream-event.js'

/** Writes closer together than this are merged into the latest. */
const spacingMs = 100

interface WriteTime {
  /** All entries up to this index had been written by `atMs`. */
  index: LogIndex
  atMs: number
}

export class DeliveryTimes {
  /** Writes in ascending order. The first marks the start of delivery, or the last write that counts as delivered. */
  #writes: WriteTime[]

  constructor(beganAt: LogIndex) {
    this.#writes = [{ index: beganAt, atMs: -Infinity }]
  }

  /** Records that all entries up to `index` have been written. */
  wrote(index: LogIndex, nowMs: number): void {
    const writes = this.#writes
    const last = writes.at(-1)!
    if (index <= last.index) return
    // Merging is safe: a later time only delays when the write counts as delivered.
    if (writes.length > 1 && nowMs - writes.at(-2)!.atMs < spacingMs) {
      last.index = index
      last.atMs = nowMs
    } else writes.push({ index, atMs: nowMs })
    while (writes.length > 1 && writes[1]!.atMs <= nowMs - settledAfterMs) writes.shift()
  }

  /** The index up to which writes are old enough to count as delivered. */
  settledAt(nowMs: number): LogIndex {
    return this.#writes.findLast(({ atMs }) => atMs <= nowMs - settledAfterMs)?.index ?? 0
  }

  /** Caps the recorded writes at `end`, because later entries were truncated from the log or are still buffered. */
  truncateTo(end: LogIndex): void {
    for (const write of this.#writes) write.index = Math.min(write.index, end)
  }

  copy(): DeliveryTimes {
    const copy = new DeliveryTimes(0)
    copy.#writes = this.#writes.map((write) => ({ ...write }))
    return copy
  }

  /** A copy of these write times, extended by the writes in `others` after `fromMs`. */
  followedBy(others: DeliveryTimes, fromMs: number): DeliveryTimes {
    const all = this.copy()
    for (const { index, atMs } of others.#writes)
      if (atMs > fromMs && index > all.#writes.at(-1)!.index) all.#writes.push({ index, atMs })
    return all
  }
}
