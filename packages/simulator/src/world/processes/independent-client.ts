/**
 * A second client implementation, based on docs/reference/client-protocol.md, with the features `ack`, `resume` and
 * `servers`. It keeps its messages for resending until they are logged, fails over when its server dies or goes silent,
 * and discards duplicates. It shares no code with `@jwp/client`, so that neither hides the other's bugs.
 */
import {
  isTemporary,
  type ClientCommand,
  type Epoch,
  type LogIndex,
  type PublisherId,
  type ServerCommand,
  type SessionToken,
} from '@jwp/protocol'
import { cutLineage, extendLineage, type Lineage } from '@jwp/protocol'
import type { Observers } from '../observers.js'
import type { WorldParts } from '../world-parts.js'
import type { ClientProcess, ClientProcessOptions } from './client-process.js'
import { DiallingClient } from './dialling-client.js'
import type { LineSocket } from './line-socket.js'

/** How many acknowledged messages are kept for resending, in case a server loses the last of them. */
const keptAfterAck = 1_000
const ackWaitMs = 5_000
const pingEveryMs = 1_000
const silenceLimitMs = 2_500

interface Session {
  readonly token: SessionToken
  readonly publisher: PublisherId
}

export class IndependentClient extends DiallingClient<Observers> {
  /** The texts of the messages that may have to be sent or resent, by sequence number. */
  readonly #own = new Map<number, string>()
  readonly #unacknowledgedSinceMs = new Map<number, number>()
  #acknowledged = 0
  #session: Session | undefined
  #lineage: Lineage = []
  #known: readonly string[] = []

  /** @param copied another client, whose session this one resumes */
  constructor(parts: WorldParts, options: ClientProcessOptions, copied?: ClientProcess) {
    super(parts, options)
    if (copied?.session === undefined || copied.publisher === undefined) return
    this.#session = { token: copied.session, publisher: copied.publisher }
    this.isShared = true
  }

  override get unacknowledged(): number {
    return this.published - this.#acknowledged
  }

  override choose(does: 'subscribe' | 'unsubscribe', filter: string): void {
    if (does === 'subscribe') this.chosen.add(filter)
    else this.chosen.delete(filter)
    // The command may be sent during a login: the server holds it until the login completes.
    if (this.socket === undefined) return
    this.#write({ command: does === 'subscribe' ? 'SUBSCRIBE' : 'UNSUBSCRIBE', filters: [filter] })
    this.socket.flush()
  }

  protected override say(n: number, text: string): void {
    this.#own.set(n, text)
    this.#unacknowledgedSinceMs.set(n, this.parts.queue.nowMs)
    if (this.isLoggedIn) this.#send(n)
    this.socket?.flush()
  }

  /** The nearest known server first, then all others in turn. */
  protected override nextEndpoint(): string {
    const all = [...new Set([...this.#known, ...this.options.servers])]
    return all[this.attempt++ % all.length]!
  }

  protected override opened(socket: LineSocket): void {
    const resume = this.#session && {
      session: this.#session.token,
      publisher: this.#session.publisher,
      // With a copied session, this client does not know the other client's position, so it sends no lineage at first.
      lineage: this.publisher === undefined ? undefined : this.#lineage,
    }
    this.#write({
      command: 'LOGIN',
      username: 'anonymous',
      features: [
        'ack',
        'resume',
        'servers',
        ...(this.options.topics === undefined ? [] : ['topics' as const]),
      ],
      ...(this.options.topics === undefined ? {} : { subscribe: [...this.chosen] }),
      ackLevel: this.options.ackLevel,
      // Identifies this process across reconnects, since a silent server may notice late that the client has moved.
      holder: this.options.name,
      ...(resume === undefined ? {} : { resume }),
    })
    socket.flush()
    this.#watch(socket)
  }

  /** Leaves a server that is silent or does not get the messages of this client into the log. */
  #watch(socket: LineSocket): void {
    this.parts.queue.after(pingEveryMs, () => {
      if (this.socket !== socket) return
      const { nowMs } = this.parts.queue
      let oldest = nowMs
      for (const sinceMs of this.#unacknowledgedSinceMs.values()) oldest = Math.min(oldest, sinceMs)
      if (nowMs - this.heardMs > silenceLimitMs || (this.isLoggedIn && nowMs - oldest > ackWaitMs)) {
        this.dialler.close()
        return this.closed()
      }
      if (this.isLoggedIn) this.#write({ command: 'PING' })
      this.socket?.flush()
      this.#watch(socket)
    })
  }

