/**
 * Turns a log timestamp into a deadline on the monotonic clock. If the log's timestamps are ahead of every wall clock,
 * they stand still, and a recomputed deadline would keep receding. The earliest deadline computed for each row is
 * therefore kept.
 */
import { unixMsOfTimestamp, type Timestamp } from '@jwp/protocol'
import type { CommonParts } from './parts.js'

export class LogDeadlines {
  readonly #dueMs = new WeakMap<object, number>()

  constructor(private readonly needs: Pick<CommonParts, 'log' | 'time' | 'wallClock'>) {}

  /** @param row an immutable row, with one deadline */
  of(row: object, timestamp: Timestamp, delayMs = 0): number {
    const { time, wallClock, log } = this.needs
    const logMs = Math.max(wallClock.hybridMs, unixMsOfTimestamp(log.lastTimestamp))
    const leftMs = Math.ceil(unixMsOfTimestamp(timestamp) + delayMs - logMs)
    const dueMs = Math.min(time.nowMs + leftMs, this.#dueMs.get(row) ?? Infinity)
    this.#dueMs.set(row, dueMs)
    return dueMs
  }
}
