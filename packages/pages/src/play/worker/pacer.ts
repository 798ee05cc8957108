/**
 * Converts elapsed real time into simulated time. Lag is not made up, so an overloaded simulation slows down and the
 * page stays responsive.
 */
export class Pacer {
  #pace = 0
  /** The fraction of a millisecond carried over to the next call. */
  #rest = 0

  get pace(): number {
    return this.#pace
  }

  set pace(pace: number) {
    this.#pace = pace
    this.#rest = 0
  }

  /** @returns the whole simulated milliseconds that correspond to `forMs` of real time */
  due(forMs: number): number {
    const ms = this.#rest + forMs * this.#pace
    const whole = Math.floor(ms)
    this.#rest = ms - whole
    return whole
  }
}
