/** The messages that reach an MQTT client, and the packet ids that it must remember at QoS 2. */
import type { mqtt } from '@jwp/server/core'

export interface Received {
  readonly text: string
  readonly topic: string
  readonly qos: mqtt.QoS
  readonly retain: boolean
  /** The number of the connection on which the message arrived. */
  readonly connection: number
  readonly atMs: number
}

export class Inbound {
  /** Every PUBLISH, repeats included. */
  readonly arrived: Received[] = []
  /** The messages handed to the application. */
  readonly delivered: Received[] = []
  /** By packet id: received at QoS 2, and not yet released. */
  readonly open = new Map<number, Received>()
  /** By packet id: the QoS of its latest PUBLISH. */
  readonly #lastQos = new Map<number, mqtt.QoS>()

  /** @param deliversOn the specification allows both at QoS 2; Paho waits for PUBREL */
  constructor(private readonly deliversOn: 'publish' | 'pubrel') {}

  /** Handles an incoming PUBLISH. @returns the PUBACK or PUBREC to send, if any */
  publish(id: number, message: Received): mqtt.Acknowledgement | undefined {
    this.arrived.push(message)
    this.#lastQos.set(id, message.qos)
    if (message.qos < 2) {
      this.delivered.push(message)
      return message.qos === 1 ? { type: 'puback', id } : undefined
    }
    if (this.deliversOn === 'publish' && !this.open.has(id)) this.delivered.push(message)
    this.open.set(id, message)
    return { type: 'pubrec', id }
  }

  /** @returns false if the id has since been given to a QoS 1 message */
  release(id: number): boolean {
    const message = this.open.get(id)
    if (this.deliversOn === 'pubrel' && message !== undefined) this.delivered.push(message)
    this.open.delete(id)
    return this.#lastQos.get(id) !== 1
  }
}
