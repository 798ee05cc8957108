/**
 * The clock's net-ipc links to its clients. Admits and validates their requests, and batches the answers to one read
 * into one frame.
 */
import type { AskerId } from '@jwp/clock-server/core'
import {
  clockMessageFromWire,
  clockMessageToWire,
  MalformedMessage,
  packClockMessage,
  speaksPackedClock,
  type ClockMessage,
} from '@jwp/protocol'
import type { Link } from '@jwp/transport'
import { recordRequestShape, type RecordRequest } from '@jwp/protocol/internal'
import type { ClientInput } from './clock-engine.js'

/**
 * The most requests allowed in one frame. A server has only one open, but a hostile frame could hold tens of thousands
 * and delay other clients.
 */
const maxRequestsPerFrame = 1_024

export class ClientLinks {
  readonly #handle: (input: ClientInput) => void
  readonly #links = new Map<AskerId, Link>()
  /** Links with buffered answers. */
  readonly #unflushed = new Set<Link>()
  /** Links whose last request used the compact encoding. Their timestamps are sent in that encoding too. */
  readonly #packed = new WeakSet<Link>()
  readonly #admitted = new WeakSet<Link>()
  #nextId = 1

  constructor(
    handle: (input: ClientInput) => void,
    private readonly askRecord: (request: RecordRequest, link: Link) => void,
    private readonly whyNotAdmitted: (firstRequest: unknown, link: Link) => string | undefined,
  ) {
    this.#handle = handle
  }

  get size(): number {
    return this.#links.size
  }

  accept(link: Link): void {
    const asker = this.#nextId++
    this.#links.set(asker, link)
    link.onMessages = (messages) => {
      if (messages.length > maxRequestsPerFrame)
        return this.#refuse(asker, link, `more than ${maxRequestsPerFrame} requests in one frame`)
      for (const raw of messages) if (!this.#received(asker, link, raw)) return
    }
    link.onClosed = () => {
      this.#gone(asker)
    }
    // A real server has one request open. A peer that keeps asking without reading the answers would exhaust memory.
    link.onBlocked = () => {
      link.close()
      this.#gone(asker)
    }
  }

  answer(asker: AskerId, message: ClockMessage): void {
    const link = this.#links.get(asker)
    if (link === undefined) return
    link.send(
      message.type === 'GRANT' && this.#packed.has(link)
        ? packClockMessage(message)
        : clockMessageToWire(message),
    )
    // Flush after the current read has been processed, so that all its answers share one frame.
    if (this.#unflushed.size === 0) process.nextTick(this.#flush)
    this.#unflushed.add(link)
  }

  readonly #flush = (): void => {
    for (const link of this.#unflushed) link.flush()
    this.#unflushed.clear()
  }

  closeAll(): void {
    for (const link of this.#links.values()) link.close()
  }

  #received(asker: AskerId, link: Link, raw: unknown): boolean {
    try {
      if (!this.#admitted.has(link)) {
        const info = this.whyNotAdmitted(raw, link)
        if (info !== undefined) {
          this.#refuse(asker, link, info)
          return false
        }
        this.#admitted.add(link)
      }
      if ((raw as { type?: unknown } | null | undefined)?.type === 'RECORD') {
        this.askRecord(recordRequestShape(raw, 'RECORD'), link)
        return true
      }
      const message = clockMessageFromWire(raw)
      if (message.type !== 'TIME')
        throw new MalformedMessage(`unexpected message for a clock: ${message.type}`)
      if (speaksPackedClock(raw)) this.#packed.add(link)
      else this.#packed.delete(link)
      this.#handle({ type: 'request', asker, request: message })
      return true
    } catch (error) {
      if (!(error instanceof MalformedMessage)) throw error
      this.#refuse(asker, link, error.message)
      return false
    }
  }

  #refuse(asker: AskerId, link: Link, info: string): void {
    link.send(clockMessageToWire({ type: 'TIME_REFUSED', nonce: 0, info }))
    link.close()
    this.#gone(asker)
  }

  #gone(asker: AskerId): void {
    this.#links.delete(asker)
    this.#handle({ type: 'asker-gone', asker })
  }
}
