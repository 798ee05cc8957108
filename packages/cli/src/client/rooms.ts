/** The topics that a person on a terminal has joined: one of them is spoken to, or everybody is. */
import type { Broadcast, Connection, Subscription } from '@jwp/client'
import { whyNoTopic } from '@jwp/protocol'

export class Rooms {
  readonly #connection: Pick<Connection, 'durable' | 'subscribe'>
  readonly #hear: (broadcast: Broadcast) => void
  readonly #isKept: boolean
  /** In the order in which they were spoken to. */
  readonly #joined = new Map<string, Subscription>()

  /** @param isKept they are the device's until they are left, and its next program has them, too */
  constructor(
    connection: Pick<Connection, 'durable' | 'subscribe'>,
    hear: (broadcast: Broadcast) => void,
    isKept: boolean,
  ) {
    this.#connection = connection
    this.#hear = hear
    this.#isKept = isKept
  }

  /** The one that is spoken to; undefined: everybody is. */
  get current(): string | undefined {
    return [...this.#joined.keys()].at(-1)
  }

  /** Those of the device's last program. @returns which ones */
  joinAgain(): readonly string[] {
    const topics = this.#connection.durable.filter((filter) => whyNoTopic(filter) === undefined)
    for (const topic of topics) this.join(topic)
    return topics
  }

  /** @returns what to say of it */
  join(topic: string): string {
    if (topic === '') return 'usage: /join <topic>'
    const whyNot = whyNoTopic(topic)
    if (whyNot !== undefined) return `invalid topic ${topic}: ${whyNot}`
    const joined = this.#joined.get(topic)
    this.#joined.delete(topic)
    this.#joined.set(topic, joined ?? this.#listenTo(topic))
    return `publishing to ${topic}; /leave to stop`
  }

  /** @returns what to say of it */
  leave(topic: string): string {
    const left = topic === '' ? this.current : topic
    const joined = left === undefined ? undefined : this.#joined.get(left)
    if (joined === undefined)
      return left === undefined ? 'broadcasting to all clients' : `you have not joined ${left}`
    this.#joined.delete(left!)
    joined.unsubscribe()
    return `left ${left}; publishing to ${this.current ?? 'all clients'}`
  }

  #listenTo(topic: string): Subscription {
    const subscription = this.#connection.subscribe(topic, { durable: this.#isKept })
    const listen = async (): Promise<void> => {
      for await (const broadcast of subscription) this.#hear(broadcast)
    }
    // Its end is the connection's, which is noticed elsewhere.
    listen().catch(() => undefined)
    return subscription
  }
}
