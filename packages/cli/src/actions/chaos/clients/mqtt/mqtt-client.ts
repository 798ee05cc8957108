/** An MQTT 3.1.1 client with a persistent session. It does what the specification requires, and tries servers in turn. */
import { connect, type Socket } from 'node:net'
import type { Endpoint } from '@jwp/protocol'
import { generate, parser, type IPublishPacket, type Packet } from 'mqtt-packet'

export interface MqttClientOptions {
  readonly clientId: string
  readonly servers: readonly Endpoint[]
  /** Index of the first server to try. */
  readonly first: number
  readonly filter: string
  /** QoS of both the subscription and the published messages. */
  readonly qos: 1 | 2
  readonly onMessage: (payload: string) => void
  readonly onEvent: (words: string) => void
}

const pingEveryMs = 500
/** Inactivity timeout. It exceeds the time by which an election may delay a CONNACK. */
const silenceLimitMs = 4_000
const retryAfterMs = 100
/** Packet id of the SUBSCRIBE. PUBLISH packets use the lower ids. */
const subscribeId = 65_535

export class MqttClient {
  readonly #options: MqttClientOptions
  /** By packet id, in the order of publishing: the PUBLISH or PUBREL to repeat on the next connection. */
  readonly #inFlight = new Map<number, { packet: Packet; readonly resolve: () => void }>()
  /** Ids of QoS 2 packets that were received and await their PUBREL. */
  readonly #received = new Set<number>()
  readonly #timer = setInterval(() => this.#tick(), pingEveryMs)
  #socket: Socket | undefined
  #heardMs = 0
  #attempts = 0
  #lastId = 0
  #isOnline = false
  #hasLeft = false
  isSubscribed = false
  /** Number of connections that a server accepted. */
  visits = 0

  constructor(options: MqttClientOptions) {
    this.#options = options
    this.#connect()
  }

  /** Resolves at PUBACK or PUBCOMP. */
  publish(topic: string, payload: string): Promise<void> {
    const messageId = (this.#lastId = (this.#lastId % (subscribeId - 1)) + 1)
    const { qos } = this.#options
    const packet: Packet = { cmd: 'publish', topic, payload, qos, messageId, dup: false, retain: false }
    if (this.#isOnline) this.#send(packet)
    return new Promise((resolve) => this.#inFlight.set(messageId, { packet, resolve }))
  }

  leave(): void {
    this.#hasLeft = true
    clearInterval(this.#timer)
    this.#socket?.destroy()
  }

  #connect(): void {
    if (this.#hasLeft) return
    const { servers, first, clientId, onEvent } = this.#options
    const { hostname, port } = servers[(first + this.#attempts++) % servers.length]!
    const socket = (this.#socket = connect({ host: hostname, port, noDelay: true }))
    const packets = parser()
    packets.on('packet', (packet) => this.#handle(packet))
    packets.on('error', (error: Error) => socket.destroy(error))
    socket.on('data', (bytes: Buffer) => packets.parse(bytes))
    socket.on('error', ({ message }) => onEvent(`port ${port}: ${message}`))
    socket.on('close', () => {
      onEvent(`disconnected from port ${port}`)
      this.#isOnline = false
      setTimeout(() => this.#connect(), retryAfterMs)
    })
    this.#heardMs = performance.now()
    this.#send({ cmd: 'connect', protocolVersion: 4, clientId, clean: false, keepalive: 30 })
  }

  #tick(): void {
    if (performance.now() - this.#heardMs > silenceLimitMs) this.#socket?.destroy()
    else if (this.#isOnline) this.#send({ cmd: 'pingreq' })
  }

  #send(packet: Packet): void {
    this.#socket?.write(generate(packet))
  }

  #handle(packet: Packet): void {
    this.#heardMs = performance.now()
    const messageId = packet.messageId ?? 0
    const open = this.#inFlight.get(messageId)
    switch (packet.cmd) {
      case 'connack':
        return packet.returnCode === 0 ? this.#accepted(packet.sessionPresent) : void this.#socket?.destroy()
      case 'suback':
        this.isSubscribed = true
        return
      case 'publish':
        return this.#receive(packet, messageId)
      case 'pubrel':
        this.#received.delete(messageId)
        return this.#send({ cmd: 'pubcomp', messageId })
      case 'pubrec':
        if (open !== undefined) open.packet = { cmd: 'pubrel', messageId }
        return this.#send({ cmd: 'pubrel', messageId })
      case 'puback':
      case 'pubcomp':
        this.#inFlight.delete(messageId)
        return open?.resolve()
      default:
        return
    }
  }

  #accepted(hasSession: boolean): void {
    const { filter: topic, qos, onEvent } = this.#options
    onEvent(hasSession ? 'resumed its session' : 'began a session')
    this.#isOnline = true
    this.visits += 1
    if (!hasSession) {
      this.#received.clear()
      this.isSubscribed = false
    }
    if (!this.isSubscribed)
      this.#send({ cmd: 'subscribe', messageId: subscribeId, subscriptions: [{ topic, qos }] })
    for (const { packet } of this.#inFlight.values())
      this.#send(packet.cmd === 'publish' ? { ...packet, dup: true } : packet)
  }

  #receive({ qos, payload }: IPublishPacket, messageId: number): void {
    if (qos !== 2 || !this.#received.has(messageId)) this.#options.onMessage(payload.toString())
    if (qos === 2) this.#received.add(messageId)
    if (qos > 0) this.#send({ cmd: qos === 2 ? 'pubrec' : 'puback', messageId })
  }
}
