/**
 * Gets the token or password for each login and renewal from the program. A function may take longer than the login
 * timeout, so a result that is too late for its own attempt serves the attempt that is waiting by then.
 */
import type { ConnectOptions } from './connect-options.js'
import { shown } from './shown.js'

type Credentials = { readonly secret: string } | { readonly token: string }

export interface CredentialRequest {
  readonly isLogin: boolean
  /** Whether the connection that asked is still open. */
  readonly isWanted: () => boolean
  readonly onFetched: (credentials: Credentials) => void
  readonly onFailed: (info: string) => void
}

/** The error does not quote the result, which may hold a secret. */
async function textFrom(source: () => unknown): Promise<string> {
  const value = await source()
  if (typeof value === 'string' && value !== '') return value
  throw new Error(`the function returned ${value ? `a value of type ${typeof value}` : shown(value)}`)
}

export class CredentialSource {
  /** The logins since the last that got a result. Their calls all serve the newest. */
  #series: { last: CredentialRequest | undefined } = { last: undefined }

  private constructor(private readonly call: () => Promise<Credentials>) {}

  /** @returns undefined if the core has the credentials itself */
  static of(token: ConnectOptions['token'], secret: ConnectOptions['secret']): CredentialSource | undefined {
    if (token !== undefined)
      return new CredentialSource(async () => ({
        token: typeof token === 'function' ? await textFrom(token) : token,
      }))
    if (typeof secret !== 'function') return undefined
    return new CredentialSource(async () => ({ secret: await textFrom(secret) }))
  }

  /** The results of the calls so far are too old for any later login. */
  outdate(): void {
    this.#series = { last: undefined }
  }

  fetch(request: CredentialRequest): void {
    const series = request.isLogin ? this.#series : { last: request }
    series.last = request
    this.call().then(
      (credentials) => {
        const { last } = series
        if (last?.isWanted() !== true) return
        series.last = undefined
        if (series === this.#series) this.outdate()
        last.onFetched(credentials)
      },
      (error: unknown) => {
        if (series.last !== request || !request.isWanted()) return
        const why = error instanceof Error ? error.message : typeof error === 'string' ? error : shown(error)
        request.onFailed(`no secret: ${why}`)
      },
    )
  }
}
