/**
 * Write times for clients that do not acknowledge. If a connection survives a write by a second, the client has either
 * read the data or stopped reading altogether.
 */
import type { LogIndex } from '@jwp/protocol'
import { settledAfterMs } from '../common/stream-event.js'

/** Writes closer together than this are merged into the latest. */
const spacingMs = 100

interface Moment {
  /** All entries up to this index had been written by `atMs`. */
  index: LogIndex
  atMs: number
}

export class DeliveryTimes {
  /** Writes in ascending order. The first marks the start of delivery, or the last write that counts as delivered. */
  #moments: Moment[]

  constructor(beganAt: LogIndex) {
    this.#moments = [{ index: beganAt, atMs: -Infinity }]
  }

  /** Records that all entries up to `index` have been written. */
  wrote(index: LogIndex, nowMs: number): void {
    const moments = this.#moments
    const last = moments.at(-1)!
    if (index <= last.index) return
    // Merging is safe: a later time only delays when the write counts as delivered.
    if (moments.length > 1 && nowMs - moments.at(-2)!.atMs < spacingMs) {
      last.index = index
      last.atMs = nowMs
    } else moments.push({ index, atMs: nowMs })
    while (moments.length > 1 && moments[1]!.atMs <= nowMs - settledAfterMs) moments.shift()
  }

  /** The index up to which writes are old enough to count as delivered. */
  settledAt(nowMs: number): LogIndex {
    return this.#moments.findLast(({ atMs }) => atMs <= nowMs - settledAfterMs)?.index ?? 0
  }

  /** Entries after `end` were truncated, or are still buffered. */
  truncateTo(end: LogIndex): void {
    for (const moment of this.#moments) moment.index = Math.min(moment.index, end)
  }

  copy(): DeliveryTimes {
    const copy = new DeliveryTimes(0)
    copy.#moments = this.#moments.map((moment) => ({ ...moment }))
    return copy
  }

  /** A copy of these write times, extended by the writes in `others` after `fromMs`. */
  followedBy(others: DeliveryTimes, fromMs: number): DeliveryTimes {
    const all = this.copy()
    for (const { index, atMs } of others.#moments)
      if (atMs > fromMs && index > all.#moments.at(-1)!.index) all.#moments.push({ index, atMs })
    return all
  }
}
