/**
 * A hardened use of net-ipc 2.3.0, for its handshake only. `frame.ts` reads and writes the frames afterwards. These
 * problems, found by measurement or in its source, are handled here:
 * - `_drainQueue` holds a promise for every frame sent to a slow peer, and `_requests` lives on the prototype,
 *   shared by all connections. So frames are written to the socket directly, and its other packets get no answer
 *   (PINGs would be echoed without limit).
 * - It has no frame length limit, and raises the socket's buffer limit to any declared length. `_untag`
 *   reads that length, so the limit is enforced there, including for the handshake.
 * - It unpacks without validating (`message-pack-guard.ts`), and an unauthenticated peer could enable
 *   compression and send a decompression bomb.
 * - It looks up connections by an id that the peer chooses, so JWP's are not registered in any list.
 * - It keeps reading after an error, and waits forever for a handshake. Here both close the socket.
 */
import type { Socket } from 'node:net'
import * as msgpackr from 'msgpackr'
import netIpc from 'net-ipc'
// @ts-expect-error: net-ipc has no type declarations for this file
import netIpcConnection from 'net-ipc/src/connection.js'
import { longestTagBytes, packets } from './frame.js'
import { checkMessagePack } from './message-pack-guard.js'

/** Callbacks for the outcome of a handshake. */
export interface PeerEvents {
  /** The handshake has succeeded, and the caller takes over reading the socket. */
  onReady(): void
  /** The peer has violated the protocol, or the socket has failed. May be called more than once. */
  onFailure(error: Error): void
}

/** A handshake is a small JSON object. */
const handshakeBytes = 16_384

const guardedMessagePack = {
  pack: msgpackr.pack,
  unpack(bytes: Uint8Array): unknown {
    checkMessagePack(bytes)
    return msgpackr.unpack(bytes)
  },
}

interface Packet {
  readonly t?: unknown
  readonly d?: unknown
}
type Tag = [number, number] | false

/** What both sides of net-ipc have in common. */
declare class NetIpcSide {
  connection: Socket | null
  _pack(data: { t: number; d: unknown }): Buffer
  _untag(): Tag
  _parse(packet: Packet): void
}
type AcceptedSide = new (socket: Socket, server: object) => NetIpcSide
interface DiallingPart extends NetIpcSide {
  _promise: { resolve(): void; reject(): void } | null
  _ready(): void
}
type DiallingSide = new (options: object) => DiallingPart

/** The class of accepted connections is not exported by the package, only by its file. */
const NetIpcConnection = netIpcConnection as AcceptedSide
const NetIpcClient = netIpc.Client as unknown as DiallingSide

/** A stub of the server that net-ipc's connection expects, with no connection list and no events. */
const noServer = { options: { retries: 0 }, connections: [], emit: () => false, _events: {} }

/** The net-ipc handshake for an incoming connection that starts with `IPC`. */
export class AcceptedPeer extends NetIpcConnection {
  readonly #events: PeerEvents
  id = 'accepted'
  #isReady = false

  constructor(socket: Socket, events: PeerEvents) {
    super(socket, noServer)
    this.#events = events
  }

  override _untag(): Tag {
    return this.#isReady ? false : boundedTag(this.connection, super._untag(), this.#events)
  }

  override _parse(packet: Packet): void {
    const answer = acceptableHandshake(packet)
    ;(this as { connectedAt?: number }).connectedAt = Date.now()
    super._parse(answer)
    this.#isReady = true
    runOrCrash(() => {
      this.#events.onReady()
    })
  }

  _onerror(error: Error): void {
    this.#events.onFailure(error)
  }

  _onclose(): void {
    this.#events.onFailure(new Error('the connection is gone'))
  }
}

/** The net-ipc handshake for an outgoing connection. */
export class DialledPeer extends NetIpcClient {
  readonly #events: PeerEvents
  #isReady = false

  /** Takes an open socket, since net-ipc's own `connect` would create its own. */
  constructor(socket: Socket, events: PeerEvents) {
    super({ messagepack: true, compress: false, reconnect: false })
    this.#events = events
    this.connection = socket
    this._promise = { resolve: () => undefined, reject: () => undefined }
    socket.setKeepAlive(true)
    socket.on('error', (error) => {
      this._onerror(error)
    })
    socket.on('close', () => {
      this._onclose()
    })
    this._ready()
  }

  override _untag(): Tag {
    return this.#isReady ? false : boundedTag(this.connection, super._untag(), this.#events)
  }

  override _parse(packet: Packet): void {
    super._parse(acceptableHandshake(packet))
    this.#isReady = true
    runOrCrash(() => {
      this.#events.onReady()
    })
  }

  _onerror(error: Error): void {
    this.#events.onFailure(error)
  }

  _onclose(): void {
    this.#events.onFailure(new Error('the connection is gone'))
  }
}

for (const { prototype } of [AcceptedPeer, DialledPeer])
  Object.assign(prototype, { _zlib: null, _msgpack: guardedMessagePack })

/** Rejects a length prefix that is invalid or too large for a handshake. */
function boundedTag(socket: Socket | null, tag: Tag, events: PeerEvents): Tag {
  if (socket === null) return false
  const isEndless = tag === false ? socket.readableLength > longestTagBytes : tag[0] > longestTagBytes
  if (!isEndless && (tag === false || tag[1] <= handshakeBytes)) return tag
  socket.removeAllListeners('readable')
  events.onFailure(
    new Error(isEndless ? 'not a net-ipc frame' : `a frame longer than ${handshakeBytes} bytes`),
  )
  return false
}

/**
 * Replaces the peer's handshake with a sanitised one for net-ipc's own code.
 * @throws an error that net-ipc passes to `_onerror`
 */
function acceptableHandshake(packet: Packet): Packet {
  const offer = packet.d as { messagepack?: unknown } | null | undefined
  if (packet.t !== packets.handshake || offer?.messagepack !== true)
    throw new Error('no net-ipc handshake with MessagePack')
  return { t: packets.handshake, d: { id: 'dialled', messagepack: true, compress: false } }
}

/** Rethrows a handler's exception outside net-ipc, which would blame the peer. A local bug must crash the process. */
function runOrCrash(handler: () => void): void {
  try {
    handler()
  } catch (error) {
    setImmediate(() => {
      throw error
    })
  }
}
