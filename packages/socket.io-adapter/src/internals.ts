/**
 * Every use of what Socket.IO and Engine.IO keep private. Hooks replace methods of single objects, never of prototypes.
 * The differential test runs on the oldest and the newest supported Socket.IO.
 */
import type { Writable } from 'node:stream'
import type { Namespace, Socket } from 'socket.io'
import type { Adapter, BroadcastFlags, BroadcastOptions } from 'socket.io-adapter'
import type { Packet } from './messages.js'

type WriteOptions = { compress?: boolean | undefined; volatile?: boolean | undefined }
export type Encoded = { frames: (string | Uint8Array)[]; options: WriteOptions; isVolatile: boolean }
export type Engine = Socket['conn']

interface PrivateSocket {
  readonly pid: string
  readonly acks: Map<unknown, unknown>
  packet: (packet: Packet, flags?: BroadcastFlags) => void
  ondisconnect: () => void
  notifyOutgoingListeners(packet: Packet): void
  _cleanup(): void
}

interface PrivateAdapter {
  apply(options: BroadcastOptions, visit: (socket: Socket) => void): void
  _encode(packet: object, options: WriteOptions): Encoded['frames']
}

interface PrivateNamespace {
  _createSocket: (client: Socket['client'], auth: object) => Promise<Socket>
  _doConnect: (socket: Socket, onConnected: unknown) => void
  _remove: (socket: Socket) => void
}

type Joiner = { readonly engine: Engine; socket?: Socket }
/** Long-polling, WebTransport and uWebSockets.js have no such stream, and need none. */
type PrivateTransport = { socket?: { _socket?: Partial<Writable> } }

const connectPacket = 0
const privateOf = (socket: Socket): PrivateSocket => socket as unknown as PrivateSocket

export const pidOf = (socket: Socket): string => privateOf(socket).pid
export const acksOf = (socket: Socket): Map<unknown, unknown> => privateOf(socket).acks
export const nextAckId = (nsp: Namespace): number => nsp._ids++

export function notifyOutgoing(socket: Socket, packet: Packet): void {
  privateOf(socket).notifyOutgoingListeners(packet)
}

export function emitOnServer(nsp: Namespace, args: unknown[]): void {
  nsp._onServerSideEmit(args as [string, ...unknown[]])
}

/** Undefined without connection state recovery. */
export function recoveryDurationOf(nsp: Namespace): number | undefined {
  const { connectionStateRecovery: recovery } = nsp.server._opts
  return recovery ? (recovery.maxDisconnectionDuration ?? 120_000) : undefined
}

export function selectSockets(adapter: Adapter, options: BroadcastOptions): Socket[] {
  const sockets: Socket[] = []
  ;(adapter as unknown as PrivateAdapter).apply(options, (socket) => void sockets.push(socket))
  return sockets
}

/** Encodes a packet once for all receivers, including its WebSocket frame. */
export function encodePacket(
  { adapter, name }: Namespace,
  packet: Packet,
  flags: BroadcastFlags = {},
): Encoded {
  const options = { compress: flags.compress }
  const frames = (adapter as unknown as PrivateAdapter)._encode({ ...packet, nsp: name }, options)
  return { frames, options, isVolatile: flags.volatile === true }
}

export function writeFrames(socket: Socket, { frames, options }: Encoded): void {
  ;(socket.client as unknown as { writeToEngine(...args: unknown[]): void }).writeToEngine(frames, options)
}

/**
 * @param takesPacket intercepts the events, acknowledgements and disconnects that bypass the adapter. If it returns
 * false, the packet is written immediately
 * @param onLeave called when the client has left the namespace
 */
export function hookSocket(
  socket: Socket,
  takesPacket: (packet: Packet, flags?: BroadcastFlags) => boolean,
  onLeave: () => void,
): void {
  const hooked = privateOf(socket)
  const { packet: write, ondisconnect } = hooked
  hooked.packet = (packet, flags): void => {
    if (packet.type === connectPacket || !takesPacket(packet, flags)) write.call(socket, packet, flags)
  }
  hooked.ondisconnect = (): void => {
    onLeave()
    ondisconnect.call(socket)
  }
}

/** @param schedule decides when a graceful close happens */
export function hookEngine(engine: Engine, schedule: (close: () => void) => void): void {
  const close = engine.close.bind(engine)
  engine.close = (discard): void => {
    // A closing connection takes no more input, also while its last events are on their way.
    engine.removeAllListeners('data')
    if (discard === true) close(true)
    else schedule(() => close())
  }
  // JWP delivers in batches, and Engine.IO would write each packet of a batch with a system call of its own.
  engine.on('flush', (packets: unknown[]) => {
    const stream =
      packets.length > 1 ? (engine.transport as unknown as PrivateTransport).socket?._socket : undefined
    if (stream?.cork === undefined) return
    stream.cork()
    process.nextTick(() => stream.uncork?.())
  })
}

/**
 * Exposes each login's handshake, which Socket.IO does not pass to `restoreSession`.
 * @param onLogin is called just before `restoreSession`. The function that it returns is called with the new socket,
 * before any middleware
 */
export function hookLogins(
  nsp: Namespace,
  onLogin: (auth: object, request: Socket['request'] | undefined) => (socket: Socket) => void,
): void {
  const hooked = nsp as unknown as PrivateNamespace
  const { _createSocket: create } = hooked
  hooked._createSocket = (client, auth): Promise<Socket> => {
    const onCreated = onLogin(auth, client.request)
    const created = create.call(nsp, client, auth)
    created.then(onCreated, () => undefined)
    return created
  }
}

/**
 * Checks each socket after the middlewares, just before it connects. A refused socket is discarded, and its connection
 * closed. Closing it any later in this step would leave the socket in its namespace for good, because Socket.IO ties a
 * socket to its connection last.
 */
export function hookConnects(nsp: Namespace, admits: (socket: Socket) => boolean): void {
  const hooked = nsp as unknown as PrivateNamespace
  const { _doConnect: connect } = hooked
  hooked._doConnect = (socket, onConnected): void => {
    if (admits(socket)) return connect.call(nsp, socket, onConnected)
    // The clean-up goes by id, which a later recovery of the same session shares.
    if (!nsp.sockets.has(socket.id)) privateOf(socket)._cleanup()
    socket.conn.close()
  }
}

/**
 * `cleanupEmptyChildNamespaces` removes a namespace with its last socket, even if a client is still in a recovery or a
 * middleware. That client would join a namespace whose adapter is closed, so the removal waits for it.
 */
export function keepWhileJoining(nsp: Namespace): void {
  if (nsp.server._opts.cleanupEmptyChildNamespaces !== true) return
  const hooked = nsp as unknown as PrivateNamespace
  // Socket.IO adds the removal to `_remove` only after it has created the adapter.
  const { _createSocket: create, _remove: removeSocket } = hooked
  const joining = new Set<Joiner>()
  let removeBoth: PrivateNamespace['_remove'] | undefined
  const remove = (socket: Socket): void => {
    for (const each of joining)
      if (each.socket === socket || each.socket?.connected === true || each.engine.readyState !== 'open')
        joining.delete(each)
    const chosen = joining.size > 0 ? removeSocket : removeBoth!
    chosen.call(nsp, socket)
  }
  hooked._createSocket = (client, auth): Promise<Socket> => {
    removeBoth ??= hooked._remove
    hooked._remove = remove
    const joiner: Joiner = { engine: client.conn }
    joining.add(joiner)
    const created = create.call(nsp, client, auth)
    created.then(
      (socket) => (joiner.socket = socket),
      () => joining.delete(joiner),
    )
    return created
  }
}
