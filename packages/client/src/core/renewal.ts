/** Extends a login that expires, on the open connection. A server without the feature ends it, and we log in again. */
import type { ClientOptions } from './options.js'
import type { Outbox } from './outbox.js'
import { infoOf, isCount, type Fields } from './server-lines.js'

/**
 * A renewal starts when half of the remaining time has passed, but at most this long before expiry. If it fails or
 * brings the same token, the next one follows by the same rule.
 */
const longestLeadMs = 60_000
const shortestWaitMs = 400

export interface RenewalNeeds {
  readonly options: Pick<ClientOptions, 'secret' | 'username'>
  readonly time: { readonly nowMs: number }
  readonly outbox: Pick<Outbox, 'report' | 'send'>
}

export class Renewal {
  readonly #needs: RenewalNeeds
  #expiresMs = Infinity
  #dueMs = Infinity
  #hasWarned = false

  constructor(needs: RenewalNeeds) {
    this.#needs = needs
  }

  /** LOGIN_SUCCESS or RENEW_SUCCESS. */
  granted({ expiresInMs }: Fields): void {
    this.#expiresMs = isCount(expiresInMs) ? this.#needs.time.nowMs + expiresInMs : Infinity
    this.#hasWarned = false
    this.#schedule()
  }

  failed(fields: Fields): void {
    if (this.#hasWarned) return
    this.#hasWarned = true
    this.#needs.outbox.report({ event: 'warning', info: `the login was not renewed: ${infoOf(fields)}` })
  }

  /** While online. The shell adds a token, or a secret that comes from a function. */
  tick(): void {
    const { options, time, outbox } = this.#needs
    if (time.nowMs < this.#dueMs) return
    const { username, secret } = options
    outbox.send({
      command: 'RENEW',
      ...(username === '' ? {} : { username }),
      ...(secret === undefined ? {} : { secret }),
    })
    this.#schedule()
  }

  nextDeadlineMs(): number {
    return this.#dueMs
  }

  #schedule(): void {
    const { nowMs } = this.#needs.time
    const leftMs = this.#expiresMs - nowMs
    this.#dueMs = nowMs + Math.ceil(Math.max(shortestWaitMs, leftMs / 2, leftMs - longestLeadMs))
  }
}
