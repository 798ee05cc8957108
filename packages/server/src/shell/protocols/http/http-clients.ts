/** Routes `POST /publish`, `GET /events`, `GET /history` and `GET /retained`. */
import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import { anonymous, maxLineBytes, refusal, type Refusal } from '@jwp/protocol'
import type { ServerCore, ServerInput } from '@jwp/server/core'
import { failRequest, Pace, type HttpAnswer } from '@jwp/transport'
import type { ClientShell } from '../../clients/client-shell.js'
import type { OpenFeeds } from '../../common/open-feeds.js'
import { allowOrigin, answerOptions } from './cors.js'
import { credentialsOf, type Credentials } from './credentials.js'
import { rejectStream, streamEvents } from './event-stream.js'
import { historyRead } from './history-page.js'
import { isRawBody } from './published-body.js'
import { Publisher } from './publisher.js'
import { readOnce } from './read-once.js'
import { RequestBodies } from './request-bodies.js'
import { respond } from './respond.js'
import { retainedRead } from './retained-value.js'

const methodsOf: Readonly<Record<string, readonly string[]>> = {
  '/publish': ['POST', 'OPTIONS'],
  '/events': ['GET', 'HEAD', 'OPTIONS'],
  '/history': ['GET', 'HEAD', 'OPTIONS'],
  '/retained': ['GET', 'HEAD', 'OPTIONS'],
}
const tooLong: HttpAnswer = {
  code: 413,
  text: `an activity has at most ${maxLineBytes} bytes\n`,
  headers: { connection: 'close' },
}
const bodyLimitReached: HttpAnswer = {
  code: 503,
  text: 'the message was not published: too many request bodies are being received, try again\n',
  headers: { connection: 'close' },
}

export interface HttpClientsNeeds {
  readonly core: () => ServerCore
  readonly handle: (input: ServerInput) => void
  readonly clients: Pick<ClientShell, 'opened'>
  /** Users may log in with tokens. */
  readonly takesTokens: boolean
  /** `--http-token`, which counts as `anonymous` here. */
  readonly httpToken: () => string | undefined
  readonly feeds: Pick<OpenFeeds, 'add'>
  /** The request was refused before its login reached the broker. */
  readonly onRefused: (request: IncomingMessage, refusal: Refusal) => void
  /** Why the request is forbidden, if it is. */
  readonly whyNot: (request: IncomingMessage) => string | undefined
  /** Whether the request's origin would be allowed without `--allow-origin '*'`. */
  readonly isNamedOrigin: (request: IncomingMessage) => boolean
  /** Why no connection slot is available, if none is. */
  readonly whyFull: (
    request: IncomingMessage,
    response: ServerResponse,
    isStream: boolean,
  ) => string | undefined
  /** Messages per second per connection; undefined: unlimited. */
  readonly maxRate: () => number | undefined
  /** The memory limit for all request bodies that are being received, in bytes. */
  readonly bodyBytes: number
}

interface Sender {
  readonly publisher: Publisher
  readonly pace: Pace | undefined
}

export class HttpClients {
  /** The publisher and rate limiter of each HTTP connection. */
  readonly #senders = new WeakMap<Socket, Sender>()
  readonly #bodies: RequestBodies

  constructor(private readonly needs: HttpClientsNeeds) {
    this.#bodies = new RequestBodies(needs.bodyBytes)
  }

  /** Handles the request, or returns false if its path is not a client route. */
  answer(request: IncomingMessage, response: ServerResponse): boolean {
    const path = request.url?.split('?', 1)[0] ?? ''
    if (!Object.hasOwn(methodsOf, path)) return false
    response.setHeader('x-content-type-options', 'nosniff')
    response.setHeader('vary', 'origin')
    this.#answer(path, request, response).catch((error: unknown) => failRequest(response, error))
    return true
  }

