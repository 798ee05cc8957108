/** Connection state recovery for one namespace: saves the sessions of its sockets, and takes over saved ones. */
import type { Socket } from 'socket.io'
import type { Session } from 'socket.io-adapter'
import { Backlog } from './backlog.js'
import { hashOf, type Link } from './link.js'
import type { Entry, SavedSession, Target } from './messages.js'
import { Rooms } from './rooms.js'
import { SessionReader, topicOfSession, type Found } from './saved-sessions.js'

interface Held extends Pick<SavedSession, 'data' | 'generation' | 'key' | 'offset' | 'position' | 'sid'> {
  readonly rooms: Rooms
  /** Undefined from the claim until Socket.IO has connected the socket. */
  socket?: Socket
  timer?: NodeJS.Timeout
  isDirty?: boolean
  isEnded?: boolean
}

/** Private in Socket.IO's types. */
type Internals = { pid: string; packet(packet: { type: number; data: unknown[] }): void }
const eventPacket = 2

export class Recovery {
  readonly #held = new Map<string, Held>()
  readonly #backlog: Backlog
  /** A killed node saves no disconnect, so sessions are saved this often. */
  readonly #refreshMs: number

  constructor(
    private readonly link: Link,
    private readonly topic: string,
    private readonly durationMs: number,
  ) {
    this.#backlog = new Backlog(link.connection, topic, link.settings.requestTimeoutMs)
    this.#refreshMs = Math.min(60_000, Math.max(1_000, durationMs / 2))
  }

  observe(entry: Entry): void {
    const { message } = entry
    if (message?.kind !== 'session') this.#backlog.add(entry)
    if (message?.kind === 'lost') this.endMatching(message.to)
    if (message?.kind !== 'session') return
    // The client has returned before this node noticed that it was gone.
    const held = this.#held.get(message.sid)
    if (held === undefined || held.generation >= message.generation) return
    this.#forget(held)
    held.socket?.disconnect()
  }

  joined(socket: Socket, rooms: Iterable<string>): void {
    const known = this.#held.get(socket.id)
    const held = known?.socket === socket ? known : this.#adopt(socket, known)
    if (held === undefined) return void socket.conn.close()
    for (const room of rooms) held.rooms.join(room, this.link.position)
    this.#saveSoon(held)
  }

  left(sid: string, room: string): void {
    const held = this.#held.get(sid)
    held?.rooms.leave(room, this.link.position)
    if (held?.socket !== undefined) this.#saveSoon(held)
  }

  /** By default the session ends, unless its client was lost in the middle of a recovery. */
  release(sid: string, state?: 'disconnected'): void {
    const held = this.#held.get(sid)
    if (held === undefined) return
    this.#forget(held)
    void this.#save(held, state ?? (held.socket === undefined ? 'disconnected' : 'ended'))
  }

