/**
 * Whether a rejected login is tried again, and when. A client that has been online has shown that its settings are
 * right, so only a definite refusal stops it.
 */
import type { RefusalCode } from '@jwp/protocol'
import type { ClientOptions } from '../common/options.js'

const firstPauseMs = 100
const longestPauseMs = 5_000
/** These retries take about 3 s in total. */
const fewRetries = 5
/** About 30 s: a server that has restarted empty may be about to rejoin its cluster, or to be given its users. */
const retriesOfUnknownUser = 11
/** Refusals that are about a server or the cluster, and not about this client. */
const conditions: readonly (RefusalCode | undefined)[] = ['no-room', 'tls-required', 'unsupported-version']

export class LoginRetries {
  #failures = 0
  #wasOnline = false

  constructor(
    private readonly options: Pick<ClientOptions, 'hasTlsFunction' | 'hasTokenFunction' | 'waitsForLogin'>,
  ) {}

  loggedIn(): void {
    this.#failures = 0
    this.#wasOnline = true
  }

  /**
   * The delay before the next attempt, or undefined to give up.
   * @param isSecretNew the password came from the program's function, and differs from the one that has worked
   */
  pauseMsAfter(code: RefusalCode | undefined, isSecretNew = false): number | undefined {
    return this.#failures >= this.#maxRetries(code, isSecretNew) ? undefined : this.nextPauseMs()
  }

  /** Counts a failure that is always retried. */
  nextPauseMs(): number {
    return Math.min(longestPauseMs, firstPauseMs * 2 ** this.#failures++)
  }

  #maxRetries(code: RefusalCode | undefined, isSecretNew: boolean): number {
    const { hasTokenFunction, hasTlsFunction, waitsForLogin } = this.options
    if (code === 'banned' || code === 'bad-session') return 0
    // While its back end is down, a function may return anything: a stale token, or the text of an error page.
    if (hasTokenFunction === true) return this.#wasOnline || waitsForLogin === true ? Infinity : fewRetries
    if (!this.#wasOnline) return 0
    if (isSecretNew || conditions.includes(code)) return Infinity
    if (code === 'not-registered') return retriesOfUnknownUser
    if (hasTlsFunction !== true) return 0
    return code === 'bad-token' ? Infinity : fewRetries
  }
}
