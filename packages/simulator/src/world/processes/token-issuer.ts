/** Unsigned stand-ins for JWTs, with lifetimes of seconds. They expire by the simulation's true time. */
import type { Random } from '@jwp/protocol'
import type { ServerInputOf } from '@jwp/server/core'

export const longestTokenMs = 4_000
export const tokenGraceMs = 1_000
const expiredShare = 0.2
/** The share of renewals that start an outage of the issuer, which is long enough for the login to expire. */
const outageShare = 0.15
const outageMs = 3_000
/** Half of the outages last longer than a bounded number of retries, and yield an error page instead of a token. */
const errorPageMs = 9_000
const errorPage = '<h1>502 Bad Gateway</h1>'

/** A client's token function. It returns an expired token now and then, and no valid one during an outage. */
export class TokenIssuer {
  readonly #username: string
  readonly #random: Random
  #wasExpired = false
  #outageEndsMs = 0
  #hasErrorPage = false
  #isHealed = false

  constructor(username: string, random: Random) {
    this.#username = username
    this.#random = random
  }

  heal(): void {
    this.#isHealed = true
  }

  issue(nowMs: number, isRenewal: boolean): string {
    const isUp = nowMs >= this.#outageEndsMs
    if (isUp && isRenewal && this.#random.chance(outageShare)) {
      this.#hasErrorPage = Math.floor(nowMs) % 2 === 0
      this.#outageEndsMs = nowMs + (this.#hasErrorPage ? errorPageMs : outageMs)
    }
    if (this.#hasErrorPage && nowMs < this.#outageEndsMs && !this.#isHealed) return errorPage
    const isStale = nowMs < this.#outageEndsMs || (!this.#wasExpired && this.#random.chance(expiredShare))
    this.#wasExpired = isStale && !this.#isHealed
    const lifetimeMs = this.#wasExpired ? -60_000 : this.#random.between(1_000, longestTokenMs)
    return JSON.stringify([this.#username, nowMs + lifetimeMs])
  }
}

export function verifyToken(token: string, nowMs: number): ServerInputOf<'accounts-answered'>['answer'] {
  if (token === errorPage) return { ok: false, info: 'the token is not good' }
  const [username, expiresMs] = JSON.parse(token) as [string, number]
  const validMs = Math.floor(expiresMs + tokenGraceMs - nowMs)
  if (validMs <= 0) return { ok: false, info: 'the token is not good: it has expired', code: 'bad-token' }
  return { ok: true, username, rules: [], validMs, graceMs: tokenGraceMs }
}
