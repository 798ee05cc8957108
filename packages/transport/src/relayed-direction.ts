/**
 * Forwards bytes from one socket to another, in order and with backpressure. It can be blocked, or given a fixed
 * latency.
 */
import type { Socket } from 'node:net'

/** The most bytes in transit. Beyond this, the sender is no longer read. */
const maxInTransitBytes = 8_388_608

interface InTransit {
  readonly dueMs: number
  /** Undefined marks the end of the stream. */
  readonly chunk: Buffer | undefined
}

export class RelayedDirection {
  readonly #source: Socket
  readonly #sink: Socket
  #isPassing = true
  #oneWayMs = 0
  #isSinkFull = false
  readonly #inTransit: InTransit[] = []
  #inTransitBytes = 0
  #arrival: NodeJS.Timeout | undefined

  constructor(source: Socket, sink: Socket) {
    this.#source = source
    this.#sink = sink
    source.on('readable', () => {
      this.#pass()
    })
    sink.on('drain', () => {
      this.#isSinkFull = false
      this.#pass()
    })
    source.once('end', () => {
      this.#enqueue(undefined)
      this.#deliver()
    })
  }

  set(isPassing: boolean, oneWayMs: number): void {
    this.#isPassing = isPassing
    this.#oneWayMs = oneWayMs
    this.#pass()
  }

  #pass(): void {
    this.#deliver()
    while (this.#isPassing && !this.#isSinkFull && this.#inTransitBytes < maxInTransitBytes) {
      const chunk = this.#source.read() as Buffer | null
      if (chunk === null) return
      this.#enqueue(chunk)
      this.#deliver()
    }
  }

  #enqueue(chunk: Buffer | undefined): void {
    this.#inTransit.push({ dueMs: performance.now() + this.#oneWayMs, chunk })
    this.#inTransitBytes += chunk?.length ?? 0
  }

  #deliver(): void {
    while (this.#isPassing && !this.#isSinkFull && this.#inTransit.length > 0) {
      const { dueMs, chunk } = this.#inTransit[0]!
      const leftMs = dueMs - performance.now()
      if (leftMs > 0) return this.#deliverIn(leftMs)
      this.#inTransit.shift()
      this.#inTransitBytes -= chunk?.length ?? 0
      if (chunk === undefined) this.#sink.end()
      else if (this.#sink.writable) this.#isSinkFull = !this.#sink.write(chunk)
    }
  }

  #deliverIn(leftMs: number): void {
    this.#arrival ??= setTimeout(() => {
      this.#arrival = undefined
      this.#pass()
    }, Math.ceil(leftMs))
  }
}
