/**
 * Sends the statistics under `$SYS/broker` to their subscribers at QoS 0, bypassing the log. The shell supplies the
 * values, and is asked only while a client subscribes.
 */
import type { ClientId } from '@jwp/protocol'
import { isSysFilter } from '@jwp/protocol/internal'
import { TopicTree } from '../../broker/common/topic-tree.js'
import { noWait } from '../../broker/services.js'
import type { MqttServices } from './needs.js'
import { publishLength, type ClientPacket, type OutgoingPublish } from './packets.js'
import type { Session } from './session.js'

/** The values of the `$SYS` statistics at one moment, by topic. */
type Sample = ReadonlyMap<string, string>

interface Reader {
  readonly session: Session
  readonly maximumPacketSize: number
  readonly filters: Set<string>
  /** An index of `filters`, for matching. */
  readonly tree: TopicTree<string>
  /** The new filters, which have yet to get the current values as retained messages. */
  readonly fresh: Set<string>
  /** The last sample sent to this client. Only the values that differ from it are sent. */
  known: Sample | undefined
}

/** A new subscription gets values of at most this age, so that subscribing in a loop costs no more samples. */
const freshMs = 250
/**
 * No statistics are sent to a client that has more packets than this waiting, or a full socket. It gets the latest
 * values later.
 */
const maxWaiting = 1_024

export class Statistics {
  readonly #readers = new Map<ClientId, Reader>()
  #sample: Sample | undefined
  #sampledMs = -Infinity
  #isAsking = false
  #dueMs = 0
  #isDue = false
  #mostConnected = 0

  constructor(
    private readonly needs: MqttServices,
    private readonly mqtt: { countSubscriptions(): number; wake(client: ClientId): void },
  ) {}

  /** A session has begun, or has been resumed with its subscriptions. */
  accepted(client: ClientId, session: Session, maximumPacketSize = Infinity): void {
    this.#countConnected()
    for (const filter of session.subscriptions.all.keys())
      if (isSysFilter(filter)) add(this.#readerOf(client, session, maximumPacketSize), filter)
  }

  /** Call once the session has handled the packet. */
  changed(client: ClientId, session: Session, packet: ClientPacket, maximumPacketSize = Infinity): void {
    if (packet.type === 'unsubscribe') return this.#unsubscribed(client, packet.filters)
    for (const { filter, retainHandling } of packet.type === 'subscribe' ? packet.subscriptions : []) {
      if (!isSysFilter(filter) || !session.subscriptions.all.has(filter)) continue
      const reader = this.#readerOf(client, session, maximumPacketSize)
      if (retainHandling === 0 || (retainHandling === 1 && reader?.filters.has(filter) === false))
        reader?.fresh.add(filter)
      add(reader, filter)
    }
    const reader = this.#readers.get(client)
    if (reader === undefined || reader.fresh.size === 0) return
    if (this.needs.time.nowMs < this.#sampledMs + freshMs) this.#serve(client, reader, false)
    else this.#ask()
  }

  clientLeft(client: ClientId): void {
    this.#readers.delete(client)
  }

  sampled(sample: Sample): void {
    this.#sample = sample
    this.#sampledMs = this.needs.time.nowMs
    for (const [client, reader] of this.#readers) this.#serve(client, reader, this.#isDue)
    this.#isAsking = this.#isDue = false
  }

  tick(): void {
    const { time, options } = this.needs
    if (time.nowMs < this.nextDeadlineMs()) return
    this.#dueMs = time.nowMs + Math.max(freshMs, options.limits.statisticsEveryMs)
    this.#isDue = true
    this.#ask()
  }

  nextDeadlineMs(): number {
    return this.#readers.size === 0 ? Infinity : this.#dueMs
  }

  /** Gets or creates the client's reader. Returns undefined if statistics are turned off. */
  #readerOf(client: ClientId, session: Session, maximumPacketSize: number): Reader | undefined {
    const { statisticsEveryMs } = this.needs.options.limits
    if (statisticsEveryMs === 0) return undefined
    if (this.#readers.size === 0) this.#dueMs = this.needs.time.nowMs + statisticsEveryMs
    if (!this.#readers.has(client))
      this.#readers.set(client, {
        session,
        maximumPacketSize,
        filters: new Set(),
        tree: new TopicTree(),
        fresh: new Set(),
        known: undefined,
      })
    return this.#readers.get(client)
  }

  #unsubscribed(client: ClientId, filters: readonly string[]): void {
    const reader = this.#readers.get(client)
    if (reader === undefined) return
    for (const filter of filters) {
      reader.filters.delete(filter)
      reader.fresh.delete(filter)
      reader.tree.delete(filter)
    }
    if (reader.filters.size === 0) this.#readers.delete(client)
  }

  #countConnected(): number {
    let connected = 0
    for (const count of this.needs.persistent.connectedAt.values()) connected += count
    this.#mostConnected = Math.max(this.#mostConnected, connected)
    return connected
  }

  #ask(): void {
    if (this.#isAsking) return
    this.#isAsking = true
    const connected = this.#countConnected()
    const subscriptions = this.mqtt.countSubscriptions()
    this.needs.outbox.push({
      type: 'mqtt-sample',
      connected,
      mostConnected: this.#mostConnected,
      subscriptions,
    })
  }

  /**
   * Sends the current statistics for the client's new subscriptions.
   * @param isDue also send the values that have changed, for all its subscriptions
   */
  #serve(client: ClientId, reader: Reader, isDue: boolean): void {
    const { streams, readingRights, platform } = this.needs
    const { session, filters, fresh, known } = reader
    if ((!isDue && fresh.size === 0) || streams.isBlocked(client) || session.outgoing.length > maxWaiting)
      return
    const rows = session.subscriptions.all
    for (const [topic, text] of this.#sample!) {
      const all = reader.tree.matchedBy(topic)
      const isRetained = all.some((filter) => fresh.has(filter))
      if (!isRetained && !(isDue && known?.get(topic) !== text)) continue
      const matching = all.flatMap((filter) => rows.get(filter) ?? [])
      if (matching.length === 0 || !readingRights.mayReadPast(client, topic, 0)) continue
      const packet: OutgoingPublish = {
        ...{ type: 'publish', id: 0, dup: false, qos: 0, topic, payload: platform.encodeUtf8(text) },
        retain: isRetained || matching.some(({ retainAsPublished }) => retainAsPublished),
        subscriptionIds: matching.flatMap(({ identifier }) => identifier ?? []),
      }
      if (publishLength(packet) <= reader.maximumPacketSize) session.outgoing.push([packet, noWait])
    }
    if (isDue || fresh.size === filters.size) reader.known = this.#sample
    fresh.clear()
    this.mqtt.wake(client)
  }
}

function add(reader: Reader | undefined, filter: string): void {
  reader?.filters.add(filter)
  reader?.tree.set(filter, filter)
}
