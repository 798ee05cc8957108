/**
 * A minimal imitation of JWP's replication, for the baseline servers. Blocks of messages travel towards the root, and
 * each parent acknowledges them with HELD. The root gets timestamps from a clock, sends the log to its children, and
 * commits what all of them have. Each link sends one frame per event-loop turn. There is no failover or resuming.
 */
import { connect, createServer, type Socket } from 'node:net'
import type { Journal } from './journal.js'

const headBytes = 9
const frame = { up: 1, held: 2, log: 3, ack: 4, commit: 5 }
/** A link begins with this line. */
const linkHello = Buffer.from('L\n')

interface Block {
  readonly index: number
  readonly bytes: Buffer
}

export interface FlowOptions {
  readonly port: number
  /** The server's position: `root`, `below-root` or `deeper`. */
  readonly role: string
  /** The parent's port, or the clock's port for the root. */
  readonly neighbourPort: number
  /** With a journal, a block is acknowledged and committed only after fsync. */
  readonly journal?: Journal | undefined
  /** @param first the bytes that the client has sent so far */
  accept(client: Socket, first: Buffer): void
  /** Gets the committed blocks, in order. */
  deliver(blocks: readonly Buffer[]): void
}

export const joined = (parts: readonly Buffer[]): Buffer =>
  parts.length === 1 ? parts[0]! : Buffer.concat(parts)

export class OrderedFlow {
  /** The children, each with the last index that it acknowledged. */
  readonly #children = new Map<Socket, number>()
  readonly #neighbour: Socket
  /** Messages waiting for the end of the turn, or at the root for a timestamp. */
  #ready: Buffer[] = []
  #readyCount = 0
  #isClockAsked = false
  #last = 0
  #stored = 0
  #committed = 0
  #uncommitted: Block[] = []
  /** Output to write at the end of the turn, by socket. */
  readonly #queued = new Map<Socket, Buffer[]>()
  #isTurnOpen = false

