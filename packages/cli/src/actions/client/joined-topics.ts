/**
 * The topics joined in the interactive client. Typed lines go to the current topic, or are broadcast if there is none.
 */
import { NotAllowed, Refused, type Broadcast, type Connection, type Subscription } from '@jwp/client'
import { whyNoTopic } from '@jwp/protocol'

export class JoinedTopics {
  readonly #connection: Pick<Connection, 'durable' | 'subscribe'>
  readonly #onMessage: (broadcast: Broadcast) => void
  readonly #onDenied: (text: string) => void
  readonly #isDurable: boolean
  /** Subscriptions by topic, with the most recently joined last. */
  readonly #joined = new Map<string, Subscription>()

  /** @param isDurable whether subscriptions are durable, and so persist for the device's next run */
  constructor(
    connection: Pick<Connection, 'durable' | 'subscribe'>,
    onMessage: (broadcast: Broadcast) => void,
    onDenied: (text: string) => void,
    isDurable: boolean,
  ) {
    this.#connection = connection
    this.#onMessage = onMessage
    this.#onDenied = onDenied
    this.#isDurable = isDurable
  }

  /** The topic that typed lines go to, or undefined to broadcast. */
  get current(): string | undefined {
    return [...this.#joined.keys()].at(-1)
  }

  /** Rejoins the topics of the device's previous run, and returns them. */
  joinAgain(): readonly string[] {
    const topics = this.#connection.durable.filter((filter) => whyNoTopic(filter) === undefined)
    for (const topic of topics) this.join(topic)
    return topics
  }

  /** @returns a status line for the user */
  join(topic: string): string {
    if (topic === '') return 'usage: /join <topic>'
    const whyNot = whyNoTopic(topic)
    if (whyNot !== undefined) return `invalid topic ${topic}: ${whyNot}`
    const joined = this.#joined.get(topic)
    this.#joined.delete(topic)
    this.#joined.set(topic, joined ?? this.#listenTo(topic))
    return `publishing to ${topic}; /leave to stop`
  }

  /** @returns a status line for the user */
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
    const subscription = this.#connection.subscribe(topic, { durable: this.#isDurable })
    const listen = async (): Promise<void> => {
      for await (const broadcast of subscription) this.#onMessage(broadcast)
    }
    listen().catch((error: unknown) => {
      // A closed connection is handled elsewhere.
      if (error instanceof NotAllowed || error instanceof Refused)
        this.#onDenied(`not receiving ${topic}: ${error.message}`)
    })
    return subscription
  }
}
