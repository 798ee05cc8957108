/** Writes to a node's clients: in the program's order, and volatile events only to those that keep up. */
import type { Socket } from 'socket.io'
import { encodePacket, hookEngine, hookSocket, writeFrames, type Encoded, type Engine } from './internals.js'
import { Overflow, type Outbox } from './outbox.js'
import type { ProgramOrder } from './program-order.js'
import type { Settings } from './settings.js'

/** A client's connection, which its sockets in several namespaces share. */
interface ConnectionState {
  /** The sequence number of this node's last command that the connection is to receive. */
  awaitedSeq: number
  /** The last turn in which its transport was idle. */
  idleTurn: number
  /** The program has closed it. It stays open until its last events are written. */
  isClosing: boolean
}

/** The memory of a waiting packet, beyond its frames. */
const overhead = 500

export class Writer {
  readonly #byEngine = new WeakMap<Engine, ConnectionState>()
  /** A socket that its client has left is removed, since another login may follow on the same connection. */
  readonly #bySocket = new WeakMap<Socket, ConnectionState>()
  #turn = 1
  #isTurnEnding = false

  constructor(
    private readonly order: ProgramOrder,
    private readonly outbox: Pick<Outbox, 'isFull'>,
    private readonly settings: Settings,
  ) {}

  connected(socket: Socket): void {
    const state = this.#byEngine.get(socket.conn) ?? this.#open(socket.conn)
    this.#bySocket.set(socket, state)
    hookSocket(
      socket,
      (packet, flags) => {
        if (!this.order.isPending(state.awaitedSeq) && flags?.volatile !== true) return false
        const encoded = encodePacket(socket.nsp, packet, flags)
        this.inOrder(socket, encoded, () => this.write(socket, encoded))
        return true
      },
      () => this.mute(socket),
    )
  }

  isClosing(engine: Engine): boolean {
    return this.#byEngine.get(engine)?.isClosing === true
  }

  /** Nothing more is written to this socket. */
  mute(socket: Socket): void {
    this.#bySocket.delete(socket)
  }

  /** Makes later writes to this socket wait until the command `seq` has returned from the log. */
  await(socket: Socket, seq: number): void {
    const state = this.#bySocket.get(socket)
    if (state !== undefined && seq > state.awaitedSeq) state.awaitedSeq = seq
  }

  /** Calls `write` once the socket has got the program's earlier broadcasts. */
  inOrder(socket: Socket, { frames, isVolatile }: Encoded, write: () => void): void {
    const seq = this.#bySocket.get(socket)?.awaitedSeq ?? 0
    if (!this.order.isPending(seq)) return write()
    if (!this.outbox.isFull)
      return this.order.follow(
        seq,
        frames.reduce((sum, frame) => sum + Buffer.byteLength(frame), overhead),
        write,
      )
    if (isVolatile || socket.conn.readyState !== 'open') return
    this.settings.report(`cannot queue a packet for ${socket.id}, which must reconnect`, new Overflow())
    socket.conn.close(true)
  }

  /** The first packet of a batch makes the transport busy, which is no reason to drop the volatile ones after it. */
  write(socket: Socket, encoded: Encoded): void {
    const state = this.#bySocket.get(socket)
    if (state === undefined) return
    if (socket.conn.transport.writable) state.idleTurn = this.#currentTurn()
    if (!encoded.isVolatile || state.idleTurn === this.#turn) writeFrames(socket, encoded)
  }

  #currentTurn(): number {
    if (!this.#isTurnEnding)
      setImmediate(() => {
        this.#isTurnEnding = false
        this.#turn++
      })
    this.#isTurnEnding = true
    return this.#turn
  }

  #open(engine: Engine): ConnectionState {
    const state = { awaitedSeq: 0, idleTurn: 0, isClosing: false }
    let timer: NodeJS.Timeout | undefined
    hookEngine(engine, (close) => {
      state.isClosing = true
      if (!this.order.isPending(state.awaitedSeq)) return close()
      if (timer !== undefined) return
      timer = setTimeout(() => {
        if (engine.readyState === 'open')
          this.settings.report('a client was closed without its last events: JWP has not answered')
        close()
      }, this.settings.requestTimeoutMs).unref()
      this.order.follow(state.awaitedSeq, overhead, () => {
        clearTimeout(timer)
        close()
      })
    })
    this.#byEngine.set(engine, state)
    return state
  }
}
