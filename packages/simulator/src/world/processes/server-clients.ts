/** The client connections of one simulated server. Decodes what the clients send into inputs of the core. */
import {
  anonymous,
  asClientId,
  asSessionToken,
  readActivityLines,
  readClientLine,
  type ClientId,
  type Platform,
  type ServerId,
} from '@jwp/protocol'
import type { mqtt, ServerInput } from '@jwp/server/core'
import type { Connection, ConnectionEnd, Side } from '../network/connection.js'
import { LineSocket } from './line-socket.js'
import { packetsOf } from './mqtt/wire.js'

interface ClientOwner {
  readonly id: ServerId
  /**
   * Whether a client's commands that arrive together are handled in one event-loop turn, rather than in one turn each.
   */
  readonly wholeChunks: boolean
  receive(input: ServerInput): void
  /** Handles all inputs that `read` produces in one turn. */
  receiveTogether(read: () => void): void
}

/** The interval at which a real shell reports an incomplete message. */
const progressEveryMs = 500

export class ServerClients {
  readonly #sockets = new Map<ClientId, LineSocket>()
  readonly #usernames = new Map<ClientId, string>()
  #nextClient = 1
  readonly #platform: Platform
  readonly #owner: ClientOwner

  constructor(platform: Platform, owner: ClientOwner) {
    this.#platform = platform
    this.#owner = owner
  }

  get open(): ReadonlyMap<ClientId, LineSocket> {
    return this.#sockets
  }

  usernameOf(client: ClientId): string {
    return this.#usernames.get(client) ?? anonymous
  }

  accept(connection: Connection, isMqtt: boolean): ConnectionEnd {
    const owner = this.#owner
    const client = asClientId(this.#nextClient++)
    const socket = new LineSocket(connection, 'acceptor', this.#platform, {
      lines: (text) => (isMqtt ? text : this.#readActivities(client, text)),
      line: (text) => (isMqtt ? this.#readPackets(client, text) : this.#readLine(client, text)),
      progressed: (bytes, forMs) => {
        if (Math.round(forMs) % progressEveryMs === 0)
          owner.receive({ type: 'client-progress', client, bytes, forMs })
      },
      closed: (info) => {
        if (this.#sockets.delete(client)) this.#closed(client, info)
      },
      over: (info) => this.#closed(client, info),
    })
    this.#sockets.set(client, socket)
    const freshToken = asSessionToken(this.#platform.sha256Hex(`${owner.id} ${client}`).slice(0, 32))
    owner.receive({ type: 'client-opened', client, freshToken, dialect: isMqtt ? 'mqtt' : 'lines' })
    if (!owner.wholeChunks) return socket
    return {
      arrived: (frame) => owner.receiveTogether(() => socket.arrived(frame)),
      progressed: (...part) => socket.progressed(...part),
      closed: (info) => socket.closed(info),
      over: (info) => socket.over(info),
    }
  }

  close(client: ClientId): void {
    this.#sockets.get(client)?.close()
    this.#sockets.delete(client)
  }

  flush(): void {
    for (const socket of this.#sockets.values()) socket.flush()
  }

  endAll(end: (connection: Connection, side: Side) => void): void {
    for (const { connection } of this.#sockets.values()) end(connection, 'acceptor')
    this.#sockets.clear()
  }

  /** The fast path for leading activity lines. Returns the rest of the text. */
  #readActivities(client: ClientId, text: string): string {
    const bytes = this.#platform.encodeUtf8(text)
    const lines = readActivityLines(bytes)
    if (lines === undefined) return text
    this.#owner.receive({ type: 'client-activities', client, lines })
    return this.#platform.decodeUtf8(bytes.subarray(lines.end))
  }

  #readPackets(client: ClientId, text: string): void {
    const packets = packetsOf<mqtt.ClientPacket>(text, this.#platform)
    this.#owner.receive({ type: 'mqtt-packets', client, packets })
  }

  #readLine(client: ClientId, text: string): void {
    const read = readClientLine(this.#platform.encodeUtf8(text), this.#platform)
    const { username } = (read.ok ? read.line.value : {}) as { username?: string }
    if (username !== undefined) this.#usernames.set(client, username)
    this.#owner.receive(
      read.ok
        ? { type: 'client-line', client, ...read.line }
        : { type: 'client-garbled', client, info: read.info },
    )
  }

  #closed(client: ClientId, info: string): void {
    this.#owner.receive({ type: 'client-closed', client, isReset: info === 'connection reset' })
  }
}
