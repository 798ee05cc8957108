/** Requests that act as clients: `POST /publish` and `GET /events`, for curl and whatever speaks HTTP alone. */
import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import { maxLineBytes } from '@jwp/protocol'
import { failRequest, Pace, type HttpAnswer } from '@jwp/transport'
import type { ClientConnection } from '../client-connection.js'
import { streamEvents, type EventStreamNeeds } from './event-stream.js'
import { Publisher } from './publisher.js'

export interface HttpClientsNeeds extends Pick<EventStreamNeeds, 'lineageTo' | 'takesTokens'> {
  readonly open: (connection: ClientConnection, options?: { isVisitor: boolean }) => void
  /** Why the request may not act as a client, for people. */
  readonly whyNot: (request: IncomingMessage) => string | undefined
  /** There is no room for one more. */
  readonly whyFull: (
    request: IncomingMessage,
    response: ServerResponse,
    isStream: boolean,
  ) => string | undefined
  /** Messages per second of one connection; undefined: as fast as they come. */
  readonly maxRate: number | undefined
}

interface Sender {
  readonly publisher: Publisher
  readonly pace: Pace | undefined
}

export class HttpClients {
  readonly #needs: HttpClientsNeeds
  /** By the connection that their requests come over. */
  readonly #senders = new WeakMap<Socket, Sender>()

  constructor(needs: HttpClientsNeeds) {
    this.#needs = needs
  }

  /** False: this request is somebody else's. */
  answer(request: IncomingMessage, response: ServerResponse): boolean {
    const path = request.url?.split('?', 1)[0]
    if (path !== '/publish' && path !== '/events') return false
    const method = path === '/publish' ? 'POST' : 'GET'
    response.setHeader('x-content-type-options', 'nosniff')
    const foreign = this.#needs.whyNot(request)
    const refusal =
      request.method !== method
        ? { code: 405, text: `${path} is for ${method}\n` }
        : foreign !== undefined
          ? { code: 403, text: `${foreign}\n` }
          : path === '/publish' && !isJson(request)
            ? { code: 415, text: 'send JSON, with the header "content-type: application/json"\n' }
            : this.#whyFull(request, response, path === '/events')
    if (refusal !== undefined) {
      request.resume()
      end(response, refusal)
    } else if (path === '/events') streamEvents(request, response, this.#needs)
    else this.#publish(request, response).catch((error: unknown) => failRequest(response, error))
    return true
  }

  #whyFull(request: IncomingMessage, response: ServerResponse, isStream: boolean): HttpAnswer | undefined {
    const info = this.#needs.whyFull(request, response, isStream)
    return info === undefined ? undefined : { code: 503, text: `${info}\n` }
  }

  async #publish(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const body = await bodyOf(request)
    if (body === 'gone') return
    if (body === 'too long') {
      response.setHeader('connection', 'close')
      return end(response, { code: 413, text: `an activity has at most ${maxLineBytes} bytes\n` })
    }
    const { publisher, pace } = this.#senderOf(request.socket)
    const answer = await publisher.publish(request, body)
    // The next request of this connection is read when this one is answered.
    const restMs = pace?.took(performance.now()) ?? 0
    if (restMs === 0) end(response, answer)
    else setTimeout(() => end(response, answer), restMs)
  }

  #senderOf(socket: Socket): Sender {
    const known = this.#senders.get(socket)
    if (known !== undefined) return known
    const { open, maxRate, takesTokens } = this.#needs
    const publisher = new Publisher((connection) => {
      open(connection, { isVisitor: true })
    }, takesTokens)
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

const isJson = ({ headers }: IncomingMessage): boolean =>
  /^application\/json\s*(?:;|$)/i.test(headers['content-type'] ?? '')

function end(
  response: ServerResponse,
  { code = 200, text, contentType = 'text/plain; charset=utf-8' }: HttpAnswer,
): void {
  if (response.destroyed) return
  response.writeHead(code, { 'content-type': contentType })
  response.end(text)
}

function bodyOf(request: IncomingMessage): Promise<Buffer | 'too long' | 'gone'> {
  return new Promise((resolve) => {
    // One buffer that grows: a byte at a time must not cost an object per byte.
    let body = Buffer.allocUnsafe(1_024)
    let length = 0
    request.on('data', (chunk: Buffer) => {
      if (length + chunk.length > maxLineBytes) return resolve('too long')
      if (length + chunk.length > body.length) {
        const longer = Buffer.allocUnsafe(Math.max(2 * body.length, length + chunk.length))
        body.copy(longer, 0, 0, length)
        body = longer
      }
      length += chunk.copy(body, length)
    })
    request.on('end', () => {
      resolve(body.subarray(0, length))
    })
    request.on('close', () => {
      resolve('gone')
    })
    request.on('error', () => {
      resolve('gone')
    })
  })
}
