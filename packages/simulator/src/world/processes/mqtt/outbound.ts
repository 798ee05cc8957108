/** The messages of an MQTT client, from PUBLISH until their packet id is free again. */
import type { mqtt } from '@jwp/server/core'

export interface Published {
  readonly text: string
  readonly topic: string
  readonly qos: 1 | 2
  /** When the message was first sent. `connection` is the number of that connection. */
  readonly atMs: number
  readonly connection: number
  /** PUBACK or PUBREC has come. */
  isAcknowledged: boolean
  /** The number of the connection on which the acknowledgement came. */
  acknowledgedOn?: number
  /** When the message's packet id became free. */
  completedAtMs?: number
}

export class Outbound {
  readonly all: Published[] = []
  /** The unfinished messages by packet id, in the order of sending. */
  readonly inFlight = new Map<number, Published>()

  constructor(
    private readonly send: (packet: mqtt.ClientPacket) => void,
    private readonly encode: (text: string) => Uint8Array,
    private readonly retains = false,
  ) {}

  /** Takes the lowest free id, so that ids are reused as soon as the protocol allows. */
  publish(message: Published): void {
    let id = 1
    while (this.inFlight.has(id)) id++
    this.all.push(message)
    this.inFlight.set(id, message)
    this.#transmit(id, message)
  }

  resend(): void {
    for (const [id, message] of this.inFlight) this.#transmit(id, message, true)
  }

  /** Handles PUBACK, PUBREC or PUBCOMP. @returns false if that packet was not expected for its packet id */
  acknowledged({ type, id }: mqtt.Acknowledgement, nowMs: number, connection: number): boolean {
    const message = this.inFlight.get(id)
    if (message === undefined) return false
    if (type !== (message.qos === 1 ? 'puback' : message.isAcknowledged ? 'pubcomp' : 'pubrec')) return false
    message.isAcknowledged = true
    message.acknowledgedOn ??= connection
    if (type === 'pubrec') this.#transmit(id, message)
    else {
      this.inFlight.delete(id)
      message.completedAtMs = nowMs
    }
    return true
  }

  #transmit(id: number, { text, topic, qos, isAcknowledged }: Published, dup = false): void {
    if (isAcknowledged) this.send({ type: 'pubrel', id })
    else this.send({ type: 'publish', id, dup, topic, qos, retain: this.retains, payload: this.encode(text) })
  }
}