  constructor(private readonly options: FlowOptions) {
    const neighbour = (this.#neighbour = connect(options.neighbourPort, '127.0.0.1').setNoDelay(true))
    if (options.role === 'root') neighbour.on('data', () => this.#granted())
    else {
      neighbour.write(linkHello)
      readFrames(neighbour, Buffer.alloc(0), (type, index, bytes) => this.#fromParent(type, { index, bytes }))
    }
    createServer({ noDelay: true }, (socket) => {
      socket.on('error', () => {})
      socket.once('data', (first: Buffer) => {
        if (first[0] === linkHello[0]) this.#adopt(socket, first.subarray(linkHello.length))
        else options.accept(socket, first)
      })
    }).listen({ port: options.port, host: '127.0.0.1', backlog: 4_096 })
  }

  /** Submits a batch of `count` messages to be ordered and replicated. */
  submit(bytes: Buffer, count: number): void {
    this.#ready.push(bytes)
    this.#readyCount += count
    this.#endTurnSoon()
  }

  /** Writes at the end of the turn, with one system call per socket. */
  write(socket: Socket, bytes: Buffer): void {
    const parts = this.#queued.get(socket)
    if (parts === undefined) this.#queued.set(socket, [bytes])
    else parts.push(bytes)
    this.#endTurnSoon()
  }

  #adopt(child: Socket, first: Buffer): void {
    this.#children.set(child, this.#last)
    child.on('close', () => this.#children.delete(child))
    readFrames(child, first, (type, index, bytes) => {
      if (type === frame.up) {
        this.submit(bytes, index)
        this.#put(child, frame.held, index)
      } else if (type === frame.ack) {
        this.#children.set(child, index)
        this.#commit()
      }
    })
  }

  #endTurnSoon(): void {
    if (this.#isTurnOpen) return
    this.#isTurnOpen = true
    setImmediate(() => this.#endTurn())
  }

  #endTurn(): void {
    if (this.#ready.length > 0) {
      if (this.options.role !== 'root')
        this.#put(this.#neighbour, frame.up, this.#readyCount, this.#takeReady())
      else if (!this.#isClockAsked) {
        this.#isClockAsked = true
        this.#neighbour.write(`${this.#readyCount}\n`)
      }
    }
    for (const [socket, parts] of this.#queued) socket.write(joined(parts))
    this.#queued.clear()
    this.#isTurnOpen = false
  }

  #put(socket: Socket, type: number, index: number, bytes?: Buffer): void {
    const head = Buffer.allocUnsafe(headBytes)
    head[0] = type
    head.writeUInt32LE(bytes?.length ?? 0, 1)
    head.writeUInt32LE(index, 5)
    this.write(socket, head)
    if (bytes !== undefined) this.write(socket, bytes)
  }

  #granted(): void {
    this.#isClockAsked = false
    const block = { index: ++this.#last, bytes: this.#takeReady() }
    this.#uncommitted.push(block)
    this.#passDown(block)
    this.#store(block, () => {
      this.#stored = block.index
      this.#commit()
    })
    this.#endTurnSoon()
  }

  #commit(): void {
    const index = Math.min(this.#stored, ...this.#children.values())
    if (index <= this.#committed) return
    this.#committed = index
    for (const child of this.#children.keys()) this.#put(child, frame.commit, index)
    this.#deliver(this.#takeCommitted(index))
  }

  #fromParent(type: number, block: Block): void {
    if (type === frame.log && this.options.role === 'below-root') {
      this.#uncommitted.push(block)
      this.#store(block, () => this.#put(this.#neighbour, frame.ack, block.index))
    } else if (type === frame.log) {
      this.#store(block, () => {})
      this.#passDown(block)
      this.#deliver([block])
    } else if (type === frame.commit) {
      const blocks = this.#takeCommitted(block.index)
      for (const each of blocks) this.#passDown(each)
      this.#deliver(blocks)
    }
  }

  #store({ bytes }: Block, onStored: () => void): void {
    if (this.options.journal === undefined) onStored()
    else this.options.journal.append(bytes, onStored)
  }

  #deliver(blocks: readonly Block[]): void {
    if (blocks.length > 0) this.options.deliver(blocks.map(({ bytes }) => bytes))
  }

  #passDown({ index, bytes }: Block): void {
    for (const child of this.#children.keys()) this.#put(child, frame.log, index, bytes)
  }

  #takeReady(): Buffer {
    const bytes = joined(this.#ready)
    this.#ready = []
    this.#readyCount = 0
    return bytes
  }

  #takeCommitted(upTo: number): Block[] {
    const count = this.#uncommitted.findIndex(({ index }) => index > upTo)
    const taken = this.#uncommitted.slice(0, count < 0 ? undefined : count)
    this.#uncommitted = this.#uncommitted.slice(taken.length)
    return taken
  }
}

/** @param take handles the complete units at the start of its bytes, and returns where they end */
export function readUnits(socket: Socket, first: Buffer, take: (bytes: Buffer) => number): void {
  let rest: Buffer | undefined
  const read = (chunk: Buffer): void => {
    const bytes = rest === undefined ? chunk : Buffer.concat([rest, chunk])
    const end = take(bytes)
    rest = end < bytes.length ? bytes.subarray(end) : undefined
  }
  socket.on('data', read)
  if (first.length > 0) read(first)
}

function readFrames(
  socket: Socket,
  first: Buffer,
  onFrame: (type: number, index: number, bytes: Buffer) => void,
): void {
  readUnits(socket, first, (bytes) => {
    let at = 0
    while (at + headBytes <= bytes.length) {
      const end = at + headBytes + bytes.readUInt32LE(at + 1)
      if (end > bytes.length) break
      onFrame(bytes[at]!, bytes.readUInt32LE(at + 5), bytes.subarray(at + headBytes, end))
      at = end
    }
    return at
  })
}
