/** HTTP requests to etcd's JSON gateway, with TLS and authentication tokens. */
import { request as plainRequest, type IncomingMessage } from 'node:http'
import { request as tlsRequest } from 'node:https'
import { text } from 'node:stream/consumers'
import { briefLookupWaitMs, hostNames } from '@jwp/lines/internal'

/** PEM. Without `ca`, Node's trusted CAs apply. */
export interface EtcdTls {
  readonly ca?: Buffer | string | undefined
  readonly cert?: Buffer | string | undefined
  readonly key?: Buffer | string | undefined
}

export interface EtcdCredentials {
  readonly user?: string | undefined
  readonly password?: string | undefined
  readonly tls?: EtcdTls | undefined
}

export interface EtcdResponse {
  readonly status: number
  readonly body: string
}

interface Login {
  /** If both `token` and `refusal` are undefined, etcd has authentication turned off. */
  readonly token?: string | undefined
  readonly refusal?: EtcdResponse
  validUntilMs: number
}

/**
 * A login has its own timeout, because etcd's password hashing can outlast the request that triggered it. The login
 * then continues, and a later request uses its token.
 */
const loginTimeoutMs = 5_000
/** The delay before retrying a rejected password, because each attempt makes etcd compute an expensive hash. */
const wrongPasswordPauseMs = 2_000
/**
 * Log in again if requests with a token get no answer for this long. After a restore from a snapshot, etcd can hang on
 * a token that is newer than the snapshot.
 */
const unansweredTokenMs = 5_000
/**
 * The etcd errors that a new login fixes: the token has expired or was lost in a restart, roles have changed, or
 * authentication has just been turned on.
 */
const needsLogin = /invalid auth token|revision (of auth store|in header) is old|user name is empty/

const lookup = hostNames.forNode(briefLookupWaitMs)

export class EtcdGateway {
  readonly #credentials: EtcdCredentials
  /** By endpoint, so that a member that hangs delays no login at another. */
  readonly #logins = new Map<string, Login>()
  readonly #pendingLogins = new Map<string, Promise<Login>>()

  constructor(credentials: EtcdCredentials = {}) {
    this.#credentials = credentials
  }

  /** Resolves with etcd's response, or its refusal of the login. Rejects if none arrives before the signal aborts. */
  async post(endpoint: string, path: string, body: object, signal: AbortSignal): Promise<EtcdResponse> {
    const url = new URL(path, endpoint)
    if (this.#credentials.user === undefined) return this.#send(url, body, signal)
    for (let isRetry = false; ; isRetry = true) {
      const login = await untilAborted(this.#loginAt(endpoint), signal)
      if (login.refusal !== undefined) return login.refusal
      login.validUntilMs = Math.min(login.validUntilMs, performance.now() + unansweredTokenMs)
      const response = await this.#send(url, body, signal, login.token)
      login.validUntilMs = Infinity
      // etcd has not executed a request whose token it rejects, so even a write can be repeated.
      if (isRetry || response.status === 200 || !needsLogin.test(response.body)) return response
      if (this.#logins.get(endpoint) === login) this.#logins.delete(endpoint)
    }
  }

  async #loginAt(endpoint: string): Promise<Login> {
    const known = this.#logins.get(endpoint)
    if (known !== undefined && performance.now() < known.validUntilMs) return known
    const pending = this.#pendingLogins.get(endpoint)
    if (pending !== undefined) return pending
    try {
      const started = this.#authenticate(endpoint)
      this.#pendingLogins.set(endpoint, started)
      this.#logins.set(endpoint, await started)
      return await started
    } finally {
      this.#pendingLogins.delete(endpoint)
    }
  }

  async #authenticate(endpoint: string): Promise<Login> {
    const { user: name, password } = this.#credentials
    const url = new URL('/v3/auth/authenticate', endpoint)
    const response = await this.#send(url, { name, password }, AbortSignal.timeout(loginTimeoutMs))
    const { status, body } = response
    if (status === 200) return { token: (JSON.parse(body) as Login | null)?.token, validUntilMs: Infinity }
    if (body.includes('authentication is not enabled')) return { validUntilMs: Infinity }
    const pauseMs = body.includes('authentication failed') ? wrongPasswordPauseMs : 0
    return { refusal: response, validUntilMs: performance.now() + pauseMs }
  }

  /** `fetch` cannot take a CA or a client certificate. */
  async #send(url: URL, body: object, signal: AbortSignal, token?: string): Promise<EtcdResponse> {
    const { ca, cert, key } = this.#credentials.tls ?? {}
    const request = url.protocol === 'https:' ? tlsRequest : plainRequest
    const headers = token === undefined ? {} : { authorization: token }
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      request(url, { method: 'POST', headers, signal, lookup, ca, cert, key }, resolve)
        .on('error', reject)
        .end(JSON.stringify(body))
    })
    const answer = { status: response.statusCode ?? 0, body: await text(response) }
    if (answer.status >= 300 && answer.status < 400) throw new Error('unexpected redirect')
    return answer
  }
}

function untilAborted<Value>(promise: Promise<Value>, signal: AbortSignal): Promise<Value> {
  return new Promise((resolve, reject) => {
    const abort = (): void => reject(signal.reason as Error)
    if (signal.aborted) abort()
    signal.addEventListener('abort', abort)
    void promise.then(resolve, reject).finally(() => signal.removeEventListener('abort', abort))
  })
}
