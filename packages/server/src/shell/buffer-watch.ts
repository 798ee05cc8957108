/**
 * Measures what client sockets hold outside the heap. Tells the core when that exceeds the limit, and when an incomplete
 * message has grown.
 */
import { maxFinishedLineBytes, type ClientId } from '@jwp/protocol'
import { maxMqttPacketBytes } from '@jwp/protocol/internal'
import type { ServerInput } from '@jwp/server/core'
import type { ClientConnection } from './client-connection.js'

const checkEveryMs = 500
/** Blank lines and WebSocket pings are read but not kept, and no message of this dialect is longer than this. */
const maxInputBytesOf = ({ dialect }: ClientConnection): number =>
  dialect === 'mqtt' ? maxMqttPacketBytes : maxFinishedLineBytes

interface Upload {
  /** The connection's `readBytes` at its previous message, which identifies this one. */
  readonly after: number
  bytes: number
  /** For how long the server has been reading it. */
  forMs: number
}

export class BufferWatch {
  /**
   * Each connection's share of its queued output buffers, in bytes. One buffer may be queued for several connections.
   */
  readonly #queued = new WeakMap<ClientConnection, number>()
  /** How much had been read when a connection last completed a message. */
  readonly #handled = new WeakMap<ClientConnection, number>()
  readonly #uploads = new WeakMap<ClientConnection, Upload>()
  readonly #decoders = new WeakMap<ClientConnection, { readonly partialBytes: number }>()
  /** The clients whose sockets may hold buffered data. Idle connections are not visited. */
  readonly #watched = new Set<ClientId>()
  #timer: NodeJS.Timeout | undefined

  constructor(
    private readonly connections: ReadonlyMap<ClientId, ClientConnection>,
    private readonly limitBytes: number,
    private readonly handle: (input: ServerInput) => void,
  ) {}

  /** Call when a connection has read something. */
  watch(client: ClientId): void {
    this.#watched.add(client)
    this.#timer ??= setInterval(() => this.#check(), checkEveryMs).unref()
  }

  /** Call if an adapter buffers the connection's incomplete messages itself. */
  decodes(connection: ClientConnection, decoder: { readonly partialBytes: number }): void {
    this.#decoders.set(connection, decoder)
  }

  completed(connection: ClientConnection): void {
    this.#handled.set(connection, connection.readBytes ?? 0)
  }

  /** @param unsentBefore the connection's `unsentBytes` before the write */
  wrote(client: ClientId, connection: ClientConnection, unsentBefore: number, sharers: number): void {
    const more = connection.unsentBytes - unsentBefore
    if (more <= 0) return
    this.#queued.set(
      connection,
      (unsentBefore === 0 ? 0 : (this.#queued.get(connection) ?? 0)) + more / sharers,
    )
    this.watch(client)
  }

  #check(): void {
    if (this.#watched.size === 0) {
      clearInterval(this.#timer)
      this.#timer = undefined
    }
    const buffers: [ClientId, number][] = []
    let total = 0
    for (const client of this.#watched) {
      const connection = this.connections.get(client)
      if (connection === undefined) {
        this.#watched.delete(client)
        continue
      }
      const { unsentBytes, readBytes = 0 } = connection
      const input = Math.min(maxInputBytesOf(connection), readBytes - (this.#handled.get(connection) ?? 0))
      const bytes = input + (unsentBytes === 0 ? 0 : Math.min(unsentBytes, this.#queued.get(connection) ?? 0))
      if (bytes > 0) buffers.push([client, bytes])
      // Keep watching a paused socket, since its read buffer can fill without any event.
      else if (connection.isReading !== false) this.#watched.delete(client)
      total += bytes
      if (input > 0) this.#checkUpload(client, connection)
    }
    if (total > this.limitBytes)
      this.handle({ type: 'buffers-full', buffers, excessBytes: total - this.limitBytes })
  }

  #checkUpload(client: ClientId, connection: ClientConnection): void {
    const bytes = (connection.partialBytes ?? 0) + (this.#decoders.get(connection)?.partialBytes ?? 0)
    if (bytes === 0) return void this.#uploads.delete(connection)
    if (connection.isReading === false) return
    const after = this.#handled.get(connection) ?? 0
    let upload = this.#uploads.get(connection)
    if (upload?.after === after) upload.forMs += checkEveryMs
    else this.#uploads.set(connection, (upload = { after, bytes: 0, forMs: 0 }))
    if (bytes === upload.bytes) return
    upload.bytes = bytes
    this.handle({ type: 'client-progress', client, bytes, forMs: upload.forMs })
  }
}
