/** Carries packets between the core and the sockets of MQTT clients. */
import type { LineConnection } from '@jwp/lines'
import type { ClientId } from '@jwp/protocol'
import {
  expirySecondsOf,
  storedMessagesOf,
  type mqtt,
  type ServerEffectOf,
  type ServerFigures,
  type ServerInput,
} from '@jwp/server/core'
import type { Sharers } from '../../clients/buffer-watch.js'
import type { ClientConnection } from '../../clients/client-connection.js'
import type { ClientShell } from '../../clients/client-shell.js'
import { nodePlatform } from '../../common/platform.js'
import { Decoder } from './decoder.js'
import { encodePackets, isLarge, type Insert } from './encoder.js'
import { ReadAhead, ReadAheadBudget } from './read-ahead.js'
import { SysTopics } from './sys-topics.js'

export class MqttClients {
  readonly #inputs = new WeakMap<object, ReadAhead>()
  readonly #budget = new ReadAheadBudget()
  readonly #sys = new SysTopics(performance.now())

  constructor(
    private readonly clients: Pick<
      ClientShell,
      'buffers' | 'connectionOf' | 'counters' | 'opened' | 'countMessage' | 'writes'
    >,
    private readonly handle: (input: ServerInput) => void,
    private readonly maxPacketBytes: number,
    private readonly figures: () => ServerFigures,
  ) {}

  opened(connection: LineConnection): void {
    const decoder = new Decoder(this.maxPacketBytes)
    let clientId = ''
    const input = new ReadAhead(connection, decoder, this.#budget, {
      isOpen: () => this.clients.connectionOf(client) !== undefined,
      completed: () => this.clients.buffers.completed(connection),
      handle: (packets) => {
        if (packets[0]?.type === 'connect') clientId = packets[0].clientId.slice(0, 64)
        this.#received(client, packets, decoder)
      },
      ending: () => this.handle({ type: 'mqtt-ending', client }),
      dropped: (count) => this.handle({ type: 'mqtt-dropped', clientId, count }),
    })
    this.#inputs.set(connection, input)
    this.clients.buffers.decodes(connection, decoder)
    const client: ClientId = this.clients.opened(connection, { isPinned: true }, input)
    const { traffic } = this.#sys
    traffic.sockets++
    connection.onBytes = (bytes) => {
      traffic['bytes/received'] += bytes.length
      input.take(bytes)
    }
    const { onEnded, onClosed } = connection
    connection.onEnded = () => input.ended(onEnded!)
    // Handle the buffered packets before reporting the close, even after a reset: a client that publishes and exits
    // resets the connection as soon as we send it anything. If the send buffer is full, report the close at once, since
    // input handling would never resume.
    connection.onClosed = (isReset) =>
      connection.blocked ? onClosed!(isReset) : input.ended(() => onClosed!(isReset))
    connection.onGarbled = (info) => this.handle({ type: 'client-garbled', client, info })
  }

  send({ client, packets }: ServerEffectOf<'mqtt-send'>): void {
    this.#countSent(packets, 1)
    this.#write(client, packets)
  }

  sample(effect: ServerEffectOf<'mqtt-sample'>): void {
    this.handle({ type: 'mqtt-sampled', sample: this.#sys.sample(effect, this.figures(), performance.now()) })
  }

  deliver({ clients, batches, unixMs }: ServerEffectOf<'mqtt-deliver'>): void {
    const packets: mqtt.OutgoingPublish[] = []
    for (const batch of batches)
      for (const message of storedMessagesOf(batch, nodePlatform)) {
        const { topic, payload, properties } = message
        const expirySeconds = expirySecondsOf(message, unixMs)
        if ((expirySeconds ?? 0) >= 0)
          packets.push({
            type: 'publish',
            id: 0,
            dup: false,
            qos: 0,
            retain: false,
            topic,
            payload,
            properties,
            expirySeconds,
            subscriptionIds: [],
          })
      }
    const byVersion = new Array<Buffer | undefined>(6)
    this.#countSent(packets, clients.length)
    for (const client of clients) this.#write(client, packets, byVersion, clients.length)
  }

  #received(client: ClientId, packets: readonly mqtt.ClientPacket[], { aliasBytes }: Decoder): void {
    const { traffic, payloadBytes } = this.#sys
    traffic['messages/received'] += packets.length
    for (const packet of packets)
      if (packet.type === 'publish') {
        traffic['publish/received']++
        payloadBytes.received += packet.payload.length
      } else if (packet.type === 'connect') traffic.connections++
    this.handle({ type: 'mqtt-packets', client, packets, aliasBytes })
    for (const { type } of packets) if (type === 'publish') this.clients.countMessage(client)
  }

  #countSent(packets: readonly mqtt.ServerPacket[], clients: number): void {
    const { traffic, payloadBytes } = this.#sys
    traffic['messages/sent'] += clients * packets.length
    for (const packet of packets) {
      if (packet.type !== 'publish') continue
      traffic['publish/sent'] += clients
      payloadBytes.sent += clients * packet.payload.length
    }
  }

  /**
   * @param shared caches the encoded packets by protocol version, when several clients get the same ones. Shared
   * packets use no topic aliases.
   */
  #write(
    client: ClientId,
    packets: readonly mqtt.ServerPacket[],
    shared?: (Buffer | undefined)[],
    sharers = 1,
  ): void {
    const connection = this.clients.connectionOf(client)
    if (connection === undefined || !('write' in connection)) return
    const input = this.#inputs.get(connection)!
    // The first packet is CONNACK.
    input.isAccepted = true
    const { version } = input.decoder
    const inserts: Insert[] | undefined = shared === undefined && packets.some(isLarge) ? [] : undefined
    const bytes =
      shared === undefined
        ? encodePackets(packets, input.decoder, this.maxPacketBytes, inserts)
        : (shared[version] ??= encodePackets(
            packets,
            { version, maximumPacketSize: Infinity },
            this.maxPacketBytes,
          ))
    if (shared !== undefined) this.clients.writes.admit(connection, bytes.length)
    if (inserts === undefined) return this.#writeBytes(client, connection, bytes, sharers)
    let from = 0
    for (const [at, payload] of inserts) {
      this.#writeBytes(client, connection, bytes.subarray(from, (from = at)), 1)
      this.#writeBytes(client, connection, payload, payload)
    }
    this.#writeBytes(client, connection, bytes.subarray(from), 1)
  }

  #writeBytes(
    client: ClientId,
    connection: ClientConnection & Pick<LineConnection, 'write'>,
    bytes: Uint8Array,
    sharers: Sharers,
  ): void {
    if (bytes.length === 0) return
    this.clients.counters.writes++
    this.clients.counters.bytesOut += bytes.length
    this.#sys.traffic['bytes/sent'] += bytes.length
    const { unsentBytes } = connection
    connection.write(bytes)
    this.clients.buffers.wrote(client, connection, unsentBytes, sharers)
  }
}
