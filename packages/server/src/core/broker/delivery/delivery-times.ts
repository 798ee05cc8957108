/**
 * Write times for clients that do not acknowledge. If a connection survives a write by a second, the client has either
 * read the data or stopped reading altogether.
 */
import type { LogIndex } from '@jwp/protocol'
import { settledAfterMs } from '../common/stream-event.js'

/** Writes closer together than this are merged into the latest. */
const spacingMs = 100

interface Moment {
  /** Everything up to here was written by then. */
  index: LogIndex
  atMs: number
}

export class DeliveryTimes {
  /** Ascending; the first is the start of delivery or the settled index. */
  #moments: Moment[]

  constructor(beganAt: LogIndex) {
    this.#moments = [{ index: beganAt, atMs: -Infinity }]
  }

  /** Everything up to here is written now. */
  wrote(index: LogIndex, nowMs: number): void {
    const moments = this.#moments
    const last = moments.at(-1)!
    if (index <= last.index) return
    // A time that is recorded too late only settles it later.
    if (moments.length > 1 && nowMs - moments.at(-2)!.atMs < spacingMs) {
      last.index = index
      last.atMs = nowMs
    } else moments.push({ index, atMs: nowMs })
    while (moments.length > 1 && moments[1]!.atMs <= nowMs - settledAfterMs) moments.shift()
  }

  /** Everything up to here was written long enough ago. */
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

  /** These times, followed by the others from the given time on. */
  followedBy(others: DeliveryTimes, fromMs: number): DeliveryTimes {
    const all = this.copy()
    for (const { index, atMs } of others.#moments)
      if (atMs > fromMs && index > all.#moments.at(-1)!.index) all.#moments.push({ index, atMs })
    return all
  }
}
