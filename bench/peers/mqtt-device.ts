/** An MQTT 3.1.1 device at QoS 1. It reconnects to the next server, and resends what was not acknowledged. */
import { field, head, packet, packetTypes, walkPackets } from './mqtt-wire.js'
import { RawConnection, type Wire } from './raw-connection.js'
import type { Take } from './system.js'
import { complain } from './wires.js'

const { connack, publish, puback, suback } = packetTypes
const retryMs = 200

export interface DeviceOptions {
  readonly name: string
  readonly password: string
  readonly filters: readonly string[]
  readonly isPersistent: boolean
  /** It tries the first one first. */
  readonly ports: readonly number[]
}

export class Device {
  take: Take = () => {}
  /** When it was last let in. */
  connectedMs = 0
  /** Reconnections at which its session was gone. */
  lostSessions = 0
  #connection: RawConnection | undefined
  #isClosed = false
  #attempts = 0
  #lastId = 0
  #onSuback = (): void => {}
  /** By packet id. */
  readonly #unacknowledged = new Map<number, Buffer>()

  constructor(private readonly options: DeviceOptions) {}

  get isConnected(): boolean {
    return this.#connection !== undefined
  }

  /** Tries until it is let in. */
  async connect(): Promise<void> {
    const { ports } = this.options
    while (!this.#isClosed) {
      try {
        const connection = await RawConnection.open(ports[this.#attempts++ % ports.length]!, this.#wire)
        connection.onClosed = () => {
          this.#connection = undefined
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
    const filters = this.options.filters.flatMap((filter) => [field(filter), Buffer.of(1)])
    this.#connection!.write(packet(0x82, Buffer.of(255, 255), ...filters))
    return new Promise((resolve) => (this.#onSuback = resolve))
  }

  /** @param topic from `field` */
  publish(topic: Buffer, payload: Buffer): void {
    const id = (this.#lastId = (this.#lastId % 65_534) + 1)
    const first = head((publish << 4) | 2, topic.length + 2 + payload.length)
    const bytes = Buffer.concat([first, topic, Buffer.of(id >> 8, id & 255), payload])
    this.#unacknowledged.set(id, bytes)
    this.#connection?.write(bytes)
  }

  close(): void {
    this.#isClosed = true
    this.#connection?.close()
  }

  readonly #wire: Wire = {
    hello: (connection) => {
      const { name, password, isPersistent } = this.options
      const flags = Buffer.of(4, isPersistent ? 0xc0 : 0xc2, 0, 0)
      connection.write(packet(0x10, field('MQTT'), flags, field(name), field(name), field(password)))
    },
    feed: (connection, bytes, end) =>
      walkPackets(bytes, end, (first, body, next) => {
        const type = first >> 4
        if (type === publish) {
          const idAt = body + 2 + bytes.readUInt16BE(body)
          connection.write(Buffer.of(puback << 4, 2, bytes[idAt]!, bytes[idAt + 1]!))
          this.take(bytes, idAt + 2, next - idAt - 2)
        } else if (type === puback) this.#unacknowledged.delete(bytes.readUInt16BE(body))
        else if (type === suback && bytes.subarray(body + 2, next).every((qos) => qos === 1)) this.#onSuback()
        else if (type !== connack) complain(`mqtt: ${bytes.toString('hex', body, next)}`)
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
