/** Whether a rejected login is tried again with another token from the program's function, and when. */

const firstPauseMs = 100
const longestPauseMs = 5_000
/** About 3 s in all. */
const maxRetries = 5
/** How every release rejects a signed token. Other reasons come from a provider, and may be final. */
const badSignedToken = 'the token is not good: '

export class TokenRetries {
  #failures = 0
  #wasOnline = false

  loggedIn(): void {
    this.#failures = 0
    this.#wasOnline = true
  }

  /** Undefined: give up. A connection that has worked outlasts any outage of the issuer. */
  pauseMsAfter(info: string): number | undefined {
    const isUnlimited = this.#wasOnline && info.startsWith(badSignedToken)
    if (/ is banned(?::|$)/.test(info) || (!isUnlimited && this.#failures >= maxRetries)) return undefined
    return Math.min(longestPauseMs, firstPauseMs * 2 ** this.#failures++)
  }
}
