/** A demo client that publishes steadily and records every broadcast. It relies on `@jwp/client` for failover. */
import { connect } from '@jwp/client'
import type { Endpoint } from '@jwp/protocol'
import { connectorFor, type ClientConnection, type Connector } from './client-connection.js'
import type { Receipt, ReceiverRecord } from './delivery-audit.js'
import { DeliveryGapMeter } from './delivery-gap-meter.js'
import { SteadyPublisher } from './steady-publisher.js'

export class BroadcastClient {
  readonly name: string
  readonly publisher: SteadyPublisher
  readonly silence = new DeliveryGapMeter()
  #connection: ClientConnection | undefined
  #received: Receipt[] = []
  #events: string[] = []
  #missed = 0

  /** Connects a client, which receives everything published after this resolves. `open` defaults to the Node client. */
  static async join(
    name: string,
    server: Endpoint,
    perSecond: number,
    open: Connector = connectorFor(connect),
  ): Promise<BroadcastClient> {
    const member = new BroadcastClient(name, perSecond)
    member.#connection = await open(server, {
      broadcast: (activity, timestamp) => {
        const atMs = performance.now()
        member.silence.arrived(atMs)
        const { from, number } = activity
        member.#received.push({ publisher: String(from), number: Number(number), atMs, timestamp })
      },
      missed: (count) => {
        member.#missed += count
      },
      changed: (what) => member.#events.push(`${Math.round(performance.now())} ${what}`),
    })
    return member
  }

  private constructor(name: string, perSecond: number) {
    this.name = name
    this.publisher = new SteadyPublisher(name, perSecond, (activity) => this.#connection!.send(activity))
  }

  /** The current server, or undefined while reconnecting. */
  get server(): Endpoint | undefined {
    return this.#connection?.server
  }

  get receivedCount(): number {
    return this.#received.length
  }

  /** Number of messages that the cluster reported as past retention. */
  get missed(): number {
    return this.#missed
  }

  /** The connection's events, one per line, each prefixed with its time in milliseconds. */
  get eventLog(): readonly string[] {
    return this.#events
  }

  notes(): ReceiverRecord {
    return { name: this.name, received: this.#received }
  }

  /** Disconnects immediately, without waiting for outstanding acknowledgements. */
  leave(): void {
    this.publisher.stop()
    this.#connection?.leave()
  }
}
