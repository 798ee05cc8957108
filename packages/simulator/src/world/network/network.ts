/**
 * A simulated network. Every pair of hosts has its own latency, with jitter, and connections keep their order like TCP.
 * A dead process resets its connections and refuses new ones. A partition silently blocks one or both directions, and
 * frames in flight arrive after it ends.
 */
import { Random } from '@jwp/protocol'
import type { EventQueue } from '../event-queue.js'
import { Connection, type Carrier, type ConnectionEnd, type HostName } from './connection.js'
import { frameBytes } from './frame-bytes.js'

/** What listens at an address. */
export interface Listener {
  readonly host: HostName
  /** Whether connections are accepted. That includes a paused process, whose kernel still accepts them. */
  readonly isAlive: boolean
  accept(connection: Connection, kind: ConnectionKind): ConnectionEnd
}

export type ConnectionKind = 'server' | 'client' | 'mqtt' | 'clock'

export interface NetworkShape {
  /** One way, in milliseconds: each pair of hosts draws its own from this range. */
  readonly latencyMs: readonly [number, number]
  /** Part of the latency that each frame adds at random, 0 to 1. */
  readonly jitter: number
  /** The share of frames that are lost and retransmitted, which also delays the frames behind them. Default 0. */
  readonly loss?: number
  /**
   * A proxy accepts connections during a partition, so the wait counts towards the handshake's round trip. Default
   * false.
   */
  readonly hasProxies?: boolean
}

export interface Dialling {
  /** Exactly one of `opened` and `failed` is called, once. */
  opened(connection: Connection, roundTripMs: number): ConnectionEnd
  failed(why: 'refused' | 'unreachable', info: string): void
}

/** Linux gives up a connection attempt much later; the shell does not wait for that. */
const connectTimeoutMs = 3_000
const synRetryMs = 1_000
/** TCP's minimum retransmission timeout of 200 ms, scaled down like the simulated heartbeat timeout. */
const leastRetransmissionMs = 80

export class Network implements Carrier {
  readonly queue: EventQueue
  readonly random: Random
  readonly #shape: NetworkShape
  readonly #seed: number
  readonly #listeners = new Map<string, Listener>()
  readonly #baseLatencies = new Map<HostName, Map<HostName, number>>()
  readonly #cuts = new Set<(from: HostName, to: HostName) => boolean>()
  readonly #slow = new Map<HostName, number>()
  readonly #slowLinks = new Map<string, number>()
  readonly #stalled = new Set<() => void>()
  readonly #narrow = new Map<HostName, number>()
  readonly #narrowClients = new Map<HostName, number>()
  readonly #hurries = new Set<() => void>()

  frameSent: Carrier['frameSent']
  /** By pair of hosts: a frame that left while one of them was slow is in flight until then. */
  readonly #slowedUntilMs = new Map<string, number>()

  constructor(queue: EventQueue, shape: NetworkShape, seed: number) {
    this.queue = queue
    this.#shape = shape
    this.#seed = seed
    this.random = new Random(seed)
  }

  listen(endpoint: string, listener: Listener): void {
    this.#listeners.set(endpoint, listener)
  }

