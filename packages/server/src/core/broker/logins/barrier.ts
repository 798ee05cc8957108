/**
 * A read barrier: publishes an empty entry and waits until it is applied. Requests that arrive meanwhile share the next
 * entry, which bounds the entries in flight regardless of login rate and latency.
 */
import type { CommonParts } from '../common/parts.js'

type BarrierNeeds = Pick<CommonParts, 'options' | 'ownEntries' | 'time'>
/** The number of waiting requests at which abandoned ones are first removed. */
const pruneEvery = 1_024

export interface BarrierWaiter {
  isAlive(): boolean
  /** Called when everything logged before the request has been applied. */
  passed(): void
}

export class Barrier {
  /** Start time of the barrier in flight, if any. */
  #begunMs: number | undefined
  #last = 0
  #next: BarrierWaiter[] = []
  #pruneAt = pruneEvery

  constructor(private readonly needs: BarrierNeeds) {}

  ask(waiter: BarrierWaiter): void {
    if (this.#next.length >= this.#pruneAt) {
      this.#next = this.#next.filter((each) => each.isAlive())
      this.#pruneAt = Math.max(pruneEvery, 2 * this.#next.length)
    }
    this.#next.push(waiter)
    if (!this.#isInFlight()) this.#begin()
  }

  /**
   * Whether a barrier entry is pending. One that has timed out does not count, so that a lost entry cannot block later
   * barriers. Its waiters have timed out too.
   */
  #isInFlight(): boolean {
    const { time, options } = this.needs
    return this.#begunMs !== undefined && time.nowMs - this.#begunMs < options.timing.decideWithinMs
  }

  #begin(): void {
    const waiters = this.#next
    this.#next = []
    const number = ++this.#last
    this.#begunMs = this.needs.time.nowMs
    this.needs.ownEntries.publish('barrier', new Uint8Array(0), () => {
      if (number === this.#last) this.#begunMs = undefined
      if (this.#next.length > 0 && !this.#isInFlight()) this.#begin()
      for (const waiter of waiters) if (waiter.isAlive()) waiter.passed()
    })
  }
}
