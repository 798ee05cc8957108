/**
 * Handles POST /publish for one connection. Its requests share one session, so the user is authenticated once and order
 * is preserved.
 */
import type { IncomingMessage } from 'node:http'
import {
  publisherOf,
  sessionIdOf,
  type MessagePlace,
  type PublisherId,
  type Resume,
  type SessionToken,
} from '@jwp/protocol'
import { jsonAnswer, type HttpAnswer } from '@jwp/transport'
import { loginCommand, publishCommand } from '@jwp/server/core'
import { entityTagOf } from '../../../core/protocols/http/entity-tags.js'
import { publishOptionsOf, type PublishOptions } from '../../../core/protocols/http/publish-query.js'
import type { BrokerCommand, ClientConnection } from '../../clients/client-connection.js'
import { nodePlatform } from '../../common/platform.js'
import type { Credentials } from './credentials.js'
import { HttpClient } from './http-client.js'
import { numberOfKey, outcomeOfKey, sessionOfKey, type IdempotencyNeeds } from './idempotency.js'
import { publishedBodyOf, type PublishedBody } from './published-body.js'
import { badAddress, conflict, httpError, refusalOf, type BrokerReply } from './refusals.js'

/** Timeout for a message to be logged; longer than a failover. */
const answerWithinMs = 30_000

const unknownOutcome =
  'the message may or may not have been published: retrying with the same Idempotency-Key is safe'

const reusedKey = 'the activity was not published: its Idempotency-Key was used for another message\n'

const notStrict = 'the message was not published: If-Match and If-None-Match need a cluster in strict mode'

interface PublishReply extends BrokerReply {
  readonly strict?: boolean
  readonly expect?: number
  readonly publisher?: PublisherId
  readonly id?: number
  readonly places?: readonly MessagePlace[]
}

export class Publisher {
  #publisher: PublisherId | undefined
  #client: HttpClient | undefined
  /** Identifies the session's credentials and token. */
  #key = ''
  /** The sequence number of the next message. */
  #nextId = 1
  #isStrict = false
  #before: Promise<unknown> = Promise.resolve()
  #resolveReply: ((reply: PublishReply | undefined) => void) | undefined

  constructor(
    private readonly open: (connection: ClientConnection) => void,
    private readonly log: IdempotencyNeeds,
  ) {}

  /** Publishes one request at a time. Two can overlap if the second was pipelined behind the first. */
  publish(request: IncomingMessage, credentials: Credentials, body: Buffer): Promise<HttpAnswer> {
    const answer = this.#before.then(() => this.#publish(request, credentials, body))
    this.#before = answer.catch(() => undefined)
    return answer
  }

  async #publish(request: IncomingMessage, credentials: Credentials, body: Buffer): Promise<HttpAnswer> {
    const content = publishedBodyOf(request.headers, body)
    if (!('payload' in content)) return content
    // An empty key, as from an unset variable, would make every message a duplicate of the first.
    if (request.headers['idempotency-key'] === '')
      return { code: 400, text: 'the activity was not published: its Idempotency-Key is empty\n' }
    const options = publishOptionsOf(request.url ?? '', request.headers)
    if (options === undefined) return badAddress
    if (typeof options === 'string') return httpError(400, 'malformed', options)
    const refusal = await this.#logIn(request, credentials)
    if (refusal !== undefined) return refusal
    if (options.replaces !== undefined && !this.#isStrict) return httpError(400, 'malformed', notStrict)
    // Every retry with the same idempotency key uses the same message id.
    const id = hasKey(request) ? this.#nextId : this.#nextId++
    const { topic, isRetained, ...more } = options
    const reply = await this.#ask(publishCommand(id, content.payload, topic, isRetained, content.isRaw, more))
    // Reuse a rejected message's number. That is safe, since only this server knows the session.
    if (reply?.command === 'NOT_PUBLISHED' && !hasKey(request)) this.#nextId = id
    // A server that shuts down redirects its clients, even those that are waiting for an acknowledgement.
    if (reply === undefined || reply.command === 'REDIRECT')
      return httpError(503, 'outcome-unknown', unknownOutcome)
    return refusalOf(reply) ?? this.#answerTo(reply, content, options, hasKey(request))
  }

