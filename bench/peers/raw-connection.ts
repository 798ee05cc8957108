/**
 * A minimal client, shared by all systems. It reads into one shared buffer, where a protocol codec (`Wire`) parses
 * frames in place without allocating objects. Writes are batched per event-loop turn.
 */
import { connect, type Socket } from 'node:net'
import { connect as connectTls, type SecureContext } from 'node:tls'
import { host } from './peer-processes.js'
import type { Connection, Take } from './system.js'

const shared = Buffer.allocUnsafe(262_144)
const handshakeMs = 30_000

export interface Wire {
  hello(connection: RawConnection): void
  /**
   * Parses frames and calls `take` with each payload.
   * @returns the number of bytes in complete frames
   */
  feed(connection: RawConnection, bytes: Buffer, end: number): number
  /** Writes a publish frame. `topic` overrides the default destination. */
  frame(connection: RawConnection, payload: Buffer, topic?: string): void
}

export class RawConnection implements Connection {
  take: Take = () => {}
  /** Called when the server closes the connection. */
  onClosed = (): void => {}
  /** Whether the handshake is complete. */
  isReady = false
  readonly #wire: Wire
  readonly #socket: Socket
  #queued: Buffer[] = []
  #isScheduled = false
  #isClosed = false
  /** An incomplete frame from the previous read. */
  #rest: Buffer | undefined
  readonly #whenReady: Promise<void>
  #becameReady: () => void = () => {}
  #failed: (error: Error) => void = () => {}

  private constructor(port: number, wire: Wire, localAddress?: string, secureContext?: SecureContext) {
    this.#wire = wire
    this.#whenReady = new Promise((resolve, reject) => {
      this.#becameReady = resolve
      this.#failed = reject
    })
    const options = {
      ...(localAddress === undefined ? {} : { localAddress }),
      port,
      host,
      noDelay: true,
      onread: {
        buffer: shared,
        callback: (count: number, bytes: Uint8Array) => {
          this.#read(bytes as Buffer, count)
          return true
        },
      },
    }
    this.#socket = secureContext ? connectTls({ ...options, secureContext }).setNoDelay() : connect(options)
    this.#socket.on('connect', () => wire.hello(this))
    this.#socket.on('error', (error) => this.#failed(error))
    this.#socket.on('close', () => {
      if (!this.#isClosed) this.onClosed()
      this.#isClosed = true
      this.#failed(new Error('closed before it was ready'))
    })
  }

  /** @throws Error if the handshake fails or times out */
  static async open(
    port: number,
    wire: Wire,
    localAddress?: string,
    tls?: SecureContext,
  ): Promise<RawConnection> {
    const connection = new RawConnection(port, wire, localAddress, tls)
    const timeout = setTimeout(() => {
      connection.#failed(new Error(`no handshake at port ${port} in ${handshakeMs} ms`))
    }, handshakeMs)
    try {
      await connection.#whenReady
    } catch (error) {
      connection.close()
      throw error
    } finally {
      clearTimeout(timeout)
    }
    return connection
  }

  ready(): void {
    this.isReady = true
    this.#becameReady()
  }

  /** Queues bytes, to be written at the end of the turn. */
  write(bytes: Buffer): void {
    this.#queued.push(bytes)
    if (this.#isScheduled) return
    this.#isScheduled = true
    process.nextTick(this.#flush)
  }

  publish(payload: Buffer, topic?: string): void {
    this.#wire.frame(this, payload, topic)
  }

  onMessage(take: Take): void {
    this.take = take
  }

  close(): void {
    this.#isClosed = true
    this.#socket.destroy()
  }

  readonly #flush = (): void => {
    this.#isScheduled = false
    const queued = this.#queued
    this.#queued = []
    if (!this.#isClosed) this.#socket.write(queued.length === 1 ? queued[0]! : Buffer.concat(queued))
  }

  #read(chunk: Buffer, count: number): void {
    let bytes = chunk
    let end = count
    if (this.#rest !== undefined) {
      bytes = Buffer.allocUnsafe(this.#rest.length + count)
      this.#rest.copy(bytes)
      chunk.copy(bytes, this.#rest.length, 0, count)
      end = bytes.length
      this.#rest = undefined
    }
    const used = this.#wire.feed(this, bytes, end)
    // Copy the unparsed rest, because the read buffer is shared.
    if (used < end) this.#rest = Buffer.from(bytes.subarray(used, end))
  }
}
