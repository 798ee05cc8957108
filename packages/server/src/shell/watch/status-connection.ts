/**
 * A connection to one server for repeated STATUS requests. Requests may overlap, and responses arrive in request order.
 */
import {
  fromWire,
  MessageFromClock,
  noVersionInCommon,
  serverProtocolVersions,
  toWire,
  type ServerStatus,
} from '@jwp/protocol'
import type { DialAttempt, DialTls } from '@jwp/lines'
import { briefLookupWaitMs, hostNames } from '@jwp/lines/internal'
import { dialLink, type Link } from '@jwp/transport'
import { denialCode } from '../../core/replication/election/stop-code.js'
import { isQueryResult, type QueryMessage } from './link-queries.js'
import { NoStatus } from './no-status.js'
import type { StatusTarget } from './walk-network.js'

/** The response timeout, which tells a hung server from a busy one. */
const answerLimitMs = 2_000

const tlsFailures = { handshake: 'no-tls', 'unknown-ca': 'untrusted' } as const

interface PendingRequest<Answer> {
  readonly resolve: (answer: Answer) => void
  readonly reject: (failure: NoStatus) => void
  /** Set once the host's name is resolved. */
  limit?: NodeJS.Timeout
}

export class StatusConnection {
  readonly #target: StatusTarget
  readonly #endpoint: string
  readonly #attempt: DialAttempt
  /** The look-up of the host does not count towards the time for an answer. */
  readonly #resolved: Promise<unknown>
  #link: Link | undefined
  #requests: PendingRequest<ServerStatus>[] = []
  readonly #queries = new Map<number, PendingRequest<string>>()
  #queryCount = 0
  /** Why this connection has failed, if it has. */
  #failure: NoStatus | undefined

  constructor(target: StatusTarget, tls: DialTls | undefined) {
    this.#target = target
    this.#endpoint = `${target.host}:${target.port}`
    this.#resolved = new Promise((done) => hostNames.resolve(target.host, done, briefLookupWaitMs))
    this.#attempt = dialLink(
      { host: target.host, port: target.port, tls },
      {
        onOpen: (link) => this.#opened(link),
        onFailure: (_why, info, failure) =>
          this.#end(new NoStatus(failure ? tlsFailures[failure] : 'unreachable', info)),
      },
    )
  }

  get hasFailed(): boolean {
    return this.#failure !== undefined
  }

  /** @throws NoStatus: nothing listens, wrong secret, no answer, or no JWP server. */
  ask(): Promise<ServerStatus> {
    return new Promise((resolve, reject) => {
      if (this.#failure) return reject(this.#failure)
      const request: PendingRequest<ServerStatus> = { resolve, reject }
      this.#requests.push(request)
      void this.#resolved.then(() => {
        if (!this.#requests.includes(request)) return
        request.limit = setTimeout(
          () => this.#end(unreachable(`${this.#endpoint} does not answer`)),
          answerLimitMs,
        )
      })
      if (this.#link) this.#send(this.#link)
    })
  }

  /** Call after `ask` has succeeded. @throws NoStatus */
  query(query: string, limitMs: number): Promise<string> {
    return new Promise((resolve, reject) => {
      if (this.#failure) return reject(this.#failure)
      const id = ++this.#queryCount
      const limit = setTimeout(() => this.#end(unreachable(`${this.#endpoint} does not answer`)), limitMs)
      this.#queries.set(id, { resolve, reject, limit })
      this.#link!.send({ type: 'QUERY', id, query } satisfies QueryMessage)
      this.#link!.flush()
    })
  }

  close(): void {
    this.#end(unreachable(`the request to ${this.#endpoint} was cancelled`))
  }

  #opened(link: Link): void {
    this.#link = link
    link.onClosed = (info) => this.#end(unreachable(`${this.#endpoint} closed the connection: ${info}`))
    link.onMessages = (messages) => {
      try {
        for (const message of messages) this.#read(message)
      } catch (error) {
        const isClock = error instanceof MessageFromClock
        this.#end(unreachable(`${this.#endpoint} is ${isClock ? 'a clock, ' : ''}not a JWP server`))
      }
    }
    for (let asked = 0; asked < this.#requests.length; asked++) this.#send(link)
  }

  #send(link: Link): void {
    link.send(toWire({ type: 'STATUS', secret: this.#target.secret }))
    link.flush()
  }

  /** @throws MalformedMessage if this is not a server protocol message */
  #read(raw: unknown): void {
    if (isQueryResult(raw)) {
      const query = this.#queries.get(raw.id)
      this.#queries.delete(raw.id)
      clearTimeout(query?.limit)
      return raw.answer === undefined
        ? query?.reject(unreachable(String(raw.error)))
        : query?.resolve(raw.answer)
    }
    const message = fromWire(raw)
    if (message.type === 'FOREIGN') {
      const info = noVersionInCommon('this jwp', serverProtocolVersions, 'that server', message.versions)
      return this.#end(foreign(this.#endpoint, info))
    }
    if (message.type === 'AUTHENTICATION_FAIL') return this.#end(refused(this.#endpoint, message.info))
    if (message.type !== 'STATUS_RESULT') return
    const request = this.#requests.shift()
    clearTimeout(request?.limit)
    request?.resolve(message.status)
  }

  #end(failure: NoStatus): void {
    if (this.#failure) return
    this.#failure = failure
    if (this.#link) this.#link.close()
    else this.#attempt.cancel()
    for (const { reject, limit } of [...this.#requests, ...this.#queries.values()]) {
      clearTimeout(limit)
      reject(failure)
    }
    this.#requests = []
    this.#queries.clear()
  }
}

const refused = (endpoint: string, info: string): NoStatus =>
  new NoStatus(denialCode(info) === 'tls' ? 'tls' : 'secret', `${endpoint} refused: ${info}`)

const foreign = (endpoint: string, info: string): NoStatus => new NoStatus('version', `${endpoint}: ${info}`)

const unreachable = (message: string): NoStatus => new NoStatus('unreachable', message)
