/**
 * Which client reads the log in which stream, and how far it has come.
 *
 * All clients that are up to date share a stream. A client that is not (just resumed, or its socket is full) has a
 * stream of its own, reads the log from its own position at its own pace, and joins the shared one when it has caught
 * up. A client whose window is full is treated like one whose socket is.
 */
import type { ClientId, LogIndex } from '@jwp/protocol'
import type { ClientState } from '../sessions/client-state.js'
import type { ClientWindows } from '../subscriptions/client-windows.js'
import type { SessionListener } from '../sessions/session-listener.js'
import { earliest } from '../../earliest.js'
import type { TurnTime } from '../../turn-time.js'
import { streamOf, type Stream, type Subscription } from './stream.js'
import { TimesBefore } from './times-before.js'

export interface StreamsNeeds {
  readonly time: TurnTime
  readonly clientWindows: Pick<ClientWindows, 'has' | 'roomOf'>
}

export class Streams implements SessionListener {
  readonly #needs: StreamsNeeds
  #all: Stream[] = []
  readonly #byClient = new Map<ClientId, Stream>()
  readonly #timesBefore: TimesBefore

  constructor(needs: StreamsNeeds) {
    this.#needs = needs
    this.#timesBefore = new TimesBefore(needs.time)
  }

  /** It changes when clients join, leave or part: to do so while walking it, copy it. */
  get all(): readonly Stream[] {
    return this.#all
  }

  /** Clients whose sockets or windows are full. */
  get blockedCount(): number {
    let count = 0
    for (const stream of this.#all) if (this.#isFull(stream)) count += stream.clients.size
    return count
  }

  join(client: ClientId, subscription: Subscription): void {
    this.leave(client)
    this.#add(streamOf(client, subscription, this.#needs.clientWindows.has(client)))
  }

  clientLeft({ id }: ClientState): void {
    this.leave(id)
  }

  leave(client: ClientId): void {
    const stream = this.#byClient.get(client)
    if (stream === undefined) return
    this.#byClient.delete(client)
    this.#timesBefore.forget(client)
    stream.clients.delete(client)
    if (stream.clients.size === 0) this.#all = this.#all.filter((other) => other !== stream)
  }

  /** Its socket is full: from here on it reads at its own pace. */
  blocked(client: ClientId): void {
    const stream = this.#byClient.get(client)
    if (stream !== undefined && !stream.blocked) this.#part(client, stream).blocked = true
  }

  drained(client: ClientId): void {
    const stream = this.#byClient.get(client)
    if (stream === undefined) return
    // What waited has only now left us.
    stream.times.cutTo(stream.before)
    stream.times.wrote(stream.cursor, this.#needs.time.nowMs)
    stream.blocked = false
    stream.before = stream.cursor
  }

  /** Its socket is full: what is only an answer can wait, or need not be given. */
  isBlocked(client: ClientId): boolean {
    return this.#byClient.get(client)?.blocked === true
  }

  /** How far this client was served. */
  position(client: ClientId): LogIndex | undefined {
    return this.#byClient.get(client)?.cursor
  }

  /** The highest place that this client was ever served, in a log that may have been cut since. */
  furthest(client: ClientId): LogIndex {
    const stream = this.#byClient.get(client)
    return stream === undefined ? 0 : Math.max(stream.furthest, stream.cursor)
  }

  /** As `position`, without what is known to wait in its socket. 0: it has no stream. */
  writtenUpTo(client: ClientId): LogIndex {
    const stream = this.#byClient.get(client)
    return stream === undefined ? 0 : stream.blocked ? stream.before : stream.cursor
  }

  /**
   * Of `writtenUpTo` what was written long enough ago for a reading client to have read it: a client that is reset
   * after that has not read for that long.
   */
  settledUpTo(client: ClientId): LogIndex {
    const stream = this.#byClient.get(client)
    if (stream === undefined) return 0
    const settled = this.#timesBefore.of(client, stream).settledAt(this.#needs.time.nowMs)
    return Math.min(settled, this.writtenUpTo(client))
  }

  /** It brings nothing until `release`. */
  hold(client: ClientId): void {
    const stream = this.#byClient.get(client)
    if (stream !== undefined) this.#part(client, stream).isHeld = true
  }

  release(client: ClientId): void {
    const stream = this.#byClient.get(client)
    if (stream !== undefined) stream.isHeld = false
  }

  /** Nothing can be written to it now. */
  isStuck(stream: Stream): boolean {
    return stream.isHeld || this.#isFull(stream)
  }

  /** A socket, or the window of its only client. */
  #isFull(stream: Stream): boolean {
    return stream.blocked || (stream.isWindowed && this.roomIn(stream) === 0)
  }

  /** How many activities it takes. Clients that share a stream have room for all that is applied. */
  roomIn({ isWindowed, clients }: Stream): number {
    if (!isWindowed || clients.size !== 1) return Infinity
    const [only] = clients
    return this.#needs.clientWindows.roomOf(only!)
  }

  /** Who may not have room for all up to here reads alone, up to where the window is full. */
  partThoseWithLittleRoom(applied: LogIndex): void {
    for (const stream of [...this.#all]) {
      if (!stream.isWindowed || stream.cursor >= applied) continue
      for (const client of [...stream.clients]) {
        if (stream.clients.size === 1) break
        if (this.#needs.clientWindows.roomOf(client) < applied - stream.cursor) this.#part(client, stream)
      }
    }
  }

  /** Those that stand at the same place become one. */
  unite(): void {
    if (this.#all.length < 2) return
    const shared = new Map<string, Stream>()
    this.#all = this.#all.filter((stream) => {
      if (this.isStuck(stream) || stream.had !== undefined || stream.skippedRanges.length > 0) return true
      if (stream.owed !== undefined || stream.isListDue || (stream.presenceAfter ?? 0) > stream.cursor)
        return true
      const { format, taken, isWindowed, presenceAfter, cursor } = stream
      const key = `${format} ${taken} ${isWindowed} ${presenceAfter !== undefined} ${cursor}`
      const first = shared.get(key)
      if (first === undefined) {
        shared.set(key, stream)
        return true
      }
      this.#moveAll(stream, first)
      return false
    })
  }

  /** When what was written in a log that ends here now. */
  cutTimesTo(end: LogIndex): void {
    this.#timesBefore.cutTo(end)
    for (const { times } of this.#all) times.cutTo(end)
  }

  forgetSettledTimes(): void {
    this.#timesBefore.forgetSettled()
  }

  #moveAll(from: Stream, to: Stream): void {
    to.tellPlaceMs = earliest(to.tellPlaceMs, from.tellPlaceMs)
    for (const client of from.clients) {
      if (from.format === 'plain') this.#timesBefore.keep(client, from)
      to.clients.add(client)
      to.furthest = Math.max(to.furthest, from.furthest)
      this.#byClient.set(client, to)
    }
  }

  /** It gets a stream of its own. */
  #part(client: ClientId, stream: Stream): Stream {
    const times = this.#timesBefore.of(client, stream).copy()
    this.leave(client)
    const own = { ...stream, clients: new Set([client]), times }
    this.#add(own)
    return own
  }

  #add(stream: Stream): void {
    this.#all.push(stream)
    for (const client of stream.clients) this.#byClient.set(client, stream)
  }
}
