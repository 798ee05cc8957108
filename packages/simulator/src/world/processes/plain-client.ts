/**
 * A client of the public ActivityStreamer protocol, without features, sequence numbers or resumption. It may register a
 * name, and several may compete for the same one.
 */
import { isTemporary, type ServerCommand } from '@jwp/protocol'
import type { AccountHolder } from './account-holder.js'
import type { ClientProcess, ClientWatch } from './client-process.js'
import { DiallingClient } from './dialling-client.js'

/** The additional events that a plain client reports to observers. */
export interface PlainClientWatch extends ClientWatch {
  clientLoggedIn(client: ClientProcess): void
  plainDelivered(client: PlainClient, text: string): void
  accountOwned(client: AccountHolder): void
  accountLost(client: AccountHolder, info: string): void
}

export class PlainClient extends DiallingClient<PlainClientWatch> {
  /** The number of the current connection. A plain client's guarantees hold only within one. */
  life = 0
  account: 'none' | 'wanted' | 'assumed' | 'owned' | 'lost' = 'none'
  protected override readonly retryMs = 200
  /** A connection ended before REGISTER was answered. */
  #triedToRegister = false

  override whyWaiting(): string | undefined {
    return this.isLoggedIn || this.account === 'lost' ? undefined : 'is not logged in'
  }

  get secret(): string {
    return `secret of ${this.options.name}`
  }

  /**
   * The sender name in the client's messages. It includes the connection, since order is guaranteed only within one.
   */
  get voice(): string {
    return `${this.options.name}/${this.life}`
  }

  protected override get mayPublish(): boolean {
    return this.isLoggedIn
  }

  protected override begin(): void {
    if (this.options.username !== undefined) this.account = 'wanted'
    super.begin()
  }

  protected override say(n: number): void {
    this.dialler.send({ command: 'ACTIVITY_MESSAGE', activity: { text: `${this.voice} says ${n}` } })
  }

  protected override reconnect(): void {
    this.endpoint = undefined
    if (this.account !== 'lost') super.reconnect()
  }

  protected override opened(): void {
    this.life++
    if (this.account === 'wanted') this.dialler.send({ command: 'REGISTER', ...this.#credentials() })
    else this.#logIn()
  }

  protected override closed(): void {
    if (this.account === 'wanted') this.#triedToRegister = true
    this.reconnect()
  }

  #logIn(): void {
    if (this.account === 'none') this.dialler.send({ command: 'LOGIN', username: 'anonymous' })
    else this.dialler.send({ command: 'LOGIN', ...this.#credentials() })
  }

  #credentials(): { username: string; secret: string } {
    return { username: this.options.username!, secret: this.secret }
  }

  protected override heard(message: ServerCommand, endpoint: string): void {
    switch (message.command) {
      case 'ACTIVITY_BROADCAST': {
        const { text } = message.activity
        this.parts.observers.plainDelivered(this, typeof text === 'string' ? text : '')
        return
      }
      case 'LOGIN_SUCCESS':
        this.endpoint = endpoint
        this.parts.observers.clientLoggedIn(this)
        return
      case 'REGISTER_SUCCESS':
        this.account = 'owned'
        this.#triedToRegister = false
        this.parts.observers.accountOwned(this)
        return this.#logIn()
      case 'REDIRECT':
        return this.follow(message)
      case 'REGISTER_FAILED':
      case 'LOGIN_FAILED':
        return this.#denied(message)
      case 'INVALID_MESSAGE':
        // The client has fallen behind the retention. The server closes the connection, and the client reconnects.
        if (message.code === 'messages-missed') return
        return this.complain(JSON.stringify(message))
      default:
        return this.complain(JSON.stringify(message))
    }
  }

  /** Updates the account's state after a refusal. The server then closes the connection, and the client reconnects. */
  #denied({
    command,
    info,
    code,
  }: Extract<ServerCommand, { command: 'LOGIN_FAILED' | 'REGISTER_FAILED' }>): void {
    if (command === 'REGISTER_FAILED' ? code === 'outcome-unknown' : isTemporary(code)) return
    if (this.account === 'owned') this.parts.observers.accountLost(this, info)
    // If an earlier attempt got no answer, this client itself may have taken the name: a login will tell.
    const isPerhapsOurs = this.account === 'wanted' && this.#triedToRegister
    this.account = isPerhapsOurs ? 'assumed' : 'lost'
  }
}
