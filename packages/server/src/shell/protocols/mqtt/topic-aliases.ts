/** The topic aliases towards one client. The first topics keep theirs: reassigning costs more than it saves. */
import { mqtt } from '@jwp/server/core'
import { heapCosts } from '../../../core/broker/quotas/heap-costs.js'
import { heapLimitBytes } from '../../options/heap-limit.js'

/** The maximum number of topic aliases in each direction. */
export const topicAliasMaximum = 256
/** The most that an alias adds to a packet: the property, and one byte in each of two length fields. */
const maxAliasBytes = 5

export type AliasedPublish = mqtt.OutgoingPublish & { readonly alias?: number }

/** All tables of this process share 1% of its heap. Beyond that, topics are sent in full. */
let freeBytes = heapLimitBytes() / 100
const collected = new FinalizationRegistry<{ bytes: number }>(({ bytes }) => (freeBytes += bytes))

export class TopicAliases {
  readonly #aliases = new Map<string, number>()
  readonly #taken = { bytes: 0 }

  /** Takes the client's Topic Alias Maximum and Maximum Packet Size. */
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
    const bytes = heapCosts.topicAlias(packet.topic)
    if (bytes > freeBytes) return packet
    if (this.#aliases.size === 0) collected.register(this, this.#taken)
    freeBytes -= bytes
    this.#taken.bytes += bytes
    this.#aliases.set(packet.topic, this.#aliases.size + 1)
    return { ...packet, alias: this.#aliases.size }
  }
}
