/**
 * A user whose account is changed while it talks: operators ban it, send it away, delete it or give it another secret, and
 * it changes its secret itself. It uses `@jwp/client`, and does what people do: who is put out comes back after a while
 * with each secret that it was ever told, and registers the name again when that is free.
 */
import {
  ClientCore,
  defaultClientLimits,
  type ClientEffect,
  type ClientInput,
  type ClientStopError,
} from '@jwp/client/core'
import { MachineDriver, type ServerCommand } from '@jwp/protocol'
import type { ConnectionEnd } from '../network/connection.js'
import type { WorldParts } from '../world-parts.js'
import type { Account } from './account.js'
import { LineSocket } from './line-socket.js'
import { Registration } from './registration.js'

/** Nobody listens there. */
const topic = 'members/talk'
const publishEveryMs = 300
const lookAtBanEveryMs = 1_000

/** Of the requests that operators make in worlds, those about accounts. */
export const accountRequest = 1

export interface MemberClientOptions {
  readonly name: string
  /** `host:port` of servers to begin with. */
  readonly servers: readonly string[]
  /** At some server. */
  readonly isBanned: () => boolean
}

export class MemberClient {
  readonly options: MemberClientOptions
  /** The server that it is logged in at. */
  endpoint: string | undefined
  /** It has said LOGIN with this secret, and waits for the answer. */
  trying: { readonly secret: string; readonly sinceMs: number; readonly endpoint: string } | undefined
  /** How it was put out, each time. */
  readonly putOut: string[] = []
  /** Programs that it has run, each of which may have had a session. */
  runs = 0
  readonly #parts: WorldParts
  #dialled = ''
  /** The newest is last, and is tried first. */
  readonly #secrets: string[] = []
  #secretCount = 0
  #secret = ''
  /** It wants this one instead. */
  #wanted: string | undefined
  #driver: MachineDriver<ClientInput, ClientEffect> | undefined
  #socket: LineSocket | undefined
  #cancelDialling: (() => void) | undefined
  #isPublishing = true
  #hasGivenUp = false
  #ticket = 0

  constructor(parts: WorldParts, options: MemberClientOptions) {
    this.options = options
    this.#parts = parts
    this.#register()
    this.#publishLater()
  }

  get username(): string {
    return this.options.name
  }

  stopPublishing(): void {
    this.#isPublishing = false
  }

  /** @param account as the log tells, if there is one */
  whyWaiting(account: { readonly ban: object | undefined } | undefined): string | undefined {
    if (this.endpoint !== undefined) return undefined
    if (account?.ban === undefined) return 'is not logged in'
    return this.#hasGivenUp ? undefined : 'has not heard that it is banned'
  }

  /** An operator tells it this one. */
  learns(secret: string): void {
    this.#secrets.push(secret)
  }

  changeSecret(): void {
    if (this.endpoint === undefined || this.#wanted !== undefined) return
    this.#wanted = this.#newSecret()
    this.#driver?.handle({ type: 'change-secret', secret: this.#secret, newSecret: this.#wanted })
  }

  #newSecret(): string {
    const secret = `secret ${++this.#secretCount} of ${this.username}`
    this.#secrets.push(secret)
    return secret
  }

  /** If an earlier try was answered by nobody, the name may be there with any of the secrets. */
  #register(): void {
    const { username, options } = this
    const account: Account = { username, secret: this.#newSecret(), state: 'wanted', processes: [] }
    const servers = (): readonly string[] => options.servers
    new Registration(this.#parts, username, account, servers, () => this.#run(account.secret))
  }

  #run(secret: string): void {
    this.runs++
    this.#secret = secret
    const { queue, random } = this.#parts
    const core = new ClientCore({
      seeds: this.options.servers.map((text) => {
        const colon = text.lastIndexOf(':')
        return { hostname: text.slice(0, colon), port: Number(text.slice(colon + 1)) }
      }),
      ...{ username: this.username, secret, ackLevel: 'logged', presence: false, broadcasts: false },
      ...{ device: undefined, window: undefined },
      holder: `${this.username} ${this.runs}`,
      seed: random.below(2 ** 32),
      limits: defaultClientLimits,
    })
    const driver = new MachineDriver<ClientInput, ClientEffect>(core, {
      clock: { nowMs: () => Math.floor(queue.nowMs), at: (atMs, call) => queue.cancellableAt(atMs, call) },
      alarms: 'anew',
      execute: (effects) => {
        for (const effect of effects) this.#execute(effect)
        this.#socket?.flush()
      },
      due: () => {
        driver.handle({ type: 'tick' })
      },
    })
    this.#driver = driver
    driver.handle({ type: 'start' })
  }

