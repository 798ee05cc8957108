/** An MQTT 3.1.1 device. It reconnects to the next server, and resends what was not acknowledged. */
import type { SecureContext } from 'node:tls'
import { field, head, packet, packetTypes, walkPackets } from './mqtt-wire.js'
import { RawConnection, type Wire } from './raw-connection.js'
import type { Take } from './system.js'
import { reportUnexpected } from './wires.js'

const { connack, publish, puback, suback } = packetTypes
const retryMs = 200

export interface DeviceOptions {
  readonly name: string
  /** The password, or undefined to connect without credentials. */
  readonly password: string | undefined
  /** QoS of the subscriptions and published messages (default: 1). */
  readonly qos?: 0 | 1
  readonly filters: readonly string[]
  readonly isPersistent: boolean
  /** The servers' ports, in the order in which to try them. */
  readonly ports: readonly number[]
  /** The loopback source address to connect from. */
  readonly address?: string | undefined
  readonly tls?: SecureContext | undefined
}

export class Device {
  take: Take = () => {}
  /** When the latest connection was accepted. */
  connectedMs = 0
  /** Number of reconnections at which the server had lost the session. */
  lostSessions = 0
  /** Number of connections that have dropped. */
  disconnections = 0
  #connection: RawConnection | undefined
  #isClosed = false
  #attempts = 0
  #lastId = 0
  #onSuback = (): void => {}
  /** PUBLISH packets that await a PUBACK, by packet id. */
  readonly #unacknowledged = new Map<number, Buffer>()

  constructor(private readonly options: DeviceOptions) {}

  get isConnected(): boolean {
    return this.#connection !== undefined
  }

  /** Retries until a server accepts the connection. */
  async connect(): Promise<void> {
    const { ports, address, tls } = this.options
    while (!this.#isClosed) {
      try {
        const connection = await RawConnection.open(
          ports[this.#attempts++ % ports.length]!,
          this.#wire,
          address,
          tls,
        )
        connection.onClosed = () => {
          this.#connection = undefined
          this.disconnections++
          void this.connect()
        }
        this.#connection = connection
        this.connectedMs = performance.now()
        for (const bytes of this.#unacknowledged.values())
          connection.write(Buffer.concat([Buffer.of(bytes[0]! | 8), bytes.subarray(1)]))
        return
      } catch {
        await new Promise((resolve) => setTimeout(resolve, retryMs))
      }
    }
  }

  subscribe(): Promise<void> {
    if (this.options.filters.length === 0) return Promise.resolve()
    const filters = this.options.filters.flatMap((filter) => [field(filter), Buffer.of(this.#qos)])
    this.#connection!.write(packet(0x82, Buffer.of(255, 255), ...filters))
    return new Promise((resolve) => (this.#onSuback = resolve))
  }

  /** @param topic the topic, encoded with `field` */
  publish(topic: Buffer, payload: Buffer, isRetained = false): void {
    const flags = (publish << 4) | (this.#qos << 1) | Number(isRetained)
    if (this.#qos === 0)
      return this.#connection?.write(
        Buffer.concat([head(flags, topic.length + payload.length), topic, payload]),
      )
    const id = (this.#lastId = (this.#lastId % 65_534) + 1)
    const first = head(flags, topic.length + 2 + payload.length)
    const bytes = Buffer.concat([first, topic, Buffer.of(id >> 8, id & 255), payload])
    this.#unacknowledged.set(id, bytes)
    this.#connection?.write(bytes)
  }

  close(): void {
    this.#isClosed = true
    this.#connection?.close()
  }

  get #qos(): number {
    return this.options.qos ?? 1
  }

  readonly #wire: Wire = {
    hello: (connection) => {
      const { name, password, isPersistent } = this.options
      const login = password === undefined ? [] : [field(name), field(password)]
      const flags = Buffer.of(4, (password === undefined ? 0 : 0xc0) | (isPersistent ? 0 : 2), 0, 0)
      connection.write(packet(0x10, field('MQTT'), flags, field(name), ...login))
    },
    feed: (connection, bytes, end) =>
      walkPackets(bytes, end, (first, body, next) => {
        const type = first >> 4
        if (type === publish) {
          let at = body + 2 + bytes.readUInt16BE(body)
          if ((first & 6) !== 0) connection.write(Buffer.of(puback << 4, 2, bytes[at++]!, bytes[at++]!))
          this.take(bytes, at, next - at)
        } else if (type === puback) this.#unacknowledged.delete(bytes.readUInt16BE(body))
        else if (type === suback && bytes.subarray(body + 2, next).every((qos) => qos === this.#qos))
          this.#onSuback()
        else if (type !== connack) reportUnexpected(`mqtt: ${bytes.toString('hex', body, next)}`)
        else if (bytes[body + 1] === 0) {
          if (this.connectedMs > 0 && bytes[body] === 0) this.lostSessions++
          connection.ready()
        }
      }),
    frame: () => {
      throw new Error('a device publishes by itself')
    },
  }
}
