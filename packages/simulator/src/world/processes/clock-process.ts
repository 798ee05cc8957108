/**
 * A simulated clock server that runs the real state machine. Its upper bound on issued timestamps survives a crash, as
 * it does in a real clock's file.
 */
import { ClockCore, defaultClockCoreOptions, type ClockEffect, type ClockInput } from '@jwp/clock-server/core'
import { ticksPerMs, type ClockMessage, type Timestamp } from '@jwp/protocol'
import { appliesTo, type ClusterRecord, type RecordRequest } from '@jwp/protocol/internal'
import type { Connection, ConnectionEnd } from '../network/connection.js'
import type { Listener } from '../network/network.js'
import type { WorldParts } from '../world-parts.js'
import type { RecordShelf } from './record-shelf.js'

/**
 * Kinds of wrong grant. `twice` repeats the previous grant, `past` is a minute old, and `now-and-then` does either in
 * every third reply.
 */
export type Lie = 'twice' | 'past' | 'now-and-then'

/** The minimum and maximum duration of a durable write, during which the clock may crash. */
const diskMs = [1, 15] as const
const minute = 60_000 * ticksPerMs

export class ClockProcess implements Listener {
  readonly host = 'clock'
  readonly port = 3779
  readonly #parts: WorldParts
  #core: ClockCore | undefined
  #connections = new Map<number, Connection>()
  /** The hosts whose last request was refused. */
  readonly #refused = new Set<string>()
  #nextAsker = 1
  #skewMs = 0
  /** The input received while paused, or undefined while running. */
  #unread: (() => void)[] | undefined
  #lie: Lie | undefined
  #grants = 0
  #before: Timestamp = 0
  /** The upper bound on issued timestamps, as stored on the simulated disk. */
  #ceiling: Timestamp = 0
  /** With `--strict`: the cluster's term, root and in-sync servers, as stored on the simulated disk. */
  record: ClusterRecord | undefined
  /**
   * Whether the clock delays some requests for the strict-mode cluster record beyond their timeout, and loses some
   * answers.
   */
  isErratic = false

  constructor(
    parts: WorldParts,
    private readonly shelf: RecordShelf,
  ) {
    this.#parts = parts
    parts.network.listen(`${this.host}:${this.port}`, this)
  }

  get isAlive(): boolean {
    return this.#core !== undefined
  }

  get isAnswering(): boolean {
    return this.isAlive && this.#unread === undefined
  }

  /**
   * Whether the clock refused this host's last request, as it does if the host's timestamps are days ahead. The host
   * then generates timestamps itself.
   */
  refuses(host: string): boolean {
    return this.#refused.has(host)
  }

  /** `skewMs` is the offset of the machine's wall clock. */
  start(skewMs = 0): void {
    if (this.isAlive) return
    this.#skewMs = skewMs
    this.#core = new ClockCore({ ceiling: this.#ceiling, ...defaultClockCoreOptions })
    this.#parts.observers.clockStarted()
  }

  crash(): void {
    if (!this.isAlive) return
    this.#core = undefined
    this.#unread = undefined
    for (const connection of this.#connections.values()) connection.crashFrom('acceptor')
    this.#connections.clear()
    this.#parts.observers.clockCrashed()
  }

  /** Pauses the clock (SIGSTOP). Its kernel still accepts connections and data, but nothing is answered. */
  pause(): void {
    if (this.isAlive) this.#unread ??= []
  }

  resume(): void {
    const unread = this.#unread ?? []
    this.#unread = undefined
    for (const read of unread) read()
  }

  /** Starts falsifying grants behind the core's back. Undefined stops that. */
  lie(lie: Lie | undefined): void {
    this.#lie = lie
  }

  /** Makes all current connections hang without closing. New connections work. */
  hangConnections(): void {
    for (const connection of this.#connections.values()) connection.hang()
  }

  accept(connection: Connection): ConnectionEnd {
    const asker = this.#nextAsker++
    this.#connections.set(asker, connection)
    return {
      arrived: (frame) => {
        const request = frame as ClockMessage | RecordRequest
        if (request.type === 'RECORD') this.#serveRecord(connection, request)
        if (request.type === 'TIME') this.#handle({ type: 'request', asker, request })
      },
      closed: () => {
        this.#connections.delete(asker)
        this.#handle({ type: 'asker-gone', asker })
      },
    }
  }

  #serveRecord(connection: Connection, request: RecordRequest): void {
    if (this.#unread !== undefined) {
      this.#unread.push(() => this.#serveRecord(connection, request))
      return
    }
    const { queue, random, platform } = this.#parts
    const core = this.#core
    const { nonce, cluster, write } = request
    const isLate = this.isErratic && random.chance(0.2)
    const isLost = this.isErratic && random.chance(0.2)
    queue.after(isLate ? random.between(0, 2_500) : random.between(...diskMs), () => {
      // A write that a crash interrupts may have reached the disk, or etcd.
      if (core !== this.#core && random.chance(0.5)) return
      if (
        cluster === undefined &&
        write !== undefined &&
        appliesTo(this.record, write, (text) => platform.sha256Hex(text))
      )
        this.record = write.record
      const record = cluster === undefined ? this.record : this.shelf.serve(cluster, write)
      if (core === this.#core && !isLost && [...this.#connections.values()].includes(connection))
        connection.send('acceptor', { type: 'RECORD_RESULT', nonce, record })
    })
  }

  #handle(input: ClockInput): void {
    const core = this.#core
    if (core === undefined) return
    if (this.#unread !== undefined) {
      this.#unread.push(() => this.#handle(input))
      return
    }
    for (const effect of core.handle(input, Math.floor(this.#parts.queue.nowMs) + this.#skewMs))
      this.#execute(core, effect)
  }

  #execute(core: ClockCore, effect: ClockEffect): void {
    if (effect.type === 'answer') {
      const { message, asker } = effect
      const connection = this.#connections.get(asker)
      if (connection === undefined) return
      if (message.type === 'TIME_REFUSED') this.#refused.add(connection.diallerHost)
      else this.#refused.delete(connection.diallerHost)
      connection.send('acceptor', message.type === 'GRANT' ? this.#grantToSend(message) : message)
      return
    }
    const { ceiling } = effect
    this.#parts.queue.after(this.#parts.random.between(...diskMs), () => {
      if (core !== this.#core) return
      this.#ceiling = Math.max(this.#ceiling, ceiling)
      this.#handle({ type: 'ceiling-persisted', ceiling })
    })
  }

  /**
   * Returns the timestamp grant to send, falsified if a `clock-lie` fault is active. Only correct grants are reported
   * to the checkers, since detecting wrong ones is the servers' job.
   */
  #grantToSend(grant: Extract<ClockMessage, { type: 'GRANT' }>): ClockMessage {
    const { start, count } = grant
    const before = this.#before
    this.#before = start
    const isLie = this.#lie !== undefined && (this.#lie !== 'now-and-then' || ++this.#grants % 3 === 0)
    if (!isLie) {
      this.#parts.observers.clockGranted(start, count)
      return grant
    }
    const isTwice = this.#lie === 'twice' || (this.#lie === 'now-and-then' && this.#grants % 2 === 0)
    return { ...grant, start: isTwice ? before : Math.max(1, start - minute) }
  }
}
