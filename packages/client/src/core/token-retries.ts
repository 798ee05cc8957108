/** Whether a rejected login is tried again with another token from the program's function, and when. */
import type { RefusalCode } from '@jwp/protocol'

const firstPauseMs = 100
const longestPauseMs = 5_000
/** The retries take about 3 s in total. */
const maxRetries = 5

export class TokenRetries {
  #failures = 0
  #wasOnline = false

  loggedIn(): void {
    this.#failures = 0
    this.#wasOnline = true
  }

  /**
   * The delay before the next attempt, or undefined to give up. A client that has been online retries invalid tokens
   * indefinitely, to outlast an outage of the issuer.
   */
  pauseMsAfter(code: RefusalCode | undefined): number | undefined {
    const isUnlimited = this.#wasOnline && code === 'bad-token'
    if (code === 'banned' || (!isUnlimited && this.#failures >= maxRetries)) return undefined
    return Math.min(longestPauseMs, firstPauseMs * 2 ** this.#failures++)
  }
}
