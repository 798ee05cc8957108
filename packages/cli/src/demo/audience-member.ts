/** A demo client that publishes steadily and records every broadcast. It relies on `@jwp/client` for failover. */
import { connect } from '@jwp/client'
import type { Endpoint } from '@jwp/protocol'
import { openLineBy, type ClientLine, type OpenLine } from './client-line.js'
import type { Receipt, ReceiverNotes } from './delivery-audit.js'
import { SilenceMeter } from './silence-meter.js'
import { SteadyPublisher } from './steady-publisher.js'

export class AudienceMember {
  readonly name: string
  readonly publisher: SteadyPublisher
  readonly silence = new SilenceMeter()
  #line: ClientLine | undefined
  #received: Receipt[] = []
  #story: string[] = []
  #missed = 0

  /** Connects a client, which receives everything published after this resolves. `open` defaults to the Node client. */
  static async join(
    name: string,
    server: Endpoint,
    perSecond: number,
    open: OpenLine = openLineBy(connect),
  ): Promise<AudienceMember> {
    const member = new AudienceMember(name, perSecond)
    member.#line = await open(server, {
      broadcast: (activity, timestamp) => {
        const atMs = performance.now()
        member.silence.arrived(atMs)
        const { from, number } = activity
        member.#received.push({ publisher: String(from), number: Number(number), atMs, timestamp })
      },
      missed: (count) => {
        member.#missed += count
      },
      changed: (what) => member.#story.push(`${Math.round(performance.now())} ${what}`),
    })
    return member
  }

  private constructor(name: string, perSecond: number) {
    this.name = name
    this.publisher = new SteadyPublisher(name, perSecond, (activity) => this.#line!.send(activity))
  }

  /** The current server, or undefined while reconnecting. */
  get server(): Endpoint | undefined {
    return this.#line?.server
  }

  get receivedCount(): number {
    return this.#received.length
  }

  /** Number of messages that the cluster reported as past retention. */
  get missed(): number {
    return this.#missed
  }

  /** The connection's events, one per line, each prefixed with its time in milliseconds. */
  get story(): readonly string[] {
    return this.#story
  }

  notes(): ReceiverNotes {
    return { name: this.name, received: this.#received }
  }

  /** Disconnects immediately, without waiting for outstanding acknowledgements. */
  leave(): void {
    this.publisher.stop()
    this.#line?.leave()
  }
}
