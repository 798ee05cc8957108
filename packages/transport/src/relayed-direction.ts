/**
 * Forwards bytes from one socket to another, in order and with backpressure. It can be blocked, or given a fixed
 * latency.
 */
import type { Socket } from 'node:net'

/** The most bytes in transit. Beyond this, the sender is no longer read. */
const mostUnderWayBytes = 8_388_608

interface UnderWay {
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
  readonly #underWay: UnderWay[] = []
  #underWayBytes = 0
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
      this.#leave(undefined)
      this.#arrive()
    })
  }

  set(isPassing: boolean, oneWayMs: number): void {
    this.#isPassing = isPassing
    this.#oneWayMs = oneWayMs
    this.#pass()
  }

  #pass(): void {
    this.#arrive()
    while (this.#isPassing && !this.#isSinkFull && this.#underWayBytes < mostUnderWayBytes) {
      const chunk = this.#source.read() as Buffer | null
      if (chunk === null) return
      this.#leave(chunk)
      this.#arrive()
    }
  }

  #leave(chunk: Buffer | undefined): void {
    this.#underWay.push({ dueMs: performance.now() + this.#oneWayMs, chunk })
    this.#underWayBytes += chunk?.length ?? 0
  }

  #arrive(): void {
    while (this.#isPassing && !this.#isSinkFull && this.#underWay.length > 0) {
      const { dueMs, chunk } = this.#underWay[0]!
      const leftMs = dueMs - performance.now()
      if (leftMs > 0) return this.#arriveIn(leftMs)
      this.#underWay.shift()
      this.#underWayBytes -= chunk?.length ?? 0
      if (chunk === undefined) this.#sink.end()
      else if (this.#sink.writable) this.#isSinkFull = !this.#sink.write(chunk)
    }
  }

  #arriveIn(leftMs: number): void {
    this.#arrival ??= setTimeout(() => {
      this.#arrival = undefined
      this.#pass()
    }, Math.ceil(leftMs))
  }
}