  async #answer(path: string, request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { whyNot, whyFull, takesTokens, httpToken, onRefused, clients } = this.needs
    const isStream = path === '/events'
    const reject = (answer: HttpAnswer): void => {
      request.resume()
      if (isStream) rejectStream(response, answer)
      else respond(response, answer)
    }
    const refuseLogin = (status: number, reason: Refusal): void => {
      onRefused(request, reason)
      reject({ code: status, text: `${reason.info}\n` })
    }
    const foreign = whyNot(request)
    if (foreign !== undefined) return refuseLogin(403, refusal('forbidden', foreign))
    allowOrigin(request, response, this.needs.isNamedOrigin(request))
    const methods = methodsOf[path]!
    const allow = methods.join(', ')
    if (request.method === 'OPTIONS') return answerOptions(request.resume(), response, allow)
    if (!methods.includes(request.method ?? ''))
      return reject({ code: 405, text: `${path} is for ${methods[0]}\n`, headers: { allow } })
    const credentials = credentialsOf(request, takesTokens, httpToken())
    if (typeof credentials === 'string') return refuseLogin(401, refusal('bad-credentials', credentials))
    const badBody = path === '/publish' ? whyBadBody(request) : undefined
    if (badBody !== undefined) return reject(badBody)
    const full = whyFull(request, response, isStream)
    if (full !== undefined) return refuseLogin(503, refusal('unavailable', full))
    if (path === '/history' || path === '/retained') {
      const read = path === '/history' ? historyRead(request) : retainedRead(request)
      return readOnce(request, response, credentials, read, (connection) =>
        clients.opened(connection, { isVisitor: true, isPinned: true }),
      )
    }
    if (!isStream) return this.#publish(request, response, credentials)
    if (credentials.username === anonymous)
      this.needs.feeds.add(response, () => {
        const now = credentialsOf(request, false, httpToken())
        return typeof now === 'string' ? now : undefined
      })
    return streamEvents(request, response, credentials, {
      ...this.needs,
      open: (connection) => clients.opened(connection, { isVisitor: false, isPinned: true }),
    })
  }

  async #publish(
    request: IncomingMessage,
    response: ServerResponse,
    credentials: Credentials,
  ): Promise<void> {
    const body = await this.#bodies.read(request)
    if (body === 'gone') return
    if (body === 'too long') return respond(response, tooLong)
    if (body === 'no room') return respond(response, bodyLimitReached)
    const { publisher, pace } = this.#senderOf(request.socket)
    const answer = await publisher.publish(request, credentials, body)
    // Enforce the rate limit by delaying the response: the connection's next request is read only after it.
    const delayMs = pace?.took(performance.now()) ?? 0
    if (delayMs === 0) respond(response, answer)
    else setTimeout(() => respond(response, answer), delayMs)
  }

  #senderOf(socket: Socket): Sender {
    const known = this.#senders.get(socket)
    if (known !== undefined) return known
    const maxRate = this.needs.maxRate()
    const publisher = new Publisher(
      (connection) => this.needs.clients.opened(connection, { isVisitor: true, isPinned: true }),
      this.needs,
    )
    socket.once('close', () => {
      publisher.end()
    })
    const sender = {
      publisher,
      pace: maxRate === undefined ? undefined : new Pace(maxRate, performance.now()),
    }
    this.#senders.set(socket, sender)
    return sender
  }
}

/** Validates the body's headers. */
function whyBadBody({ headers }: IncomingMessage): HttpAnswer | undefined {
  if (
    !isRawBody(headers) &&
    !/^application\/(?:[\w.-]+\+)?json\s*(?:;|$)/i.test(headers['content-type'] ?? '')
  )
    return {
      code: 415,
      text: 'send JSON with "content-type: application/json", or any bytes as application/octet-stream\n',
    }
  if ((headers['content-encoding']?.toLowerCase() ?? 'identity') !== 'identity')
    return { code: 415, text: 'send the body uncompressed\n', headers: { 'accept-encoding': 'identity' } }
  return Number(headers['content-length']) > maxLineBytes ? tooLong : undefined
}
