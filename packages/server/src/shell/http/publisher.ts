/**
 * Publishes what comes by POST /publish over one connection. Its requests come one after the other, so one session numbers
 * them: the name is checked once, and their order is kept.
 */
import { createHash } from 'node:crypto'
import type { IncomingMessage } from 'node:http'
import { parseUtf8Line } from '@jwp/lines'
import { asSessionToken, publisherOf, sessionIdOf, type MessagePlace, type SessionToken } from '@jwp/protocol'
import { jsonAnswer, type HttpAnswer } from '@jwp/transport'
import { valuesIn } from '@jwp/server/core'
import type { ClientConnection } from '../client-connection.js'
import { nodePlatform } from '../platform.js'
import { credentialsOf, type Credentials } from './credentials.js'
import { HttpClient } from './http-client.js'
import { badAddress, refusalOf, type Told } from './refusals.js'

/** For the message to be logged, in milliseconds. A tree that heals needs less. */
const answerWithinMs = 30_000

const unknownFate =
  'it may have been published, or may yet be: the same Idempotency-Key makes it safe to ask again\n'

interface Answered extends Told {
  readonly expect?: number
  readonly id?: number
  readonly places?: readonly MessagePlace[]
}

export class Publisher {
  readonly #open: (connection: ClientConnection) => void
  readonly #takesTokens: boolean
  #client: HttpClient | undefined
  /** Whose session it is, and which. */
  #key = ''
  /** Of the next message. */
  #nextId = 1
  #before: Promise<unknown> = Promise.resolve()
  #hear: ((told: Answered | undefined) => void) | undefined

  constructor(open: (connection: ClientConnection) => void, takesTokens: boolean) {
    this.#open = open
    this.#takesTokens = takesTokens
  }

  /**
   * Two requests may be here at once, if the second one came with the end of the first.
   * @param body JSON, as it came
   */
  publish(request: IncomingMessage, body: Buffer): Promise<HttpAnswer> {
    const answer = this.#before.then(() => this.#publish(request, body))
    this.#before = answer
    return answer
  }

  async #publish(request: IncomingMessage, body: Buffer): Promise<HttpAnswer> {
    const parsed = parseUtf8Line(body)
    if (!parsed.ok) return { code: 400, text: `${parsed.info}\n` }
    if (typeof parsed.value !== 'object' || parsed.value === null || Array.isArray(parsed.value))
      return { code: 400, text: 'an activity is a JSON object\n' }
    // As of a variable that is not set: all that comes with it would be taken for repetitions of the first.
    if (request.headers['idempotency-key'] === '')
      return { code: 400, text: 'the activity was not published: its Idempotency-Key is empty\n' }
    const topics = valuesIn(request.url ?? '', 'topic')
    if (topics === undefined) return badAddress
    if (topics.length > 1) return { code: 400, text: 'an activity has one topic at most\n' }
    const retain = valuesIn(request.url ?? '', 'retain')?.[0]
    if (retain !== undefined && !['', 'true', 'false'].includes(retain))
      return { code: 400, text: 'retain is true or false\n' }
    const refusal = await this.#logIn(request)
    if (refusal !== undefined) return refusal
    // What is asked again under one key is the first message of its session each time.
    const id = hasKey(request) ? 1 : this.#nextId++
    const topic = topics.length === 0 ? '' : `"topic":${JSON.stringify(topics[0])},`
    const about = `${topic}${retain === undefined || retain === 'false' ? '' : '"retain":true,'}`
    const line = [`{"command":"ACTIVITY_MESSAGE","id":${id},${about}"activity":`, body, '}'].map((part) =>
      Buffer.from(part),
    )
    const told = await this.#ask(Buffer.concat(line))
    // Only this server knows this session, and it has nothing under that number.
    if (told?.command === 'NOT_PUBLISHED' && !hasKey(request)) this.#nextId = id
    // The server moves its clients when it leaves, also those that wait for an answer.
    if (told === undefined || told.command === 'REDIRECT') return { code: 503, text: unknownFate }
    return refusalOf(told) ?? jsonAnswer(placeOf(told) ?? { repeated: true })
  }

  /** The connection is gone. */
  end(): void {
    this.#client?.leave()
  }

  async #logIn(request: IncomingMessage): Promise<HttpAnswer | undefined> {
    const credentials = credentialsOf(request, this.#takesTokens)
    const token = hasKey(request)
      ? tokenOf(credentials, String(request.headers['idempotency-key']))
      : undefined
    const key = JSON.stringify([credentials, token])
    if (this.#client?.isOver === false && key === this.#key) return undefined
    this.#client?.leave()
    this.#key = key
    this.#client = new HttpClient(request, {
      onLines: (lines) => {
        for (const line of lines.toString().trimEnd().split('\n')) this.#told(JSON.parse(line) as Answered)
      },
      onEnd: () => this.#hear?.(undefined),
      unsentBytes: () => 0,
    })
    this.#open(this.#client)
    const login = {
      command: 'LOGIN',
      ...credentials,
      features: ['ack', 'topics', 'places', 'refusals'],
      ...resumeOf(credentials, token),
    }
    const told = await this.#ask(Buffer.from(JSON.stringify(login)))
    if (told === undefined)
      return { code: 503, text: 'the server is leaving: the message was not published\n' }
    this.#nextId = told.expect ?? 1
    return refusalOf(told)
  }

  /** Undefined: no answer will come. */
  #ask(line: Buffer): Promise<Answered | undefined> {
    return new Promise((resolve) => {
      const timer = setTimeout(() => {
        this.#hear?.(undefined)
        // An answer that comes late must not be taken for that of the next question.
        this.#client?.leave()
      }, answerWithinMs)
      this.#hear = (told) => {
        this.#hear = undefined
        clearTimeout(timer)
        resolve(told)
      }
      this.#client!.say(line)
    })
  }

  #told(told: Answered): void {
    if (told.command === 'PING') this.#client?.sayCommand({ command: 'PONG' })
    else this.#hear?.(told)
  }
}

/** Of the message that was asked about; undefined: it was logged too long ago. */
function placeOf({ id, places = [] }: Answered): object | undefined {
  const last = places.at(-1)
  if (last === undefined || last.id + last.count - 1 !== id) return undefined
  return { epoch: last.epoch, index: last.index + last.count - 1, timestamp: last.timestamp + last.count - 1 }
}

const hasKey = ({ headers }: IncomingMessage): boolean => headers['idempotency-key'] !== undefined

/** The same for the same key of the same user, at every server: the network knows what it has had of a session. */
const tokenOf = ({ username, secret }: Credentials, key: string): SessionToken =>
  asSessionToken(
    createHash('sha256')
      // Not a user's token, which may be renewed between two tries. Sessions of two users differ anyway.
      .update(JSON.stringify(['jwp key', { username, secret }, key]))
      .digest('hex')
      .slice(0, 32),
  )

function resumeOf({ username }: Credentials, token: SessionToken | undefined): object {
  if (token === undefined) return {}
  const publisher = publisherOf(sessionIdOf(token, username, nodePlatform), undefined)
  return { resume: { session: token, publisher, lineage: [] }, placedUpTo: 0 }
}