  endMatching(to: Target): void {
    for (const held of this.#held.values()) if (held.rooms.matches(to, Infinity)) void this.#end(held)
  }

  endAll(): Promise<unknown> {
    this.#backlog.clear()
    return Promise.all([...this.#held.values()].map((held) => this.#end(held)))
  }

  close(): void {
    for (const { sid } of this.#held.values()) this.release(sid, 'disconnected')
  }

  async restore(pid: string, offsetText: string): Promise<Session | null> {
    if (!/^\d{1,20}$/.test(offsetText)) return null
    const { link, topic } = this
    const [key, offset] = [hashOf(topic, pid), Number(offsetText)]
    this.#backlog.use()
    try {
      // This node may lag behind the one that the client has left.
      const nowMs = (await link.echo(topic, { kind: 'sync' })).raw.time.getTime()
      const reader = new SessionReader(link, key, nowMs - this.durationMs - this.#refreshMs)
      const saved = await reader.read()
      if (saved === undefined || !this.#mayClaim(saved, offset, nowMs)) return null
      await this.#backlog.reach(offset)
      if (this.#backlog.after(offset) === undefined) return null

      const claim: SavedSession = { ...saved, state: 'claimed', generation: saved.generation + 1, offset }
      const { message } = await link.echo(`${topicOfSession(link, key)}/claims`, claim)
      if ((await reader.read())?.request !== message?.request) return null

      const held: Held = { ...claim, rooms: new Rooms(saved.membership) }
      const missedPackets = this.#catchUp(held, offset)
      if (missedPackets === undefined) return null
      this.#backlog.use()
      this.#held.set(held.sid, held)
      // A middleware that never answers must not keep the backlog for ever.
      held.timer = setTimeout(() => this.release(held.sid), 60_000).unref()
      return { sid: held.sid, pid, rooms: [...held.rooms.joined.keys()], data: held.data, missedPackets }
    } finally {
      this.#backlog.release()
    }
  }

  #mayClaim(saved: Found, offset: number, nowMs: number): boolean {
    if (saved.state === 'ended' || offset < saved.membership.since) return false
    if (saved.state === 'disconnected') return nowMs - saved.atMs <= this.durationMs
    // A second client with the same offset must not displace the first.
    return offset > saved.offset || !this.link.nodes.all.has(saved.node)
  }

  #catchUp(held: Held, after: number): unknown[][] | undefined {
    const entries = this.#backlog.after(after)
    const events = entries && held.rooms.replay(entries, held.position)
    held.position = entries?.at(-1)?.raw.timestamp ?? after
    return events
  }

  /** Live delivery begins now, so a recovered socket first gets what has arrived since `restore`. */
  #adopt(socket: Socket, claimed: Held | undefined): Held | undefined {
    const { id: sid, pid } = socket as unknown as Internals & { id: string }
    const { position } = this.link
    if (!socket.recovered) {
      const rooms = new Rooms({
        since: position,
        joined: [...socket.rooms].map((room) => [room, position]),
        left: [],
      })
      const held = {
        sid,
        key: hashOf(this.topic, pid),
        generation: 0,
        offset: 0,
        position,
        data: null,
        rooms,
        socket,
      }
      this.#held.set(sid, held)
      return held
    }
    if (claimed === undefined || claimed.isEnded) return undefined
    const before = [...claimed.rooms.joined.keys()]
    const events = this.#catchUp(claimed, claimed.position)
    this.#forget(claimed)
    this.#held.set(sid, Object.assign(claimed, { socket, timer: undefined }))
    if (events === undefined) return void this.#end(claimed)
    for (const data of events) (socket as unknown as Internals).packet({ type: eventPacket, data })
    for (const room of before) if (!claimed.rooms.joined.has(room)) void socket.leave(room)
    void socket.join([...socket.rooms, ...claimed.rooms.joined.keys()])
    return claimed
  }

  #forget(held: Held): void {
    this.#held.delete(held.sid)
    clearTimeout(held.timer)
    if (held.socket === undefined) this.#backlog.release()
  }

  /** After the current handler, so that one save has all its changes, including those to `socket.data`. */
  #saveSoon(held: Held): void {
    if (held.isDirty || held.isEnded) return
    held.isDirty = true
    clearTimeout(held.timer)
    held.timer = setTimeout(() => this.#saveSoon(held), this.#refreshMs).unref()
    queueMicrotask(() => {
      held.isDirty = false
      if (this.#held.get(held.sid) === held) void this.#save(held, 'connected')
    })
  }

  async #end(held: Held): Promise<void> {
    if (held.isEnded) return
    held.isEnded = true
    await this.#save(held, 'ended')
  }

  async #save(held: Held, wanted: SavedSession['state']): Promise<void> {
    const { link, topic } = this
    const { key, sid, generation, offset, socket, rooms } = held
    const state = held.isEnded ? 'ended' : wanted
    const data: unknown = state === 'ended' ? null : socket ? socket.data : held.data
    const position = socket ? link.position : held.position
    const saved = { state, key, topic, sid, generation, offset, position, membership: rooms.membership, data }
    try {
      await link.publish(topicOfSession(link, key), { kind: 'session', ...saved })
    } catch (error) {
      link.report(`cannot save the session of ${sid}`, error)
      // An earlier save must not be recovered in its place.
      await this.#end(held)
    }
  }
}
