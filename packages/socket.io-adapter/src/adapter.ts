/** Socket.IO's adapter contract for one namespace. Every node, the sender too, applies commands in log order. */
import type { Namespace, Socket } from 'socket.io'
import { Adapter, type BroadcastOptions, type Session } from 'socket.io-adapter'
import { corkBatches } from './corking.js'
import type { Link, Receiver } from './link.js'
import {
  isRecoverable,
  withOffset,
  type Command,
  type Entry,
  type Message,
  type Packet,
  type Target,
} from './messages.js'
import { Recovery } from './recovery.js'

const retryMs = 1_000
const maxLostRooms = 1_000

const targetOf = ({ rooms, except = new Set(), flags }: BroadcastOptions): Target => ({
  rooms: [...rooms],
  except: [...except],
  flags,
})
const optionsOf = ({ rooms, except, flags = {} }: Target): BroadcastOptions => ({
  rooms: new Set(rooms),
  except: new Set(except),
  flags,
})

const acksOf = (socket: Socket): Map<unknown, unknown> => socket['acks'] as Map<unknown, unknown>

/** The session store that express-session adds to a handshake is circular. */
const detailsOf = ({ id, handshake, rooms, data }: Socket): object => ({
  ...{ id, rooms: [...rooms], data: data as unknown },
  handshake: { ...handshake, sessionStore: undefined },
})

export class JwpAdapter extends Adapter implements Receiver {
  declare readonly nsp: Namespace
  /** Named as in Socket.IO's own adapters, whose conformance tests check that both end up empty. */
  readonly requests: ReadonlyMap<string, unknown>
  readonly ackRequests: ReadonlyMap<string, unknown>
  readonly #link: Link
  readonly #topic: string
  readonly #recovery: Recovery | undefined
  /** Server-side events that the application has not acknowledged yet. */
  readonly #unanswered = new Set<Message>()
  /** Whom a failed publish has affected, until the log says so. */
  #lost: Target | undefined
  #isClosed = false

  constructor(nsp: Namespace, link: Link) {
    super(nsp)
    this.#link = link
    this.#topic = link.topicOf(nsp.name)
    this.requests = link.requests.open
    this.ackRequests = link.acks
    const { connectionStateRecovery: recovery } = nsp.server._opts
    if (recovery)
      this.#recovery = new Recovery(link, this.#topic, recovery.maxDisconnectionDuration ?? 120_000)
    link.receivers.set(this.#topic, this)
  }

  override async close(): Promise<void> {
    this.#isClosed = true
    for (const message of this.#unanswered) this.#link.answer(message, [])
    this.#unanswered.clear()
    this.#recovery?.close()
    await this.#link.remove(this.#topic, this)
  }

  /** Socket.IO does not handle a rejection, and the link reports a failure to join. */
  override serverCount(): Promise<number> {
    const count = (): number => this.#link.nodes.all.size
    return this.#link.nodes.ready.then(count, count)
  }

  override broadcast(packet: Packet, opts: BroadcastOptions): void {
    if (opts.flags?.local) super.broadcast(packet, opts)
    else this.#publish({ kind: 'emit', to: targetOf(opts), packet })
  }

  override addSockets(opts: BroadcastOptions, rooms: string[]): void {
    if (opts.flags?.local) super.addSockets(opts, rooms)
    else this.#publish({ kind: 'join', to: targetOf(opts), rooms })
  }

  override delSockets(opts: BroadcastOptions, rooms: string[]): void {
    if (opts.flags?.local) super.delSockets(opts, rooms)
    else this.#publish({ kind: 'leave', to: targetOf(opts), rooms })
  }

  override disconnectSockets(opts: BroadcastOptions, close: boolean): void {
    if (opts.flags?.local) super.disconnectSockets(opts, close)
    else this.#publish({ kind: 'disconnect', to: targetOf(opts), close })
  }

  override broadcastWithAck(
    packet: Packet,
    opts: BroadcastOptions,
    onCount: (count: number) => void,
    ack: (value: unknown) => void,
  ): void {
    // Socket.IO is about to ask for the same number, and waits for that many counts, whichever nodes answer.
    const servers = this.serverCount()
    const counted = (clients: number): void =>
      void servers.then((count) => {
        for (let k = 0; k < count; k++) onCount(k === 0 ? clients : 0)
      })
    if (opts.flags?.local) return super.broadcastWithAck(packet, opts, counted, ack)
    const link = this.#link
    const timeoutMs = opts.flags?.timeout ?? link.settings.requestTimeoutMs
    let counts: ReadonlyMap<string, unknown> | undefined
    const id = link.ask(
      this.#topic,
      { kind: 'emit-with-ack', to: targetOf(opts), packet },
      timeoutMs,
      (error, answers) => {
        counts = answers
        if (error !== null) link.report('a broadcast with acknowledgements has failed', error)
        else counted([...answers.values()].flat().reduce((sum: number, count) => sum + Number(count), 0))
      },
    )
    link.acks.set(id, (node, value) => counts?.has(node) !== false && ack(value))
    setTimeout(() => link.acks.delete(id), timeoutMs).unref()
  }

  override fetchSockets(opts: BroadcastOptions): Promise<unknown[]> {
    if (opts.flags?.local) return super.fetchSockets(opts)
    const timeoutMs = opts.flags?.timeout ?? this.#link.settings.requestTimeoutMs
    return new Promise((resolve, reject) => {
      this.#link.ask(this.#topic, { kind: 'fetch', to: targetOf(opts) }, timeoutMs, (error, answers) =>
        error === null ? resolve([...answers.values()].flat()) : reject(error),
      )
    })
  }

  override async sockets(rooms: Set<string>): Promise<Set<string>> {
    return new Set(((await this.fetchSockets({ rooms })) as Socket[]).map(({ id }) => id))
  }

  override serverSideEmit(args: unknown[]): void {
    const ack = args.at(-1) as (error: Error | null, responses: unknown[]) => void
    if (typeof ack !== 'function') return this.#publish({ kind: 'server-emit', args })
    this.#link.ask(
      this.#topic,
      { kind: 'server-emit', args: args.slice(0, -1) },
      this.#link.settings.requestTimeoutMs,
      (error, answers) => ack(error, [...answers.values()].flat()),
    )
  }

