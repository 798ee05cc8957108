/** MQTT devices that publish steadily, and reconnect as MQTT.js does: after 1 s, with a timeout of 30 s. */
import { connect, type Socket } from 'node:net'
import { connect as connectTls, type SecureContext } from 'node:tls'
import { field, packet } from '../peers/mqtt-wire.js'

const reconnectMs = 1_000
const connectTimeoutMs = 30_000

export class Device {
  isConnected = false
  /** The ports at which an accepted connection has ended. */
  readonly droppedAt: number[] = []
  #socket: Socket | undefined
  #timer: NodeJS.Timeout | undefined
  #hasEnded = false
  readonly #message: Buffer

  /**
   * @param nextPort the server for each reconnect
   * @param secureContext undefined for plain TCP
   */
  constructor(
    private readonly number: number,
    private readonly nextPort: () => number,
    private readonly secureContext: SecureContext | undefined,
  ) {
    this.#message = packet(0x30, field(`devices/${number}`), Buffer.from('{"temperature":21.5}'))
  }

  /** Each device has a loopback address of its own, as in a real fleet. */
  connect(port: number): void {
    const { number, secureContext } = this
    const localAddress = `127.1.${Math.floor(number / 250)}.${1 + (number % 250)}`
    const options = { host: '127.0.0.1', port, localAddress }
    const socket = secureContext ? connectTls({ ...options, secureContext }) : connect(options)
    this.#socket = socket.setNoDelay().on('error', () => undefined)
    this.#timer = setTimeout(() => socket.destroy(), connectTimeoutMs)
    socket.write(packet(0x10, field('MQTT'), Buffer.of(4, 2, 0, 0), field(`device-${number}`)))
    socket.once('data', (connack: Buffer) => {
      clearTimeout(this.#timer)
      this.isConnected = connack[3] === 0
    })
    socket.once('close', () => {
      if (this.isConnected) this.droppedAt.push(port)
      this.isConnected = false
      clearTimeout(this.#timer)
      if (!this.#hasEnded) this.#timer = setTimeout(() => this.connect(this.nextPort()), reconnectMs)
    })
  }

  publish(): void {
    if (this.isConnected && this.#socket!.writableLength === 0) this.#socket!.write(this.#message)
  }

  end(): void {
    this.#hasEnded = true
    clearTimeout(this.#timer)
    this.#socket?.destroy()
  }
}
