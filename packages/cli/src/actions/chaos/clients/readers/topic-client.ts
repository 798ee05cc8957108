/** A client that publishes steadily to all topics, and records the messages that it receives. */
import { connect, type Connection, type Subscription } from '@jwp/client'
import type { Endpoint } from '@jwp/protocol'
import { followChanges } from '../../../../shared/workload/client-connection.js'
import { SteadyPublisher } from '../../../../shared/workload/steady-publisher.js'
import { readInto } from './read-into.js'
import type { TopicReader, TopicReceipt } from './topic-guarantee.js'
import { topicOf } from './topics.js'

export class TopicClient {
  readonly publisher: SteadyPublisher
  readonly eventLog: string[] = []
  readonly #filters: readonly string[]
  readonly #connection: Connection
  readonly #received: TopicReceipt[] = []
  #missed = 0

  /** Connects, and resolves once the subscription is active. */
  static async join(
    name: string,
    server: Endpoint,
    perSecond: number,
    filters: readonly string[],
  ): Promise<TopicClient> {
    const servers = [{ host: server.hostname, port: server.port }]
    const connection = await connect({ servers, broadcasts: false })
    const subscription = connection.subscribe(filters)
    const client = new TopicClient(name, connection, perSecond, subscription)
    await subscription.ready
    return client
  }

  private constructor(name: string, connection: Connection, perSecond: number, subscription: Subscription) {
    this.#connection = connection
    this.#filters = subscription.filters
    this.publisher = new SteadyPublisher(name, perSecond, (activity) =>
      connection.send(activity, { topic: topicOf(activity.number) }),
    )
    const changed = (what: string): void =>
      void this.eventLog.push(`${Math.round(performance.now())} ${what}`)
    followChanges(connection, { changed, missed: (count) => (this.#missed += count) })
    void readInto(this.#received, subscription, changed)
  }

  get missed(): number {
    return this.#missed
  }

  notes(): TopicReader {
    const { name } = this.publisher
    return { name, filters: this.#filters, visits: [{ received: this.#received, mayRepeatFromMs: Infinity }] }
  }

  leave(): void {
    this.publisher.stop()
    void this.#connection.close({ now: true })
  }
}
