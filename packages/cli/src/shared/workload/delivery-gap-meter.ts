/** Measures a receiver's longest gap between messages. All times are milliseconds on the same clock. */
export class DeliveryGapMeter {
  #lastArrivalMs: number | undefined
  #longestMs = 0

  arrived(nowMs: number): void {
    if (this.#lastArrivalMs !== undefined)
      this.#longestMs = Math.max(this.#longestMs, nowMs - this.#lastArrivalMs)
    this.#lastArrivalMs = nowMs
  }

  /** Resets the maximum. A gap in progress still counts from the last arrival. */
  restart(): void {
    this.#longestMs = 0
  }

  /** The longest gap, including one in progress, or 0 before the first arrival. */
  longestMs(nowMs: number): number {
    return this.#lastArrivalMs === undefined ? 0 : Math.max(this.#longestMs, nowMs - this.#lastArrivalMs)
  }
}
