/** One TCP connection: two pipes, each in order, and the ways in which it can end. */
import type { Random } from '@jwp/protocol'
import type { EventQueue } from '../event-queue.js'

export type HostName = string

/** The part of the simulated network that a connection uses. */
export interface Carrier {
  readonly queue: EventQueue
  readonly random: Random
  latencyMs(from: HostName, to: HostName): number
  /** A frame's transmission time, in addition to the latency. */
  transmissionMs(from: HostName, to: HostName, frame: unknown): number
  isCut(from: HostName, to: HostName): boolean
  /** Calls `retry` when the next partition ends. */
  whenCutsChange(retry: () => void): void
  /** Calls `hurry` when the next bandwidth limit is lifted. */
  whenWide(hurry: () => void): void
  /** Reports each frame and its expected arrival time, for visualisation. */
  readonly frameSent?: ((from: HostName, to: HostName, frame: unknown, arrivesMs: number) => void) | undefined
}

/** The callbacks through which one side of a connection receives the other's data and close. */
export interface ConnectionEnd {
  arrived(frame: unknown): void
  /** Part of a frame has arrived: `share` of it, from 0 to 1, within `forMs`. */
  progressed?(frame: unknown, share: number, forMs: number): void
  /** The peer has closed the connection, or its process has died. */
  closed(info: string): void
  /** After a local close: reports how the connection ended at the peer. */
  over?(info: string): void
}

export type Side = 'dialler' | 'acceptor'

type Item =
  | { readonly frame: unknown }
  | { readonly partOf: unknown; readonly share: number; readonly forMs: number }
  | { readonly end: string }
  | { readonly opened: () => void }

/** Frames that a partition held up arrive with the next retransmission, within this time. */
const retransmissionMs = 200
/** The interval at which parts of a long frame arrive. Well below every heartbeat timeout. */
const partEveryMs = 50

const gracefulClose = 'closed by the other side'

class Pipe {
  readonly #network: Carrier
  readonly #from: HostName
  readonly #to: HostName
  readonly #deliver: (item: Item) => void
  #lastArrivalMs = 0
  #stalled: Item[] = []
  #inFlight: Item[] = []
  #isTrickling = false
  /** Incremented to cancel all scheduled arrivals, for example when a crash discards items. */
  #generation = 0

  constructor(network: Carrier, from: HostName, to: HostName, deliver: (item: Item) => void) {
    this.#network = network
    this.#from = from
    this.#to = to
    this.#deliver = deliver
  }

  send(item: Item): void {
    const { queue } = this.#network
    const beginsMs = Math.max(
      this.#lastArrivalMs,
      queue.nowMs + this.#network.latencyMs(this.#from, this.#to),
    )
    const takesMs = 'frame' in item ? this.#network.transmissionMs(this.#from, this.#to, item.frame) : 0
    this.#lastArrivalMs = beginsMs + takesMs
    this.#inFlight.push(item)
    if ('frame' in item && takesMs > 0) this.#trickle(item.frame, beginsMs, takesMs)
    this.#schedule(this.#lastArrivalMs)
    if ('frame' in item) this.#network.frameSent?.(this.#from, this.#to, item.frame, this.#lastArrivalMs)
  }

  /** Drops the last items in flight after a crash, as when a reset overtakes buffered data. */
  loseTail(count: number): void {
    this.#generation++
    const kept = this.#inFlight.slice(0, Math.max(0, this.#inFlight.length - count))
    this.#inFlight = kept
    // The dead process's remaining data is sent without the bandwidth limit.
    if (this.#isTrickling) {
      const { queue } = this.#network
      this.#lastArrivalMs = queue.nowMs + this.#network.latencyMs(this.#from, this.#to)
    }
    for (let k = 0; k < kept.length; k++) this.#schedule(this.#lastArrivalMs)
  }

  get underWayCount(): number {
    return this.#inFlight.length
  }

  stop(): void {
    this.#generation++
    this.#inFlight = []
    this.#stalled = []
  }

  /** Delivers a long frame in parts, and speeds up if the bandwidth limit is lifted. */
  #trickle(frame: unknown, beginsMs: number, takesMs: number): void {
    const generation = this.#generation
    this.#isTrickling = true
    for (let atMs = beginsMs + partEveryMs; atMs < this.#lastArrivalMs; atMs += partEveryMs) {
      this.#network.queue.at(atMs, () => {
        if (generation !== this.#generation || this.#stalled.length > 0) return
        const forMs = atMs - beginsMs
        if (!this.#network.isCut(this.#from, this.#to))
          this.#deliver({ partOf: frame, share: forMs / takesMs, forMs })
      })
    }
    this.#network.whenWide(() => this.#hurry())
  }

  #hurry(): void {
    this.#isTrickling = false
    if (this.#inFlight.length === 0) return
    this.#generation++
    this.#lastArrivalMs = this.#network.queue.nowMs + this.#network.latencyMs(this.#from, this.#to)
    for (let k = 0; k < this.#inFlight.length; k++) this.#schedule(this.#lastArrivalMs)
  }

  #schedule(atMs: number): void {
    const generation = this.#generation
    this.#network.queue.at(atMs, () => {
      if (generation === this.#generation) this.#arrive()
    })
  }

  #arrive(): void {
    const item = this.#inFlight.shift()
    if (item === undefined) return
    if (this.#stalled.length === 0 && !this.#network.isCut(this.#from, this.#to)) this.#deliver(item)
    else this.#stall(item)
  }

  #stall(item: Item): void {
    this.#stalled.push(item)
    if (this.#stalled.length === 1) this.#network.whenCutsChange(() => this.#retry())
  }

  #retry(): void {
    if (this.#stalled.length === 0) return
    if (this.#network.isCut(this.#from, this.#to)) {
      this.#network.whenCutsChange(() => this.#retry())
      return
    }
    const { queue, random } = this.#network
    this.#inFlight = [...this.#stalled, ...this.#inFlight]
    const waiting = this.#stalled.length
    this.#stalled = []
    const atMs =
      queue.nowMs + random.between(0, retransmissionMs) + this.#network.latencyMs(this.#from, this.#to)
    this.#lastArrivalMs = Math.max(this.#lastArrivalMs, atMs)
    // Reschedule all items, so that later ones cannot overtake those that were held up.
    this.#generation++
    for (let k = 0; k < this.#inFlight.length; k++) this.#schedule(k < waiting ? atMs : this.#lastArrivalMs)
  }
}