  /** Blocks traffic between the hosts that `isCut` matches, until the returned function is called. */
  cut(isCut: (from: HostName, to: HostName) => boolean): () => void {
    this.#cuts.add(isCut)
    return () => {
      this.#cuts.delete(isCut)
      const stalled = [...this.#stalled]
      this.#stalled.clear()
      for (const retry of stalled) retry()
    }
  }

  /** Multiplies the latency of all this host's traffic. A factor of 1 restores it. */
  slowDown(host: HostName, factor: number): void {
    if (factor === 1) this.#slow.delete(host)
    else this.#slow.set(host, factor)
  }

  /** Multiplies the latency between two hosts. A factor of 1 restores it. */
  slowLink(one: HostName, other: HostName, factor: number): void {
    if (factor === 1) this.#slowLinks.delete(pairOf(one, other))
    else this.#slowLinks.set(pairOf(one, other), factor)
  }

  /** Limits the bandwidth of this host's server links, until the returned function is called. */
  narrow(host: HostName, bytesPerMs: number): () => void {
    this.#narrow.set(host, bytesPerMs)
    return () => {
      if (this.#narrow.get(host) !== bytesPerMs) return
      this.#narrow.delete(host)
      const hurries = [...this.#hurries]
      this.#hurries.clear()
      for (const hurry of hurries) hurry()
    }
  }

  /** Limits the bandwidth of this client's connections for good. */
  narrowClient(host: HostName, bytesPerMs: number): void {
    this.#narrowClients.set(host, bytesPerMs)
  }

  /** A frame's transmission time, in addition to the latency. */
  transmissionMs(from: HostName, to: HostName, frame: unknown): number {
    if (typeof frame === 'string')
      return frame.length / (this.#narrowClients.get(from) ?? this.#narrowClients.get(to) ?? Infinity)
    if (this.#narrow.size === 0) return 0
    const bytesPerMs = Math.min(this.#narrow.get(from) ?? Infinity, this.#narrow.get(to) ?? Infinity)
    return bytesPerMs === Infinity ? 0 : frameBytes(frame) / bytesPerMs
  }

  /** Calls `hurry` when the next bandwidth limit is lifted. */
  whenWide(hurry: () => void): void {
    this.#hurries.add(hurry)
  }

  isCut(from: HostName, to: HostName): boolean {
    for (const isCut of this.#cuts) if (isCut(from, to)) return true
    return false
  }

  /** Calls `retry` when the next partition ends. */
  whenCutsChange(retry: () => void): void {
    this.#stalled.add(retry)
  }

  latencyMs(from: HostName, to: HostName): number {
    let base = this.#baseLatencyMs(from, to) * (1 + this.#shape.jitter * this.random.next())
    const { loss = 0 } = this.#shape
    // Each loss costs a round trip, and at least the minimum retransmission timeout.
    while (loss > 0 && this.random.chance(loss))
      base += Math.max(leastRetransmissionMs, 2 * this.#baseLatencyMs(from, to))
    if (this.#slowLinks.size > 0) base *= this.#slowLinks.get(pairOf(from, to)) ?? 1
    const takesMs = base * (this.#slow.get(from) ?? 1) * (this.#slow.get(to) ?? 1)
    if (takesMs > base)
      this.#slowedUntilMs.set(
        pairOf(from, to),
        Math.max(this.slowedUntilMs(from, to), this.queue.nowMs + takesMs),
      )
    return takesMs
  }

  slowedUntilMs(one: HostName, other: HostName): number {
    return this.#slowedUntilMs.get(pairOf(one, other)) ?? 0
  }

  /** @returns a function that gives the attempt up; nothing is reported afterwards. */
  dial(from: HostName, endpoint: string, kind: ConnectionKind, dialling: Dialling): () => void {
    const { queue } = this
    const dialledMs = queue.nowMs
    const deadlineMs = dialledMs + connectTimeoutMs
    let isOver = false
    const fail = (why: 'refused' | 'unreachable', info: string): void => {
      if (isOver) return
      isOver = true
      dialling.failed(why, info)
    }
    const syn = (): void => {
      if (isOver) return
      const askedMs = this.#shape.hasProxies === true ? dialledMs : queue.nowMs
      const listener = this.#listeners.get(endpoint)
      const to = listener?.host ?? endpoint
      queue.after(this.latencyMs(from, to), () => {
        if (isOver) return
        if (this.isCut(from, to) || this.isCut(to, from)) {
          if (queue.nowMs + synRetryMs < deadlineMs) queue.after(synRetryMs, syn)
          else queue.at(deadlineMs, () => fail('unreachable', 'no answer to the connection attempt'))
          return
        }
        const current = this.#listeners.get(endpoint)
        if (current?.isAlive !== true) {
          queue.after(this.latencyMs(to, from), () => fail('refused', `nothing listens at ${endpoint}`))
          return
        }
        const connection = new Connection(this, from, to)
        connection.dialler = { arrived: () => undefined, closed: (info) => fail('refused', info) }
        connection.answerDial(() => {
          if (isOver) connection.closeFrom('dialler')
          else {
            isOver = true
            connection.dialler = dialling.opened(connection, queue.nowMs - askedMs)
          }
        })
        connection.acceptor = current.accept(connection, kind)
      })
    }
    syn()
    return () => {
      isOver = true
    }
  }

  /** Derived from the seed and the pair of hosts alone, so that it does not depend on which host sends first. */
  #baseLatencyMs(from: HostName, to: HostName): number {
    let known = this.#baseLatencies.get(from)
    if (known === undefined) this.#baseLatencies.set(from, (known = new Map<HostName, number>()))
    let base = known.get(to)
    if (base === undefined) {
      const key = pairOf(from, to)
      let hash = this.#seed
      for (let i = 0; i < key.length; i++) hash = Math.imul(hash ^ key.charCodeAt(i), 0x01000193)
      const [low, high] = this.#shape.latencyMs
      known.set(to, (base = new Random(hash).between(low, high)))
    }
    return base
  }
}

const pairOf = (one: HostName, other: HostName): string =>
  one < other ? `${one} ${other}` : `${other} ${one}`
