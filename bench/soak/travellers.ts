/** A mostly offline device with a durable subscription. It must receive every message once and in order. */
import type { Connection } from '@jwp/client'
import { pause, until } from '../processes.js'
import { text, type Account, type Crowd } from './crowd.js'

const letterEveryMs = 1_000

export class Traveller {
  readonly #crowd: Crowd
  readonly #account: Account
  readonly #topic: string
  /** Number of acknowledged messages; `#read` is the highest number received. */
  #written = 0
  #read = 0

  private constructor(crowd: Crowd, account: Account) {
    this.#crowd = crowd
    this.#account = account
    this.#topic = `mail/${account.username}`
  }

  static async travel(crowd: Crowd): Promise<void> {
    const traveller = new Traveller(crowd, await crowd.register('traveller'))
    await traveller.#subscribe()
    const writing = traveller.#write()
    while (!crowd.isOver) {
      await pause(crowd.random.between(2_000, 60_000))
      await traveller.#fetch()
    }
    await writing
    await traveller.#fetch()
  }

  async #write(): Promise<void> {
    const crowd = this.#crowd
    const connection = await crowd.connect({ broadcasts: false })
    for (; !crowd.isOver; await pause(letterEveryMs)) {
      await connection.send({ letter: this.#written + 1, text }, { topic: this.#topic })
      this.#written++
    }
    await connection.close()
  }

  #connect(): Promise<Connection> {
    return this.#crowd.connect({ ...this.#account, device: 'phone', broadcasts: false })
  }

  async #subscribe(): Promise<void> {
    const connection = await this.#connect()
    await connection.subscribe(this.#topic, { durable: true }).ready
    await connection.close()
  }

  /** Connects, reads up to the last message acknowledged so far, and disconnects. */
  async #fetch(): Promise<void> {
    const { tally } = this.#crowd
    const enough = this.#written
    if (this.#read >= enough) return
    const connection = await this.#connect()
    connection.on('gap', ({ missed }) => {
      tally.add('activities that a traveller was told to have missed', missed)
    })
    const read = async (): Promise<void> => {
      for await (const { activity } of connection.subscribe(this.#topic, { durable: true })) {
        this.#take(Number(activity['letter']))
        if (this.#read >= enough) break
      }
    }
    try {
      await Promise.all([read(), until(() => this.#read >= enough, 'all letters have come', 60_000)])
    } catch {
      tally.add('LOST LETTERS', enough - this.#read)
      this.#read = enough
    }
    await connection.close()
    tally.add('journeys')
  }

  #take(letter: number): void {
    const { tally } = this.#crowd
    tally.add('letters read')
    if (letter <= this.#read) tally.add('letters that came twice')
    if (letter > this.#read + 1) tally.add('LOST LETTERS', letter - this.#read - 1)
    this.#read = Math.max(this.#read, letter)
  }
}