  protected override closed(): void {
    for (const n of this.#unacknowledgedSinceMs.keys())
      this.#unacknowledgedSinceMs.set(n, this.parts.queue.nowMs)
    this.reconnect()
  }

  protected override heard(message: ServerCommand, endpoint: string): void {
    this.parts.observers.clientHears(this, message)
    switch (message.command) {
      case 'PING':
        return this.#write({ command: 'PONG' })
      case 'LOGIN_SUCCESS':
        return this.#loggedIn(message, endpoint)
      case 'ACTIVITY_BROADCAST':
        return this.#received(message)
      case 'EPOCH':
        this.#lineage = cutLineage(this.#lineage, message.index - 1)
        return this.#sawPosition(message.epoch, message.index)
      case 'AT':
      case 'SUBSCRIBED':
      case 'UNSUBSCRIBED':
        // Without an epoch there is no log yet.
        if (message.epoch !== undefined && message.index > (this.#lineage.at(-1)?.[1] ?? 0))
          this.#sawPosition(message.epoch, message.index)
        return
      case 'ACTIVITY_ACK':
        this.parts.observers.clientAcknowledged(this, message.id)
        return this.#acknowledge(message.id)
      case 'SERVERS':
        this.#known = message.servers.map(({ hostname, port }) => `${hostname}:${port}`)
        return
      case 'REDIRECT':
        this.#known = [`${message.hostname}:${message.port}`, ...this.#known]
        this.attempt = 0
        return
      case 'PROGRESS':
      case 'PONG':
      case 'REPLAYED':
        return
      case 'GAP':
        this.#lineage = message.lineage
        return this.missed(message.from, message.to)
      case 'LOGIN_FAILED':
        // Retry after a temporary error, such as full servers or a shutdown, as after any other disconnect.
        if (isTemporary(message.code)) return
        return this.complain(JSON.stringify(message))
      case 'AUTHENTICATION_FAIL':
        if (this.isShared && message.code === 'session-taken-over') return this.crash()
        return this.complain(JSON.stringify(message))
      case 'PRESENCE':
      case 'ONLINE':
      case 'REGISTER_SUCCESS':
      case 'REGISTER_FAILED':
      case 'LOGOUT_SUCCESS':
      case 'PASSWD_SUCCESS':
      case 'PASSWD_FAILED':
      case 'CONSUMING':
      case 'CONSUME_FAILED':
      case 'JOBS':
      case 'JOBS_MISSED':
      case 'UNCONSUMED':
      case 'ROOM_UPDATED':
      case 'ROOM_FAILED':
      case 'ROOMS_RESET':
      case 'HISTORY_END':
      case 'RETAINED_END':
      case 'RETAINED_REMOVED':
      case 'RETAINED_STALE':
      case 'HISTORY_FAILED':
      case 'RENEW_SUCCESS':
      case 'RENEW_FAILED':
      case 'INVALID_MESSAGE':
      // This client has not requested the feature that enables NOT_PUBLISHED.
      case 'NOT_PUBLISHED':
        return this.complain(JSON.stringify(message))
    }
  }

  #loggedIn(message: Extract<ServerCommand, { command: 'LOGIN_SUCCESS' }>, endpoint: string): void {
    const { session, publisher, expect, at, lineage, servers } = message
    if (
      session === undefined ||
      publisher === undefined ||
      expect === undefined ||
      at === undefined ||
      lineage === undefined
    ) {
      return this.complain(`LOGIN_SUCCESS lacks what was asked for: ${JSON.stringify(message)}`)
    }
    if (this.publisher !== undefined && this.publisher !== publisher)
      this.complain('the session was not resumed')
    this.#session = { token: session, publisher }
    this.session = session
    this.publisher = publisher
    this.#lineage = lineage
    this.position = at
    this.endpoint = endpoint
    this.attempt = 0
    if (servers !== undefined) this.#known = servers.map(({ hostname, port }) => `${hostname}:${port}`)
    this.#acknowledge(expect - 1)
    this.parts.observers.clientLoggedIn(this)
    if (expect > this.published + 1) this.complain(`expect ${expect} is beyond our own ${this.published}`)
    for (let n = expect; n <= this.published; n++) this.#send(n)
    this.socket?.flush()
  }

  #received(message: Extract<ServerCommand, { command: 'ACTIVITY_BROADCAST' }>): void {
    const { publisher, n, epoch, index, timestamp, activity, retained } = message
    // Ignore retained messages, which this client has not asked for and which do not advance its position.
    if (retained === true) return
    if (
      publisher === undefined ||
      n === undefined ||
      epoch === undefined ||
      index === undefined ||
      timestamp === undefined
    ) {
      this.complain(`a broadcast without its place: ${JSON.stringify(message)}`)
      return
    }
    if (this.#lineage.at(-1)?.[0] !== epoch) {
      this.complain(`a broadcast of epoch ${epoch} before its EPOCH`)
    }
    this.#sawPosition(epoch, index)
    if (n <= this.highestSeen(publisher)) return
    const text = typeof activity['text'] === 'string' ? activity['text'] : ''
    this.delivered({ publisher, n, epoch, index, timestamp, text })
  }

  #sawPosition(epoch: Epoch, index: LogIndex): void {
    this.#lineage = extendLineage(this.#lineage, epoch, index)
    this.position = index
  }

  /** Everything up to `id` has reached the requested level. */
  #acknowledge(id: number): void {
    for (let n = this.#acknowledged + 1; n <= id; n++) {
      this.#unacknowledgedSinceMs.delete(n)
      this.#own.delete(n - keptAfterAck)
    }
    this.#acknowledged = Math.max(this.#acknowledged, id)
  }

  #send(n: number): void {
    const text = this.#own.get(n)
    if (text === undefined) this.complain(`message ${n} is asked for again but long gone`)
    else
      this.#write({ command: 'ACTIVITY_MESSAGE', id: n, ...topicField(this.topicOf(n)), activity: { text } })
  }

  #write(command: ClientCommand): void {
    this.socket?.writeLine(JSON.stringify(command))
    this.parts.observers.clientSays(this, command)
  }
}

const topicField = (topic: string | undefined): { readonly topic?: string } =>
  topic === undefined ? {} : { topic }