  override addAll(id: string, rooms: Set<string>): void {
    void super.addAll(id, rooms)
    const socket = this.nsp.sockets.get(id)
    if (socket !== undefined) corkBatches(socket.conn)
    // An empty dynamic namespace may be removed while a client is joining it. The next attempt gets a new one.
    if (this.#isClosed && rooms.has(id)) {
      if (!this.#link.isOpen) this.#link.report('this server was closed: create a new one')
      socket?.conn.close()
    } else if (socket !== undefined) this.#recovery?.joined(socket, rooms)
  }

  override del(id: string, room: string): void {
    void super.del(id, room)
    this.#recovery?.left(id, room)
  }

  override delAll(id: string): void {
    super.delAll(id)
    this.#recovery?.release(id)
  }

  override persistSession({ sid }: { sid: string }): void {
    this.#recovery?.release(sid, 'disconnected')
  }

  override async restoreSession(pid: string, offset: string): Promise<Session> {
    try {
      if (this.#lost === undefined) return (await this.#recovery?.restore(pid, offset)) as Session
    } catch (error) {
      this.#link.report('cannot recover a session', error)
    }
    return null as unknown as Session
  }

  missedMessages(): void {
    const sockets = [...this.nsp.sockets.values()]
    // After a restore from a backup, the history looks complete to the clients that are away.
    if (this.#recovery) this.#publish({ kind: 'gap', to: { rooms: [], except: [] } })
    // The sessions must have ended before their clients arrive at other nodes.
    void Promise.resolve(this.#recovery?.endAll()).then(() => sockets.forEach(({ conn }) => conn.close()))
  }

  receive(entry: Entry): void {
    this.#recovery?.observe(entry)
    const { message } = entry
    const link = this.#link
    switch (message?.kind) {
      case 'emit': {
        const { packet, to, node } = message
        if (packet.id !== undefined && node !== link.node) return
        const data = this.#recovery && isRecoverable(message) ? withOffset(packet, entry) : packet.data
        return super.broadcast({ ...packet, data }, optionsOf(to))
      }
      case 'emit-with-ack':
        return this.#emitWithAck(message)
      case 'join':
        return super.addSockets(optionsOf(message.to), message.rooms)
      case 'leave':
        return super.delSockets(optionsOf(message.to), message.rooms)
      case 'disconnect':
        return super.disconnectSockets(optionsOf(message.to), message.close)
      case 'fetch':
        return void super.fetchSockets(optionsOf(message.to)).then((sockets: Socket[]) => {
          link.answer(message, message.node === link.node ? sockets : sockets.map(detailsOf))
        })
      case 'server-emit':
        return this.#emitOnServer(message)
      default:
    }
  }

  #emitWithAck(message: Message & { packet: Packet; to: Target }): void {
    const { packet, to } = message
    let awaited = 0
    const onCount = (count: number): void => this.#link.answer(message, [(awaited = count)])
    super.broadcastWithAck(packet, optionsOf(to), onCount, (value) => {
      awaited--
      this.#link.answer(message, [value], 'ack')
    })
    // Sockets would keep the callback for as long as their client does not answer.
    setTimeout(() => {
      if (awaited > 0) for (const socket of this.nsp.sockets.values()) acksOf(socket).delete(packet.id)
    }, to.flags?.timeout).unref()
  }

  #emitOnServer(message: Message & { args: unknown[] }): void {
    const link = this.#link
    const args = message.args as [string, ...unknown[]]
    if (message.node === link.node) return link.answer(message, [])
    if (message.request === undefined) return this.nsp._onServerSideEmit(args)
    this.#unanswered.add(message)
    setTimeout(() => this.#unanswered.delete(message), link.settings.requestTimeoutMs).unref()
    this.nsp._onServerSideEmit([
      ...args,
      (value: unknown) => this.#unanswered.delete(message) && link.answer(message, [value]),
    ])
  }

  #publish(command: Command): void {
    this.#link.publish(this.#topic, command).catch((error) => {
      this.#link.report(`cannot publish "${command.kind}" in ${this.nsp.name}`, error)
      if (this.#recovery === undefined || !('to' in command) || command.to.flags?.volatile) return
      this.#recovery.endMatching(command.to)
      const { rooms, except } = command.to
      const earlier = this.#lost?.rooms
      // One announcement covers all failures so far. Without rooms it means everyone.
      const union = earlier?.length && rooms.length ? [...new Set([...earlier, ...rooms])] : []
      this.#lost = earlier
        ? { rooms: union.length > maxLostRooms ? [] : union, except: [] }
        : { rooms, except }
      if (!earlier) void this.#announceLoss()
    })
  }

  /** Other nodes, and later replays, learn from the log who has missed something. */
  async #announceLoss(): Promise<void> {
    for (let to; (to = this.#lost) && this.#link.isOpen;) {
      try {
        await this.#link.publish(this.#topic, { kind: 'lost', to })
        if (this.#lost === to) this.#lost = undefined
      } catch {
        await new Promise((resolve) => setTimeout(resolve, retryMs).unref())
      }
    }
  }
}
