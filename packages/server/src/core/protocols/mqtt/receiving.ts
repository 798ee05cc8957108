/** Publishes a client's messages. PUBACK, PUBREC and PUBCOMP leave in order, each once the log has committed its cause. */
import { whyNoTopic, type ClientId, type MessageMeta } from '@jwp/protocol'
import { RefusedMessage } from '../../broker/invalid-command.js'
import type { StoredMessage } from '../../broker/message-codec.js'
import { noWait, type Ticket } from '../../broker/persistent/journal.js'
import { heapCosts } from '../../broker/quotas/heap-costs.js'
import type { Member } from '../../broker/sessions/client-state.js'
import { Fifo } from './fifo.js'
import { hashOf, metaFor } from './messages.js'
import { reasonFor, type MqttNeeds } from './needs.js'
import { reasons, type ApplicationMessage, type ClientPacket, type ServerPacket } from './packets.js'

export interface Holder {
  readonly key: string
  readonly stamp: number
  readonly isPersistent: boolean
}

export interface Rejection {
  readonly reason: number
  readonly info: string
}

/** Checks a message or a will, and builds its stored form. */
export function storedFrom(
  { platform, codec, messageChecks }: MqttNeeds,
  member: Member,
  message: ApplicationMessage,
  more: MessageMeta | undefined,
  use: 'check' | 'take' = 'take',
): StoredMessage | Rejection {
  const { topic, payload, retain } = message
  const whyNot = whyNoTopic(topic)
  if (whyNot !== undefined) return { reason: reasons.badTopic, info: whyNot }
  const meta = metaFor(message, platform)
  const body = codec.buildRaw(member, payload, more === undefined ? meta : { ...meta, ...more })
  if (body === undefined) return { reason: reasons.quotaExceeded, info: 'the message is too large to store' }
  const stored = {
    body,
    topic,
    retain: retain ? (payload.length === 0 ? 'clear' : 'keep') : undefined,
  } as const
  try {
    messageChecks.mustBeAllowed(member, stored, use)
    return stored
  } catch (error) {
    if (!(error instanceof RefusedMessage)) throw error
    return { reason: reasonFor(error.reason), info: error.message }
  }
}

/** Unreleased QoS 2 messages that a client may have whatever its quota. Common clients have at most 20 in flight. */
const freeReceipts = 20

export class Receiving {
  readonly replies = new Fifo<readonly [ServerPacket, Ticket]>()
  /** The ids received at QoS 2 on this connection and not yet released. */
  readonly #open = new Set<number>()
  /** Of the latest message. */
  published = noWait

  constructor(
    private readonly needs: MqttNeeds,
    private readonly holder: Holder,
    private readonly client: ClientId,
  ) {}

  /** How many QoS 2 messages are unreleased once this id has been received. */
  openWith(id: number): number {
    return this.#open.size + (this.#open.has(id) ? 0 : 1)
  }

  /** Why the server cannot remember this id of a QoS 2 message; undefined: it can. */
  whyNoReceipt({ username }: Member, id: number): string | undefined {
    const { persistent, quotas } = this.needs
    const { key, isPersistent } = this.holder
    const count = Math.max(this.#open.size, persistent.takenBy(key)?.taken.receipts ?? 0)
    if (this.#open.has(id) || count < freeReceipts) return undefined
    if (!isPersistent) return quotas.connectionMemory.whyNot(username, heapCosts.openPacketId)
    if (persistent.get(key, 'i', id) !== undefined) return undefined
    return quotas.mqttPacketIds.take(`${key}/i${id}`, username, heapCosts.mqttReceipt)
  }

  /** @param isNamed the message must name its session */
  publish(
    member: Member,
    packet: Extract<ClientPacket, { type: 'publish' }>,
    isNamed: boolean,
  ): Rejection | undefined {
    const { ownEntries, sessionJournal } = this.needs
    const { key: session, stamp, isPersistent } = this.holder
    const { id, qos } = packet
    const type = qos === 1 ? 'puback' : 'pubrec'
    if (qos === 2 && this.#open.has(id)) return void this.replies.push([{ type, id }, noWait])
    const isJudged = qos === 2 && isPersistent
    const meta = isJudged
      ? { session, stamp, receipt: [id, hashOf(packet)] as const }
      : isNamed
        ? { session }
        : undefined
    const stored = storedFrom(this.needs, member, packet, meta)
    if ('reason' in stored) {
      // Version 3.1.1 gets a plain acknowledgement, since closing would make it resend for ever.
      if (qos > 0) this.replies.push([{ type, id, reason: stored.reason }, noWait])
      return stored
    }
    const ticket = isJudged ? sessionJournal.publishJudged(stored) : { n: ownEntries.publishActivity(stored) }
    this.published = ticket
    if (qos === 2) this.#open.add(id)
    if (qos === 2) this.needs.connectionUsage.add(this.client, heapCosts.openPacketId)
    if (qos > 0) this.replies.push([{ type, id }, ticket])
    return undefined
  }

  release(id: number): void {
    const { key, stamp, isPersistent } = this.holder
    if (this.#open.delete(id)) this.needs.connectionUsage.add(this.client, -heapCosts.openPacketId)
    // Otherwise the client reuses the id, and the next server takes a new message for a repeat.
    const ticket = isPersistent ? this.needs.sessionJournal.add({ does: 'release', key, stamp, id }) : noWait
    this.replies.push([{ type: 'pubcomp', id }, ticket])
  }
}
