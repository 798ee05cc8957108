/**
 * Keeps reading an MQTT client whose input is paused, because its PINGREQ and acknowledgements follow its messages in the
 * same stream. Those packets are handled at once. All others wait here, undecoded and in order.
 */
import type { LineConnection } from '@jwp/lines'
import type { mqtt } from '@jwp/server/core'
import { Fifo } from '../../../core/protocols/mqtt/fifo.js'
import { isRequest } from '../../../core/protocols/mqtt/is-request.js'
import type { Decoder } from './decoder.js'

/** Reading ahead starts after a pause of this length, well within the shortest keep-alive of one second. */
const checkEveryMs = 200
/** Before CONNACK it starts later, so that a client that half-closes right after CONNECT usually gets its answer. */
const checksBeforeConnack = 5
/** The heap that a waiting buffer takes, rounded up so that short buffers cannot fill the heap. */
const bufferCost = 1_024
/** Waiting input is handled in steps of about one socket read. */
const stepBytes = 65_536

/**
 * The read-ahead memory shared by a server's MQTT clients. A client stops once it holds as much as is still free, so it
 * can take at most half.
 */
export class ReadAheadBudget {
  constructor(public freeBytes = 33_554_432) {}
}

export interface PacketSink {
  isOpen(): boolean
  /** The decoder has completed a packet, and no longer holds its bytes. */
  completed(): void
  handle(packets: readonly mqtt.ClientPacket[]): void
  /** The client has closed its socket, and some of its packets still wait. */
  ending(): void
  /** This many waiting messages will not be handled. */
  dropped(count: number): void
}

export class ReadAhead {
  /** CONNACK has been sent. */
  isAccepted = false
  /** The client has published or subscribed without waiting for CONNACK. */
  #hasPipelined = false
  readonly #waiting = new Fifo<Buffer>()
  #waitingBytes = 0
  #isPaused = false
  #isHandling = false
  #hasEnded = false
  /** Callbacks that report the connection's end, deferred until all waiting input is handled. */
  readonly #reportsOfEnd: (() => void)[] = []
  /** The timer that runs while reading is paused or packets are queued. */
  #timer: NodeJS.Timeout | undefined
  /** How often that timer has fired. */
  #checks = 0

  constructor(
    private readonly connection: Pick<LineConnection, 'abort' | 'blocked' | 'pause' | 'resume'>,
    readonly decoder: Decoder,
    private readonly budget: ReadAheadBudget,
    private readonly sink: PacketSink,
  ) {}

  take(bytes: Buffer): void {
    const { decoder, sink } = this
    if (this.#isFlowing || !this.isAccepted) {
      const packets = decoder.take(bytes)
      if (packets.length > 0) sink.completed()
      if (!this.isAccepted) this.#hasPipelined ||= packets.some(isRequest)
      // Notify the core even without a complete packet: a large one may take longer than the keep-alive interval.
      sink.handle(packets)
      if (this.#isPaused) this.#regulate()
      return
    }
    const { urgent, deferred } = decoder.takeUrgent(bytes)
    if (urgent.length + deferred.length > 0) sink.completed()
    if (deferred.length > 0) {
      this.#waiting.push(deferred)
      this.#count(deferred.length + bufferCost)
    }
    if (urgent.length > 0) sink.handle(urgent)
    this.#regulate()
  }

  /** The client will send no more. @param report is called once no input waits here */
  ended(report: () => void): void {
    this.#hasEnded = true
    if (this.#waiting.length === 0) report()
    else if (this.#reportsOfEnd.push(report) === 1) this.sink.ending()
    this.#regulate()
  }

  discard(): void {
    let count = 0
    while (this.#waiting.length > 0) count += this.decoder.countMessages(this.#waiting.shift()!)
    this.#count(-this.#waitingBytes)
    this.#stopTimer()
    if (count > 0) this.sink.dropped(count)
  }

  pause(): void {
    this.#isPaused = true
    this.#timer ??= setInterval(() => this.#check(), checkEveryMs).unref()
    this.#regulate()
  }

  resume(): void {
    this.#isPaused = false
    this.#handleWaiting()
  }

  get #isFlowing(): boolean {
    return !this.#isPaused && this.#waiting.length === 0
  }

  get #canHandle(): boolean {
    return !this.#isPaused && this.#waiting.length > 0 && this.sink.isOpen()
  }

  #handleWaiting(): void {
    if (this.#isHandling) return
    this.#isHandling = true
    for (let handled = 0; handled < stepBytes && this.#canHandle;) {
      const bytes = this.#waiting.shift()!
      handled += bytes.length + bufferCost
      this.#count(-bytes.length - bufferCost)
      try {
        this.sink.handle(this.decoder.decodeDeferred(bytes))
      } catch (error) {
        this.connection.abort(error)
      }
    }
    this.#isHandling = false
    if (this.#canHandle) setImmediate(() => this.#handleWaiting())
    if (this.#waiting.length === 0) for (const report of this.#reportsOfEnd.splice(0)) report()
    this.#regulate()
  }

  #check(): void {
    if (!this.sink.isOpen()) return this.discard()
    this.#checks++
    this.#regulate()
  }

  #regulate(): void {
    const { connection } = this
    if (this.#isFlowing) this.#stopTimer()
    if (this.#isFlowing || this.#mayReadAhead) connection.resume()
    else connection.pause()
  }

  /**
   * Whether to keep reading from a paused client. That is pointless if its send buffer is full, since it would not get
   * our responses. After it has half-closed, reading on would close the socket before the buffered packets are handled.
   */
  get #mayReadAhead(): boolean {
    if (!this.isAccepted) return this.#awaitsGivingUp
    const isUseful = this.#checks > 0 && !this.connection.blocked && !this.#hasEnded
    return isUseful && this.#waitingBytes < this.budget.freeBytes
  }

  /**
   * A client whose login is slow may close its socket and try another server. Unless that is noticed, its login later
   * takes over the new connection. A client that pipelines its requests does not wait, so it cannot give up.
   */
  get #awaitsGivingUp(): boolean {
    return this.#checks >= checksBeforeConnack && !this.#hasPipelined && this.decoder.partialBytes === 0
  }

  #stopTimer(): void {
    clearInterval(this.#timer)
    this.#timer = undefined
    this.#checks = 0
  }

  #count(bytes: number): void {
    this.#waitingBytes += bytes
    this.budget.freeBytes -= bytes
  }
}
