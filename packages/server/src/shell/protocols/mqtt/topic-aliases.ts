/** The topic aliases towards one client. The first topics keep theirs: reassigning costs more than it saves. */
import { mqtt } from '@jwp/server/core'

/** In each direction. */
export const topicAliasMaximum = 256
/** The property, and the two lengths that it may extend by a byte each. */
export const maxAliasBytes = 5

export type AliasedPublish = mqtt.OutgoingPublish & { readonly alias?: number }

export class TopicAliases {
  readonly #aliases = new Map<string, number>()

  /** Both limits are the client's. */
  constructor(
    private readonly maximum: number,
    private readonly maximumPacketSize: number,
  ) {}

  /** The result must be sent, since it may define an alias. */
  apply(packet: mqtt.OutgoingPublish): AliasedPublish {
    if (mqtt.publishLength(packet) + maxAliasBytes > this.maximumPacketSize) return packet
    const alias = this.#aliases.get(packet.topic)
    if (alias !== undefined) return { ...packet, topic: '', alias }
    if (this.#aliases.size >= Math.min(this.maximum, topicAliasMaximum)) return packet
    this.#aliases.set(packet.topic, this.#aliases.size + 1)
    return { ...packet, alias: this.#aliases.size }
  }
}