export class Connection {
  readonly diallerHost: HostName
  readonly acceptorHost: HostName
  dialler: ConnectionEnd | undefined
  acceptor: ConnectionEnd | undefined
  readonly #up: Pipe
  readonly #down: Pipe
  readonly #network: Carrier
  readonly #open = { dialler: true, acceptor: true }
  /** When each side closed the connection gracefully, until it learns how the peer's end closed. */
  readonly #closedMs: { dialler?: number; acceptor?: number } = {}
  #isEstablished = false
  #hangs = false

  constructor(network: Carrier, diallerHost: HostName, acceptorHost: HostName) {
    this.#network = network
    this.diallerHost = diallerHost
    this.acceptorHost = acceptorHost
    this.#up = new Pipe(network, diallerHost, acceptorHost, (item) => this.#deliver('acceptor', item))
    this.#down = new Pipe(network, acceptorHost, diallerHost, (item) => this.#deliver('dialler', item))
  }

  /**
   * Completes the TCP handshake. `opened` is called at the connecting side before any data from the accepting side
   * arrives.
   */
  answerDial(opened: () => void): void {
    this.#down.send({ opened })
  }

  /**
   * Silently drops all further traffic, as when a NAT forgets the connection. Has no effect before the connection is
   * established, since the dialler would retry.
   */
  hang(): void {
    if (!this.#isEstablished) return
    this.#hangs = true
    this.#up.stop()
    this.#down.stop()
  }

  /** Resets the connection from the network: both sides are notified, and data in flight is lost. */
  reset(): void {
    if (!this.#isEstablished || this.#hangs) return
    this.hang()
    const { diallerHost, acceptorHost } = this
    const tell = (side: Side, afterMs: number): void =>
      this.#network.queue.after(afterMs, () => this.#deliver(side, { end: 'connection reset' }))
    tell('dialler', this.#network.latencyMs(acceptorHost, diallerHost))
    tell('acceptor', this.#network.latencyMs(diallerHost, acceptorHost))
  }

  send(from: Side, frame: unknown): void {
    if (this.#open[from]) this.#put(from, { frame })
  }

  /** Closes gracefully, after the data already sent. The closing side then only learns of the peer's close. */
  closeFrom(side: Side): void {
    if (!this.#open[side]) return
    this.#open[side] = false
    this.#closedMs[side] = this.#network.queue.nowMs
    this.#put(side, { end: gracefulClose })
  }

  /** The process on this side is gone. */
  crashFrom(side: Side): void {
    if (!this.#open[side]) return
    this.#open[side] = false
    const pipe = this.#pipeFrom(side)
    const { random } = this.#network
    if (random.chance(0.5)) pipe.loseTail(random.below(pipe.underWayCount + 1))
    this.#put(side, { end: 'connection reset' })
  }

  #put(from: Side, item: Item): void {
    if (!this.#hangs) this.#pipeFrom(from).send(item)
  }

  #pipeFrom(side: Side): Pipe {
    return side === 'dialler' ? this.#up : this.#down
  }

  #deliver(side: Side, item: Item): void {
    const end = this.#endOf(side)
    if (!this.#open[side]) {
      if ('end' in item) this.#over(side, item.end)
      return
    }
    if ('frame' in item) end?.arrived(item.frame)
    else if ('partOf' in item) end?.progressed?.(item.partOf, item.share, item.forMs)
    else if ('opened' in item) {
      this.#isEstablished = true
      item.opened()
    } else {
      this.#open[side] = false
      this.#pipeFrom(side).stop()
      end?.closed(item.end)
      if (item.end === gracefulClose) this.#answerEnd(side)
    }
  }

  /** This side's kernel acknowledges the peer's close. The reply takes as long as the close did. */
  #answerEnd(side: Side): void {
    const other = side === 'dialler' ? 'acceptor' : 'dialler'
    const { queue } = this.#network
    const closedMs = this.#closedMs[other]
    if (closedMs !== undefined) queue.after(queue.nowMs - closedMs, () => this.#over(other, gracefulClose))
  }

  #over(side: Side, info: string): void {
    if (this.#closedMs[side] === undefined) return
    delete this.#closedMs[side]
    this.#endOf(side)?.over?.(info)
  }

  #endOf(side: Side): ConnectionEnd | undefined {
    return side === 'dialler' ? this.dialler : this.acceptor
  }
}
