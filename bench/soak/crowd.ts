/** Shared helpers with which the soak test's clients register, connect, publish and stop. */
import { connect, register, type Connection, type ConnectOptions } from '@jwp/client'
import type { Random } from '@jwp/protocol'
import type { Ledger } from './ledger.js'
import type { Tally } from './tally.js'

/** Padding for each message. */
export const text = 'x'.repeat(80)

const timeoutMs = 300_000

export interface Account {
  readonly username: string
  readonly secret: string
}

export interface CrowdNeeds {
  readonly ports: readonly number[]
  readonly ledger: Ledger
  readonly tally: Tally
  readonly random: Random
}

export class Crowd {
  readonly ledger: Ledger
  readonly tally: Tally
  readonly random: Random
  readonly #ports: readonly number[]
  readonly #busy = new Set<Promise<void>>()
  #names = 0
  /** Set at the end of the run, after which clients start no new work. */
  isOver = false

  constructor({ ports, ledger, tally, random }: CrowdNeeds) {
    this.#ports = ports
    this.ledger = ledger
    this.tally = tally
    this.random = random
  }

  /** The servers' addresses, rotated at random to spread the clients. */
  get servers(): string[] {
    const first = this.random.below(this.#ports.length)
    return this.#ports.map((_, k) => `127.0.0.1:${this.#ports[(first + k) % this.#ports.length]!}`)
  }

  async register(role: string): Promise<Account> {
    const account = { username: `${role}${++this.#names}`, secret: 'a secret of the soak' }
    while (!(await this.#isRegistered(account))) this.tally.add('registrations tried again')
    this.tally.add('names registered')
    return account
  }

  /** Connects with a long timeout, because the servers may be busy. */
  connect(options: ConnectOptions = {}): Promise<Connection> {
    return connect({ servers: this.servers, withinMs: timeoutMs, ...options })
  }

  /**
   * Each name is used once, so "already registered" means that an earlier attempt succeeded but its response was lost.
   */
  async #isRegistered(account: Account): Promise<boolean> {
    try {
      await register({ servers: this.servers, ...account, withinMs: 30_000 })
      return true
    } catch (error) {
      return (error as Error).message.includes('is already registered')
    }
  }

  /** Publishes a stream's next message, and resolves when it is acknowledged. */
  async publish(connection: Connection, stream: string, topic?: string): Promise<void> {
    const numbered = this.ledger.next(stream)
    await connection.send({ ...numbered, text }, topic === undefined ? {} : { topic })
    this.ledger.acknowledged(numbered)
  }

  /** Tracks a background task, so that `end` waits for it and its failure is counted. */
  track(what: string, doing: Promise<void>): void {
    const busy = doing
      .catch((error: unknown) => {
        this.tally.failed(what, error)
      })
      .finally(() => this.#busy.delete(busy))
    this.#busy.add(busy)
  }

  async end(): Promise<void> {
    this.isOver = true
    while (this.#busy.size > 0) await Promise.all(this.#busy)
  }
}
