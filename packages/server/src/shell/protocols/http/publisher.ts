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
import { loginCommand, publishCommand, valuesIn } from '@jwp/server/core'
import type { BrokerCommand, ClientConnection } from '../../client-connection.js'
import { nodePlatform } from '../../platform.js'
import type { Credentials } from './credentials.js'
import { HttpClient } from './http-client.js'
import { isSameMessage, numberOfKey, sessionOfKey, type IdempotencyNeeds } from './idempotency.js'
import { publishedBodyOf } from './published-body.js'
import { badAddress, httpError, refusalOf, type Told } from './refusals.js'

/** Timeout for a message to be logged; longer than a failover. */
const answerWithinMs = 30_000

const unknownFate =
  'the message may or may not have been published: retrying with the same Idempotency-Key is safe'

const reusedKey = 'the activity was not published: its Idempotency-Key was used for another message\n'

interface Answered extends Told {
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
  /** Of the next message. */
  #nextId = 1
  #before: Promise<unknown> = Promise.resolve()
  #hear: ((told: Answered | undefined) => void) | undefined

  constructor(
    private readonly open: (connection: ClientConnection) => void,
    private readonly log: IdempotencyNeeds,
  ) {}

  /**
   * Two requests may be here at once, if the second one came with the end of the first.
   */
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
    const topics = valuesIn(request.url ?? '', 'topic')
    if (topics === undefined) return badAddress
    if (topics.length > 1) return { code: 400, text: 'a message can have only one topic\n' }
    const retain = valuesIn(request.url ?? '', 'retain')?.[0]
    if (retain !== undefined && !['', 'true', 'false'].includes(retain))
      return { code: 400, text: 'retain must be true or false\n' }
    // Ignoring it would turn a compare-and-set into a plain write.
    if (valuesIn(request.url ?? '', 'ifLast')?.length !== 0)
      return { code: 400, text: 'ifLast is not available over HTTP: use the client library\n' }
    const refusal = await this.#logIn(request, credentials)
    if (refusal !== undefined) return refusal
    // A retry under one key has the same number each time.
    const id = hasKey(request) ? this.#nextId : this.#nextId++
    const isRetained = retain !== undefined && retain !== 'false'
    const told = await this.#ask(publishCommand(id, content.payload, topics[0], isRetained, content.isRaw))
    // Only this server knows this session, and it has nothing under that number.
    if (told?.command === 'NOT_PUBLISHED' && !hasKey(request)) this.#nextId = id
    // The server moves its clients when it leaves, also those that wait for an answer.
    if (told === undefined || told.command === 'REDIRECT')
      return httpError(503, 'outcome-unknown', unknownFate)
    const rejection = refusalOf(told)
    if (rejection !== undefined) return rejection
    const position = positionOf(told)
    const message = () => ({ line: content.line(), topic: topics[0], isRetained })
    if (hasKey(request) && !isSameMessage(this.log, message(), this.#publisher!, position?.index))
      return { code: 422, text: reusedKey }
    return jsonAnswer(position ?? { repeated: true })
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
      onAnswer: (answer) => this.#told(answer),
      onEnd: () => this.#hear?.(undefined),
      unsentBytes: () => 0,
    })
    this.open(this.#client)
    const told = await this.#ask(
      loginCommand({
        credentials,
        features: { numbersMessages: true, usesTopics: true, wantsPositions: true, acceptsRefusals: true },
        resume: token && resumeOf(credentials, token),
        placedUpTo: token === undefined ? undefined : 0,
      }),
    )
    if (told === undefined)
      return { code: 503, text: 'the server is shutting down: the message was not published\n' }
    this.#nextId = told.expect ?? 1
    this.#publisher = told.publisher
    if (token !== undefined && told.publisher !== undefined)
      this.#nextId = numberOfKey(this.log, told.publisher, this.#nextId)
    return refusalOf(told)
  }

  /** Undefined: no answer will come. */
  #ask(command: BrokerCommand): Promise<Answered | undefined> {
    return new Promise((resolve) => {
      const timer = setTimeout(() => {
        this.#hear?.(undefined)
        // A late reply must not be matched to the next request.
        this.#client?.leave()
      }, answerWithinMs)
      this.#hear = (told) => {
        this.#hear = undefined
        clearTimeout(timer)
        resolve(told)
      }
      this.#client!.send(command)
    })
  }

  #told(told: Answered): void {
    if (told.command === 'PING') this.#client?.send({ type: 'pong' })
    else this.#hear?.(told)
  }
}

/** Of the message that was asked about; undefined: it was logged too long ago. */
function positionOf({ id, places = [] }: Answered): Omit<MessagePlace, 'id' | 'count'> | undefined {
  const last = places.at(-1)
  if (last === undefined || last.id + last.count - 1 !== id) return undefined
  return { epoch: last.epoch, index: last.index + last.count - 1, timestamp: last.timestamp + last.count - 1 }
}

const hasKey = ({ headers }: IncomingMessage): boolean => headers['idempotency-key'] !== undefined

function resumeOf({ username }: Credentials, token: SessionToken): Resume {
  const publisher = publisherOf(sessionIdOf(token, username, nodePlatform), undefined)
  return { session: token, publisher, lineage: [] }
}
