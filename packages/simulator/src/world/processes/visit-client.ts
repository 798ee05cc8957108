/**
 * One visit of a named user: a new client process without a session, which gets the user's backlog after its login. A
 * `plain` one uses no protocol extensions. A `careful` one requests log positions and presence, and confirms
 * deliveries.
 */
import {
  isTemporary,
  type ClientCommand,
  type Epoch,
  type LogIndex,
  type PublisherId,
  type ServerCommand,
} from '@jwp/protocol'
import type { Observers } from '../observers.js'
import type { WorldParts } from '../world-parts.js'
import type { Account } from './account.js'
import type { ClientProcessOptions } from './client-process.js'
import { DiallingClient } from './dialling-client.js'
import type { LineSocket } from './line-socket.js'

/** Broadcasts between two confirmations. */
const confirmEvery = 4
const pingEveryMs = 1_000
const silenceLimitMs = 2_500

type CommandOf<Name extends ServerCommand['command']> = Extract<ServerCommand, { command: Name }>

export interface ReceivedMessage {
  readonly key: string
  readonly index: LogIndex
}

export class VisitClient extends DiallingClient<Observers> {
  readonly account: Account
  readonly isCareful: boolean
  /** For a confirming client: the messages received over all its connections, with their indexes at delivery. */
  readonly had: ReceivedMessage[] = []
  /** For a plain client: the texts of all received messages. */
  readonly read: string[] = []
  /** For a confirming client: its confirmations over all its connections. */
  readonly confirmed: { readonly index: LogIndex; readonly atMs: number }[] = []
  /**
   * For a confirming client: the online users, as reported since its last login. Undefined if the list was too long.
   */
  online: Set<string> | undefined
  /** The client has logged out, without waiting for messages in flight. */
  hasLoggedOut = false
  /** When the client last lost a logged-in connection. */
  lostAtMs: number | undefined
  /** The epoch of the entry at `position`, without which the index is ambiguous. */
  #epoch: Epoch | undefined
  #unconfirmed = 0
  /** The highest sequence number received from each publisher since the last login. */
  #highest = new Map<PublisherId, number>()
  #wasTruncated = false
  #presenceAt: LogIndex = 0

  constructor(parts: WorldParts, options: ClientProcessOptions, account: Account, isCareful: boolean) {
    super(parts, options)
    this.account = account
    this.isCareful = isCareful
  }

  override whyWaiting(visible: LogIndex): string | undefined {
    if (!this.isLoggedIn) return 'is not logged in'
    return this.isCareful && this.position < visible ? `has got ${this.position} of ${visible}` : undefined
  }

  /** Ends a durable subscription of the device. */
  unsubscribe(filter: string): void {
    if (this.isLoggedIn) this.#send({ command: 'UNSUBSCRIBE', filters: [filter] })
  }

  /** Logs out gracefully if logged in, and ends the process. */
  logOut(): void {
    if (!this.isLoggedIn) return this.crash()
    if (this.isCareful && this.#unconfirmed > 0) this.#confirm()
    this.hasLoggedOut = true
    this.#send({ command: 'LOGOUT' })
    this.dialler.close()
    this.crash()
  }

  protected override say(): void {
    // Users only listen: other clients publish enough.
  }

  protected override reconnect(): void {
    if (this.isLoggedIn) this.lostAtMs = this.parts.queue.nowMs
    super.reconnect()
  }

  protected override closed(): void {
    if (this.account.state === 'wanted') this.account.state = 'asked'
    this.reconnect()
  }

  protected override opened(socket: LineSocket): void {
    if (this.account.state === 'owned') this.#logIn()
    else this.#send({ command: 'REGISTER', ...this.#credentials() })
    if (this.isCareful) this.#watch(socket)
  }

  /** Leaves a server that has fallen silent. A plain program cannot send PING. */
  #watch(socket: LineSocket): void {
    this.parts.queue.after(pingEveryMs, () => {
      if (this.socket !== socket) return
      if (this.isLoggedIn && this.parts.queue.nowMs - this.heardMs > silenceLimitMs) {
        this.dialler.close()
        return this.reconnect()
      }
      if (this.isLoggedIn) this.#send({ command: 'PING' })
      this.#watch(socket)
    })
  }