  #execute(effect: ClientEffect): void {
    switch (effect.type) {
      case 'dial':
        return this.#dial(`${effect.endpoint.hostname}:${effect.endpoint.port}`)
      case 'send':
        if (effect.command.command === 'LOGIN') this.#tries(effect.command.secret ?? '')
        return this.#socket?.writeLine(JSON.stringify(effect.command))
      case 'disconnect':
        this.#cancelDialling?.()
        this.#socket?.close()
        this.#socket = undefined
        this.endpoint = this.trying = undefined
        return
      case 'pause':
        return this.#socket?.pause()
      case 'resume':
        return this.#socket?.resume()
      case 'secret-answered':
        if (effect.failure === undefined) this.#secret = this.#wanted!
        this.#wanted = undefined
        return
      case 'stop':
        return this.#stopped(effect.error)
      default:
        return
    }
  }

  #tries(secret: string): void {
    this.trying = { secret, endpoint: this.#dialled, sinceMs: this.#parts.queue.nowMs }
  }

  #stopped(error: ClientStopError | undefined): void {
    const { queue, random } = this.#parts
    const info = error?.info ?? ''
    this.putOut.push(info)
    this.#driver?.stop()
    this.#driver = undefined
    this.#wanted = undefined
    this.#hasGivenUp = !this.#isPublishing && info.endsWith(' is banned')
    if (this.#hasGivenUp) return this.#awaitEndOfBan()
    queue.after(random.between(200, 900), () => {
      if (/ is not registered$| was deleted$/.test(info)) return this.#register()
      // The one that was just tried is the last to be tried again.
      const next = this.#secrets.pop()!
      this.#secrets.unshift(next)
      this.#run(this.#secrets.at(-1)!)
    })
  }

  /** What ends the ban may still have been on its way when the harm was over. */
  #awaitEndOfBan(): void {
    this.#parts.queue.after(lookAtBanEveryMs, () => {
      if (this.options.isBanned()) return this.#awaitEndOfBan()
      this.#hasGivenUp = false
      this.#run(this.#secret)
    })
  }

  #publishLater(): void {
    const { queue, random } = this.#parts
    queue.after(random.between(0.5, 1.5) * publishEveryMs, () => {
      if (!this.#isPublishing) return
      if (this.endpoint !== undefined) {
        const ticket = ++this.#ticket
        const activity = { text: `${this.username} says ${ticket}` }
        this.#driver?.handle({ type: 'publish', ticket, activity, topic })
      }
      this.#publishLater()
    })
  }

  #dial(endpoint: string): void {
    this.#dialled = endpoint
    this.#cancelDialling = this.#parts.network.dial(this.username, endpoint, 'client', {
      opened: (connection): ConnectionEnd => {
        const socket: LineSocket = new LineSocket(connection, 'dialler', this.#parts.platform, {
          line: (text) => {
            if (this.#socket === socket) this.#read(JSON.parse(text) as ServerCommand, endpoint)
          },
          closed: () => {
            if (this.#socket !== socket) return
            this.#socket = undefined
            this.endpoint = this.trying = undefined
            this.#driver?.handle({ type: 'disconnected' })
          },
        })
        this.#socket = socket
        this.#driver?.handle({ type: 'connected' })
        return socket
      },
      failed: (_why, info) => this.#driver?.handle({ type: 'connect-failed', info }),
    })
  }

  #read(command: ServerCommand, endpoint: string): void {
    if (command.command === 'LOGIN_SUCCESS') {
      this.endpoint = endpoint
      this.trying = undefined
    }
    this.#driver?.handle({ type: 'command', value: command })
  }
}
