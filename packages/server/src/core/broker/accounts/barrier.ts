/**
 * A read barrier: publishes an empty entry and waits until it is applied. Requests that arrive meanwhile share the next
 * entry, which bounds the entries in flight regardless of login rate and latency.
 */
import type { TurnTime } from '../../turn-time.js'
import type { ServerOptions } from '../../options.js'
import type { OwnEntries } from '../../replication/log/own-entries.js'

export interface BarrierNeeds {
  readonly time: TurnTime
  readonly options: Pick<ServerOptions, 'timing'>
  readonly ownEntries: Pick<OwnEntries, 'publish'>
}
/** Dead waiters are pruned at this queue length. */
const pruneEvery = 1_024

export interface BarrierWaiter {
  isAlive(): boolean
  /** Everything logged before the request has been applied. */
  passed(): void
}

export class Barrier {
  readonly #needs: BarrierNeeds
  /** Start time of the barrier in flight, if any. */
  #begunMs: number | undefined
  #last = 0
  #next: BarrierWaiter[] = []
  #pruneAt = pruneEvery

  constructor(needs: BarrierNeeds) {
    this.#needs = needs
  }

  ask(waiter: BarrierWaiter): void {
    if (this.#next.length >= this.#pruneAt) {
      this.#next = this.#next.filter((each) => each.isAlive())
      this.#pruneAt = Math.max(pruneEvery, 2 * this.#next.length)
    }
    this.#next.push(waiter)
    if (!this.#isInFlight()) this.#begin()
  }

  /** After the timeout, all waiters have been answered. A lost entry must not block later barriers. */
  #isInFlight(): boolean {
    const { time, options } = this.#needs
    return this.#begunMs !== undefined && time.nowMs - this.#begunMs < options.timing.decideWithinMs
  }

  #begin(): void {
    const waiters = this.#next
    this.#next = []
    const number = ++this.#last
    this.#begunMs = this.#needs.time.nowMs
    this.#needs.ownEntries.publish('barrier', new Uint8Array(0), () => {
      if (number === this.#last) this.#begunMs = undefined
      if (this.#next.length > 0 && !this.#isInFlight()) this.#begin()
      for (const waiter of waiters) if (waiter.isAlive()) waiter.passed()
    })
  }
}
