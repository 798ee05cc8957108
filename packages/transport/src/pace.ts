/**
 * A token bucket that limits one connection's messages per second, with a burst of the same size. It is pure: the time
 * is passed in.
 */
export class Pace {
  readonly #perSecond: number
  #tokens: number
  #atMs: number

  constructor(perSecond: number, nowMs: number) {
    this.#perSecond = perSecond
    this.#tokens = perSecond
    this.#atMs = nowMs
  }

  /** Counts a message. Returns how many milliseconds to pause reading, or 0. */
  took(nowMs: number): number {
    const since = Math.max(0, nowMs - this.#atMs)
    this.#atMs = nowMs
    this.#tokens = Math.min(this.#perSecond, this.#tokens + (since * this.#perSecond) / 1_000) - 1
    return this.#tokens >= 0 ? 0 : Math.ceil((-this.#tokens * 1_000) / this.#perSecond)
  }
}
