/** Whether a rejected login is tried again with another token from the program's function, and when. */
import type { RefusalCode } from '@jwp/protocol'

const firstPauseMs = 100
const longestPauseMs = 5_000
/** About 3 s in all. */
const maxRetries = 5

export class TokenRetries {
  #failures = 0
  #wasOnline = false

  loggedIn(): void {
    this.#failures = 0
    this.#wasOnline = true
  }

  /** Undefined: give up. A connection that has worked outlasts any outage of the issuer. */
  pauseMsAfter(code: RefusalCode | undefined): number | undefined {
    const isUnlimited = this.#wasOnline && code === 'bad-token'
    if (code === 'banned' || (!isUnlimited && this.#failures >= maxRetries)) return undefined
    return Math.min(longestPauseMs, firstPauseMs * 2 ** this.#failures++)
  }
}
