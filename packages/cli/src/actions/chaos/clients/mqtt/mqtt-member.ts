/** An MQTT client of a chaos run. It publishes steadily, and records the messages of all MQTT clients. */
import type { Endpoint } from '@jwp/protocol'
import { waitUntil } from '@jwp/transport'
import type { Receipt } from '../../../../shared/workload/delivery-audit.js'
import { SteadyPublisher } from '../../../../shared/workload/steady-publisher.js'
import { MqttClient } from './mqtt-client.js'
import type { MqttNotes } from './mqtt-guarantee.js'

const memberCount = 4
const joinLimitMs = 30_000

export class MqttMember {
  readonly publisher: SteadyPublisher
  readonly eventLog: string[] = []
  readonly #client: MqttClient
  readonly #qos: 1 | 2
  readonly #received: Receipt[] = []

  /**
   * Connects the clients, half at QoS 1 and half at QoS 2, and resolves once all are subscribed. `perSecond` is their
   * total rate.
   */
  static async joinAll(servers: readonly Endpoint[], perSecond: number): Promise<MqttMember[]> {
    const all = Array.from(
      { length: memberCount },
      (_, at) => new MqttMember(at, servers, perSecond / memberCount),
    )
    const areSubscribed = (): boolean => all.every((member) => member.#client.isSubscribed)
    if ((await waitUntil(areSubscribed, { everyMs: 20, limitMs: joinLimitMs })) !== undefined) return all
    for (const member of all) member.leave()
    throw new Error(`the MQTT clients could not subscribe within ${joinLimitMs} ms`)
  }

  private constructor(at: number, servers: readonly Endpoint[], perSecond: number) {
    const name = `m${at + 1}`
    this.#qos = at < memberCount / 2 ? 2 : 1
    this.#client = new MqttClient({
      clientId: name,
      servers,
      first: at,
      filter: 'mqtt/#',
      qos: this.#qos,
      onMessage: (payload) => {
        const [publisher = '', number] = payload.split(' ')
        this.#received.push({ publisher, number: Number(number) })
      },
      onEvent: (words) => this.eventLog.push(`${new Date().toISOString()} ${words}`),
    })
    this.publisher = new SteadyPublisher(name, perSecond, ({ number }) =>
      this.#client.publish(`mqtt/${name}`, `${name} ${number}`),
    )
  }

  notes(): MqttNotes {
    const { visits } = this.#client
    return { ...this.publisher.notes(), qos: this.#qos, visits, received: this.#received }
  }

  leave(): void {
    this.#client.leave()
  }
}
