/**
 * Limits retries after refusals, lagging servers and redirects. One such failure may be due to a failover, but many in
 * a row are treated as permanent.
 */

/** After this many consecutive servers expect messages that the client no longer stores, it starts a new session. */
const maxServersBehind = 5
/** The limit on consecutive refusals with no message logged in between. */
const maxRefusals = 5
/** Refusals that are further apart than this are unrelated. A client that only reads logs nothing in between. */
const refusalsWithinMs = 60_000
/** Redirects in a row before the client chooses a server by itself. */
const maxRedirects = 8

export class RetryBudget {
  #serversBehind = 0
  #refusals = 0
  #refusedMs = -Infinity
  #redirects = 0

  /** Counts a lagging server. Returns false, and resets the count, when the budget is exhausted. */
  spendOnLag(): boolean {
    if (++this.#serversBehind < maxServersBehind) return true
    this.#serversBehind = 0
    return false
  }

  serverIsUpToDate(): void {
    this.#serversBehind = 0
  }

  /**
   * Counts a refused command. Returns false when the budget is exhausted, which suggests that the client is at fault.
   */
  spendOnRefusal(nowMs: number): boolean {
    if (nowMs - this.#refusedMs > refusalsWithinMs) this.#refusals = 0
    this.#refusedMs = nowMs
    return ++this.#refusals < maxRefusals
  }

  somethingWasLogged(): void {
    this.#refusals = 0
  }

  /** Counts a redirect, to break redirect loops. `wasStable` resets the count after a connection that lasted. */
  spendOnRedirect(wasStable: boolean): boolean {
    if (wasStable) this.#redirects = 0
    return ++this.#redirects <= maxRedirects
  }
}
