/**
 * Publishes numbered messages at a steady rate, and records which are acknowledged. It never waits for
 * acknowledgements, so the load continues during a failover.
 */
import type { PublisherRecord } from './delivery-audit.js'

/** A demo message's payload, which identifies it without relying on the broker's metadata. */
export interface DemoActivity {
  readonly from: string
  readonly number: number
  readonly [key: string]: unknown
}

/** Publishes a message, and resolves when it is acknowledged. */
export type Send = (activity: DemoActivity) => Promise<unknown>

/** Fine enough that messages flow evenly, rare enough that the demo's own work does not disturb what it measures. */
const wakeEveryMs = 4

export class SteadyPublisher {
  readonly name: string
  #send: Send
  readonly perSecond: number
  #sent = 0
  #acknowledged: number[] = []
  #failures: unknown[] = []
  #timer: NodeJS.Timeout | undefined
  #startedMs = 0
  #sentBefore = 0
  #phase = 0

  constructor(name: string, perSecond: number, send: Send) {
    this.name = name
    this.perSecond = perSecond
    this.#send = send
  }

  /** @param phase fraction of the first interval to skip, from 0 to 1, to stagger publishers that start together */
  start(phase: number): void {
    this.#phase = phase
    this.#startedMs = performance.now()
    this.#sentBefore = this.#sent
    this.#timer = setInterval(() => this.#catchUp(), wakeEveryMs)
  }

  stop(): void {
    clearInterval(this.#timer)
  }

  notes(): PublisherRecord {
    return { name: this.name, sent: this.#sent, acknowledged: this.#acknowledged }
  }

  get unacknowledged(): number {
    return this.#sent - this.#acknowledged.length
  }

  /** The errors with which `send()` rejected. */
  get failures(): readonly unknown[] {
    return this.#failures
  }

  #catchUp(): void {
    const elapsedMs = performance.now() - this.#startedMs
    const due = this.#sentBefore + Math.floor(this.#phase + (elapsedMs * this.perSecond) / 1_000)
    while (this.#sent < due) {
      const number = ++this.#sent
      this.#send({ from: this.name, number }).then(
        () => this.#acknowledged.push(number),
        (failure: unknown) => this.#failures.push(failure),
      )
    }
  }
}
