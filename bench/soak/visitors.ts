/**
 * Short-lived clients that publish a few messages and leave after seconds. They are new, returning or anonymous users.
 */
import type { Connection, ConnectOptions } from '@jwp/client'
import { pause } from '../processes.js'
import type { Account, Crowd } from './crowd.js'

const messagesPerVisit = 5
/** Fraction of visitors that receive broadcasts. More would burden the load generator more than the servers. */
const readingShare = 0.15
const devicesPerUser = 4

export class Visitors {
  readonly #crowd: Crowd
  readonly #accounts: Account[] = []
  /** Whether visitors may register new users. If false, they reuse existing accounts. */
  takesNewNames = true

  constructor(crowd: Crowd) {
    this.#crowd = crowd
  }

  async come(perSecond: number): Promise<void> {
    const crowd = this.#crowd
    for (; !crowd.isOver; await pause((1_000 / perSecond) * crowd.random.between(0.5, 1.5))) {
      const hasBadCredentials = crowd.random.chance(0.1)
      crowd.track('a visit', hasBadCredentials ? this.#guess() : this.#visit())
    }
  }

  async #visit(): Promise<void> {
    const { random, tally } = this.#crowd
    const who = random.chance(0.25) ? {} : await this.#pickUser()
    const connection = await this.#crowd.connect({ ...who, broadcasts: random.chance(readingShare) })
    await this.#publish(connection)
    await pause(random.between(2_000, 20_000))
    tally.add('visits')
    if (random.chance(0.5)) return connection.close()
    const saved = who.username === undefined ? connection.save() : undefined
    // Disconnect abruptly, like a crashing program.
    await connection.close({ now: true })
    if (saved === undefined || random.chance(0.5)) return
    await pause(random.between(1_000, 20_000))
    const again = await this.#crowd.connect({ resume: saved, broadcasts: false })
    await this.#publish(again)
    tally.add('sessions resumed')
    await again.close()
  }

  async #pickUser(): Promise<ConnectOptions> {
    const { random } = this.#crowd
    let account: Account
    if (this.#accounts.length === 0 || (this.takesNewNames && random.chance(0.5))) {
      account = await this.#crowd.register('visitor')
      this.#accounts.push(account)
    } else account = random.pick(this.#accounts)
    return random.chance(0.3) ? { ...account, device: `device${random.below(devicesPerUser)}` } : account
  }

  async #publish(connection: Connection): Promise<void> {
    const { ledger } = this.#crowd
    const stream = ledger.open('visitor')
    try {
      for (let k = 0; k < messagesPerVisit; k++) await this.#crowd.publish(connection, stream)
    } finally {
      ledger.ended(stream, performance.now())
    }
  }

  /** Tries to log in with an unknown username or a wrong password. */
  async #guess(): Promise<void> {
    const { random, tally } = this.#crowd
    const username = random.chance(0.5)
      ? `nobody${random.below(1e9)}`
      : (this.#accounts[0]?.username ?? 'nobody')
    try {
      await (await this.#crowd.connect({ username, secret: 'a guess' })).close()
      tally.add('LOGGED IN WITH A GUESS')
    } catch {
      tally.add('guesses refused')
    }
  }
}
