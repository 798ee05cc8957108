/**
 * The cheapest client there is, the same for all systems: one shared buffer to read into, and a wire that walks its frames in place.
 * No message becomes an object, and what is sent in a turn leaves in one piece.
 */
import { connect, type Socket } from 'node:net'
import { host } from './peer-processes.js'
import type { Connection, Take } from './system.js'

const shared = Buffer.allocUnsafe(262_144)
const handshakeMs = 30_000

export interface Wire {
  hello(connection: RawConnection): void
  /** Walks the frames, and calls `take` with each activity. @returns how many bytes were whole frames */
  feed(connection: RawConnection, bytes: Buffer, end: number): number
  /** Writes a frame with this payload. `topic`: instead of the usual place. */
  frame(connection: RawConnection, payload: Buffer, topic?: string): void
}

export class RawConnection implements Connection {
  take: Take = () => {}
  /** The other side has closed it. */
  onClosed = (): void => {}
  /** The system has let us in. */
  isReady = false
  readonly #wire: Wire
  readonly #socket: Socket
  #queued: Buffer[] = []
  #isScheduled = false
  #isClosed = false
  /** The beginning of a frame. */
  #rest: Buffer | undefined
  readonly #whenReady: Promise<void>
  #becameReady: () => void = () => {}
  #failed: (error: Error) => void = () => {}

  private constructor(port: number, wire: Wire, localAddress?: string) {
    this.#wire = wire
    this.#whenReady = new Promise((resolve, reject) => {
      this.#becameReady = resolve
      this.#failed = reject
    })
    this.#socket = connect({
      ...(localAddress === undefined ? {} : { localAddress }),
      port,
      host,
      noDelay: true,
      onread: {
        buffer: shared,
        callback: (count, bytes) => {
          this.#read(bytes as Buffer, count)
          return true
        },
      },
    })
    this.#socket.on('connect', () => wire.hello(this))
    this.#socket.on('error', (error) => this.#failed(error))
    this.#socket.on('close', () => {
      if (!this.#isClosed) this.onClosed()
      this.#isClosed = true
      this.#failed(new Error('closed before it was ready'))
    })
  }

  /** @throws Error when the system does not let us in */
  static async open(port: number, wire: Wire, localAddress?: string): Promise<RawConnection> {
    const connection = new RawConnection(port, wire, localAddress)
    const impatience = setTimeout(() => {
      connection.#failed(new Error(`no handshake at port ${port} in ${handshakeMs} ms`))
    }, handshakeMs)
    try {
      await connection.#whenReady
    } catch (error) {
      connection.close()
      throw error
    } finally {
      clearTimeout(impatience)
    }
    return connection
  }

  ready(): void {
    this.isReady = true
    this.#becameReady()
  }

  /** Leaves at the end of the turn. */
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
    // The buffer is shared: what is not read yet is copied.
    if (used < end) this.#rest = Buffer.from(bytes.subarray(used, end))
  }
}
