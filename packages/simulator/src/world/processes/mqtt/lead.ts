/** How far the server runs ahead of a client's acknowledgements on one connection. */
import type { mqtt } from '@jwp/server/core'

/** The server's window for a client without a Receive Maximum, and how long a silent client waits for it to grow. */
export const initialWindow = 20
export const windowDoublesEveryMs = 3_000

export class Lead {
  /** For each message above QoS 0: the lead with it, and the acknowledgements that the client had sent by then. */
  readonly samples: { readonly lead: number; readonly acknowledged: number; readonly atMs: number }[] = []
  /** The messages' numbers in order of arrival, by packet id. */
  readonly #numbers = new Map<number, number>()
  #newestAcknowledged = 0
  #acknowledged = 0

  /** The messages that came after the newest acknowledged one. */
  get now(): number {
    return this.samples.length - this.#newestAcknowledged
  }

  received(packet: mqtt.ServerPacket, atMs: number): void {
    if (packet.type !== 'publish' || packet.qos === 0) return
    const sample = { lead: this.now + 1, acknowledged: this.#acknowledged, atMs }
    this.#numbers.set(packet.id, this.samples.push(sample))
  }

  sent(packet: mqtt.ClientPacket): void {
    if (packet.type !== 'puback' && packet.type !== 'pubcomp') return
    this.#acknowledged++
    this.#newestAcknowledged = Math.max(this.#newestAcknowledged, this.#numbers.get(packet.id) ?? 0)
  }
}