  #answerTo(
    acknowledgement: PublishReply,
    content: PublishedBody,
    options: PublishOptions,
    isKeyed: boolean,
  ): HttpAnswer {
    const position = positionOf(acknowledgement)
    const { conflict: isConflict, current } = (position && acknowledgement.places!.at(-1)) ?? {}
    if (isKeyed) {
      const outcome = outcomeOfKey(
        this.log,
        { ...options, line: content.line() },
        this.#publisher!,
        position?.index,
      )
      if (outcome === 'other message') return { code: 422, text: reusedKey }
      if (outcome === 'conflict') return conflict(current)
    } else if (position === undefined && options.replaces !== undefined)
      return httpError(
        503,
        'outcome-unknown',
        'the outcome of the condition is unknown: read the retained message',
      )
    if (isConflict === true) return conflict(current)
    const answer = jsonAnswer(position ?? { repeated: true })
    const isValue = position !== undefined && options.isRetained && content.payload.length > 0
    return isValue ? { ...answer, headers: { etag: entityTagOf(position.timestamp) } } : answer
  }

  /** The connection is gone. */
  end(): void {
    this.#client?.leave()
  }

  async #logIn(request: IncomingMessage, credentials: Credentials): Promise<HttpAnswer | undefined> {
    const token = hasKey(request)
      ? sessionOfKey(credentials, String(request.headers['idempotency-key']))
      : undefined
    const key = JSON.stringify([credentials, token])
    if (this.#client?.isOver === false && key === this.#key) return undefined
    this.#client?.leave()
    this.#key = key
    this.#client = new HttpClient(request, {
      onAnswer: (answer) => this.#onReply(answer),
      onEnd: () => this.#resolveReply?.(undefined),
      unsentBytes: () => 0,
    })
    this.open(this.#client)
    const reply = await this.#ask(
      loginCommand({
        credentials,
        features: { numbersMessages: true, usesTopics: true, wantsPositions: true, acceptsRefusals: true },
        resume: token && resumeOf(credentials, token),
        placedUpTo: token === undefined ? undefined : 0,
      }),
    )
    if (reply === undefined)
      return { code: 503, text: 'the server is shutting down: the message was not published\n' }
    this.#nextId = reply.expect ?? 1
    this.#publisher = reply.publisher
    this.#isStrict = reply.strict === true
    if (token !== undefined && reply.publisher !== undefined)
      this.#nextId = numberOfKey(this.log, reply.publisher, this.#nextId)
    return refusalOf(reply)
  }

  /** Sends a command to the broker. Resolves with its reply, or with undefined on a timeout or disconnect. */
  #ask(command: BrokerCommand): Promise<PublishReply | undefined> {
    return new Promise((resolve) => {
      const timer = setTimeout(() => {
        this.#resolveReply?.(undefined)
        // A late reply must not be matched to the next request.
        this.#client?.leave()
      }, answerWithinMs)
      this.#resolveReply = (reply) => {
        this.#resolveReply = undefined
        clearTimeout(timer)
        resolve(reply)
      }
      this.#client!.send(command)
    })
  }

  #onReply(reply: PublishReply): void {
    if (reply.command === 'PING') this.#client?.send({ type: 'pong' })
    else this.#resolveReply?.(reply)
  }
}

/** The log position of the acknowledged message, or undefined if it was logged too long ago. */
function positionOf({ id, places = [] }: PublishReply): Omit<MessagePlace, 'id' | 'count'> | undefined {
  const last = places.at(-1)
  if (last === undefined || last.id + last.count - 1 !== id) return undefined
  return { epoch: last.epoch, index: last.index + last.count - 1, timestamp: last.timestamp + last.count - 1 }
}

const hasKey = ({ headers }: IncomingMessage): boolean => headers['idempotency-key'] !== undefined

function resumeOf({ username }: Credentials, token: SessionToken): Resume {
  const publisher = publisherOf(sessionIdOf(token, username, nodePlatform), undefined)
  return { session: token, publisher, lineage: [] }
}