  #logIn(): void {
    const { name: holder, device } = this.options
    const features = ['resume', 'presence', ...(device === undefined ? [] : ['topics'])]
    const careful = this.isCareful ? { features, holder, device } : {}
    this.#send({ command: 'LOGIN', ...this.#credentials(), ...careful })
  }

  #credentials(): { username: string; secret: string } {
    const { username, secret } = this.account
    return { username, secret }
  }

  protected override heard(message: ServerCommand, endpoint: string): void {
    this.parts.observers.clientHears(this, message)
    switch (message.command) {
      case 'PING':
        return this.#send({ command: 'PONG' })
      case 'REGISTER_SUCCESS':
        this.account.state = 'owned'
        return this.#logIn()
      case 'LOGIN_SUCCESS':
        return this.#loggedIn(message, endpoint)
      case 'ACTIVITY_BROADCAST':
        if (this.isCareful) return this.#received(message)
        this.read.push(String(message.activity['text']))
        return
      case 'SUBSCRIBED':
      case 'UNSUBSCRIBED':
        if (message.why !== undefined) this.complain(JSON.stringify(message))
        if (message.index <= this.position) return
        this.position = message.index
        this.#epoch = message.epoch
        return
      case 'AT':
        this.position = message.index
        this.#epoch = message.epoch
        return
      case 'EPOCH':
        if (message.index <= this.position) this.#wasTruncated = true
        this.#presenceAt = Math.min(this.#presenceAt, message.index)
        this.position = message.index
        this.#epoch = message.epoch
        return
      case 'GAP':
        if (message.from <= this.position) {
          this.#wasTruncated = true
          this.#presenceAt = Math.min(this.#presenceAt, message.from)
        }
        this.position = message.to
        this.#epoch = message.lineage.at(-1)?.[0]
        return
      case 'ONLINE':
        // ONLINE has the current list even if this client lags in the log, and no older presence change follows it.
        this.online = message.onlineMore === true ? undefined : new Set(message.online)
        return
      case 'PRESENCE':
        return this.#updatePresence(message)
      case 'PONG':
        return
      case 'REDIRECT':
        return this.follow(message)
      case 'REGISTER_FAILED':
      case 'LOGIN_FAILED':
        return this.#denied(message)
      case 'INVALID_MESSAGE':
        if (message.code === 'messages-missed') return
        return this.complain(JSON.stringify(message))
      default:
        return this.complain(JSON.stringify(message))
    }
  }

  #loggedIn(
    { at, lineage, online, onlineMore, durable = [] }: CommandOf<'LOGIN_SUCCESS'>,
    endpoint: string,
  ): void {
    if (this.isCareful && (at === undefined || online === undefined))
      return this.complain('LOGIN_SUCCESS lacks what was asked for')
    this.position = at ?? 0
    this.#epoch = lineage?.at(-1)?.[0]
    this.online = onlineMore === true ? undefined : new Set(online)
    this.#highest = new Map()
    this.#wasTruncated = false
    this.#presenceAt = 0
    this.#unconfirmed = 0
    this.endpoint = endpoint
    this.parts.observers.clientLoggedIn(this)
    const { durable: wanted } = this.options
    if (wanted === undefined) return
    const begun = [...wanted].filter((filter) => !durable.includes(filter))
    const ended = durable.filter((filter) => !wanted.has(filter))
    if (begun.length > 0) this.#send({ command: 'SUBSCRIBE', filters: begun, durable: true })
    if (ended.length > 0) this.#send({ command: 'UNSUBSCRIBE', filters: ended })
  }

  #received({ publisher, n, index, epoch }: CommandOf<'ACTIVITY_BROADCAST'>): void {
    if (publisher === undefined || n === undefined || index === undefined || epoch === undefined)
      return this.complain('a broadcast without its place')
    if (index <= this.position) this.complain(`${publisher}:${n} at ${index} after ${this.position}`)
    this.position = index
    this.#epoch = epoch
    if (n > (this.#highest.get(publisher) ?? 0)) this.had.push({ key: `${publisher}:${n}`, index })
    else if (!this.#wasTruncated) this.parts.observers.clientGotAgain(this, `${publisher}:${n}`)
    this.#highest.set(publisher, Math.max(n, this.#highest.get(publisher) ?? 0))
    if (++this.#unconfirmed >= confirmEvery) this.#confirm()
  }

  #updatePresence({ username, online, index }: CommandOf<'PRESENCE'>): void {
    // Presence updates must arrive in log order. Those beyond the client's position are exempt, since after a
    // truncation they may be corrected by updates with lower indexes.
    if (index !== undefined && index < this.#presenceAt && index <= this.position)
      this.complain(`PRESENCE of ${index} after ${this.#presenceAt}`)
    this.#presenceAt = index ?? 0
    if (online) this.online?.add(username)
    else this.online?.delete(username)
  }

  #confirm(): void {
    this.#unconfirmed = 0
    this.confirmed.push({ index: this.position, atMs: this.parts.queue.nowMs })
    this.#send({ command: 'DELIVERED', index: this.position, epoch: this.#epoch })
  }

  /** Handles a refusal. The server then closes the connection, and the client reconnects. */
  #denied({ command, info, code }: CommandOf<'LOGIN_FAILED' | 'REGISTER_FAILED'>): void {
    if (command === 'REGISTER_FAILED' ? code === 'outcome-unknown' : isTemporary(code)) return
    // No other client wants this name: if it is taken, an earlier attempt of this one has succeeded.
    if (command === 'REGISTER_FAILED') this.account.state = 'owned'
    // The registration was lost in a crash, or has not reached this server yet.
    else if (code === 'not-registered') this.account.state = 'wanted'
    // A name registered in two trees has two salts, so a login during the merge may be checked against the wrong one. A
    // checker notices if the user never gets in.
    else if (code !== 'bad-credentials') this.complain(info)
  }

  #send(command: object): void {
    this.parts.observers.clientSays(this, command as ClientCommand)
    this.dialler.send(command)
  }
}
