/**
 * Gets the token or password for each login and renewal from the program. A function may take longer than the login
 * timeout, so a result that is too late for its own attempt serves the attempt that is waiting by then. A renewal's
 * call may hang, or return after a later one. That renewal is withdrawn, so that it delays and undoes no later one.
 */
import type { ConnectOptions } from './connect-options.js'
import { backgroundTimeout } from './platform.js'
import { shown } from './shown.js'

type Credentials = { readonly secret: string } | { readonly token: string }

export interface CredentialRequest {
  readonly isLogin: boolean
  /** Whether the connection that asked is still open. */
  readonly isWanted: () => boolean
  readonly onFetched: (credentials: Credentials) => void
  readonly onFailed: (info: string) => void
}

interface RenewalCall {
  readonly request: CredentialRequest
  /** The program has asked for newer credentials. */
  isOutdated: boolean
  isSlow: boolean
}

/** `renew` waits this long for a running call, so that a burst of renewals does not become a burst of calls. */
const slowCallMs = 1_000

/** The error does not quote the result, which may hold a secret. */
async function textFrom(source: () => unknown): Promise<string> {
  const value = await source()
  if (typeof value === 'string' && value !== '') return value
  throw new Error(`the function returned ${value ? `a value of type ${typeof value}` : shown(value)}`)
}

export class CredentialSource {
  /** The logins since the last that got a result. Their calls all serve the newest. */
  #series: { last: CredentialRequest | undefined } = { last: undefined }
  /** The running calls for renewals, oldest first. */
  #renewals: RenewalCall[] = []

  private constructor(
    private readonly call: () => Promise<Credentials>,
    private readonly onWithdrawn: (count: number) => void,
  ) {}

  /** @returns undefined if the core has the credentials itself */
  static of(
    token: ConnectOptions['token'],
    secret: ConnectOptions['secret'],
    onWithdrawn: (count: number) => void,
  ): CredentialSource | undefined {
    if (token !== undefined)
      return new CredentialSource(
        async () => ({ token: typeof token === 'function' ? await textFrom(token) : token }),
        onWithdrawn,
      )
    if (typeof secret !== 'function') return undefined
    return new CredentialSource(async () => ({ secret: await textFrom(secret) }), onWithdrawn)
  }

  /** The results of the calls so far are too old for any later login or renewal. */
  outdate(): void {
    this.#series = { last: undefined }
    for (const call of this.#renewals) call.isOutdated = true
    this.#withdrawSlow()
  }

  fetch(request: CredentialRequest): void {
    if (!request.isLogin) return this.#fetchForRenewal(request)
    this.#renewals = []
    const series = this.#series
    series.last = request
    this.call().then(
      (credentials) => {
        const { last } = series
        if (last?.isWanted() !== true) return
        series.last = undefined
        if (series === this.#series) this.#series = { last: undefined }
        last.onFetched(credentials)
      },
      (error: unknown) => {
        if (series.last === request && request.isWanted()) request.onFailed(infoOf(error))
      },
    )
  }

  #fetchForRenewal(request: CredentialRequest): void {
    const call: RenewalCall = { request, isOutdated: false, isSlow: false }
    this.#renewals.push(call)
    const cancelTimer = backgroundTimeout(slowCallMs, () => {
      call.isSlow = true
      this.#withdrawSlow()
    })
    /** @returns the earlier calls, or undefined if the result is not wanted */
    const end = (): RenewalCall[] | undefined => {
      cancelTimer()
      const k = this.#renewals.indexOf(call)
      if (k === -1) return undefined
      this.#renewals.splice(k, 1)
      return request.isWanted() ? this.#renewals.slice(0, k) : undefined
    }
    this.call().then(
      (credentials) => {
        const earlier = end()
        if (earlier === undefined) return
        request.onFetched(credentials)
        this.#withdraw(earlier)
      },
      (error: unknown) => end() && request.onFailed(infoOf(error)),
    )
  }

  #withdrawSlow(): void {
    this.#withdraw(this.#renewals.filter(({ isOutdated, isSlow }) => isOutdated && isSlow))
  }

  #withdraw(calls: readonly RenewalCall[]): void {
    this.#renewals = this.#renewals.filter((call) => !calls.includes(call))
    const { length } = calls.filter(({ request }) => request.isWanted())
    if (length > 0) this.onWithdrawn(length)
  }
}

const infoOf = (error: unknown): string =>
  `no secret: ${error instanceof Error ? error.message : typeof error === 'string' ? error : shown(error)}`
