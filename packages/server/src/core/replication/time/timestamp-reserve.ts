/**
 * Granted but unused timestamps. Under sustained traffic the root prefetches them, so that new entries are sequenced
 * without waiting for the clock. An isolated message waits for its own timestamp.
 */
import type { Timestamp } from '@jwp/protocol'

/**
 * How long a granted timestamp stays usable. A higher value means fewer clock requests, but less accurate timestamps. 0
 * disables prefetching.
 */
export const reserveMs = 5
/** Maximum prefetch. A clock has 4,096 timestamps per millisecond. */
const maxAhead = 4_096
const minAhead = 64

export class TimestampReserve {
  #start: Timestamp = 0
  #count = 0
  #untilMs = 0
  #busyUntilMs = 0

  /** The highest reserved timestamp, or 0. New grants must be above it. */
  get last(): Timestamp {
    return this.#count === 0 ? 0 : this.#start + this.#count - 1
  }

  /**
   * How many extra timestamps to request from the clock server, beyond those for the `ready` entries. Returns 0 if
   * traffic is light, or enough prefetched ones remain.
   */
  wanted(ready: number, nowMs: number): number {
    const isBusy = nowMs < this.#busyUntilMs
    this.#busyUntilMs = nowMs + reserveMs
    if (!isBusy) return 0
    const isFresh = this.#count > 2 * ready && nowMs < this.#untilMs - reserveMs / 2
    return isFresh ? 0 : Math.min(maxAhead, Math.max(minAhead, 4 * ready))
  }

  /** Takes up to `most` timestamps, which must be above `after`. */
  take(most: number, after: Timestamp, nowMs: number): readonly [start: Timestamp, count: number] {
    if (nowMs >= this.#untilMs || this.#start <= after) this.clear()
    const start = this.#start
    const count = Math.min(most, this.#count)
    this.#start += count
    this.#count -= count
    return [start, count]
  }

  /** Replaces the prefetched timestamps with a range that the clock server has just granted. */
  put(start: Timestamp, count: number, nowMs: number): void {
    this.#start = start
    this.#count = count
    this.#untilMs = nowMs + reserveMs
  }

  clear(): void {
    this.#count = 0
  }
}
