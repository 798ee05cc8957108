/**
 * Simulates an application's processing of received messages: in order, each after a random delay. Messages that are
 * still waiting when the client is killed stay unhandled.
 */
import type { WorldParts } from '../world-parts.js'
import type { Delivery } from './delivery.js'

/** Mean handling delays: none, short, and long enough for confirmations to lag far behind deliveries. */
const pacesMs = [0, 20, 300] as const

export class Handling {
  readonly #parts: WorldParts
  readonly #done: (what: Delivery) => void
  readonly #paceMs: number
  #lastMs = 0

  constructor(parts: WorldParts, done: (what: Delivery) => void) {
    this.#parts = parts
    this.#done = done
    this.#paceMs = parts.random.pick(pacesMs)
  }

  begin(what: Delivery): void {
    const { queue, random } = this.#parts
    this.#lastMs = Math.max(this.#lastMs, queue.nowMs + random.between(0, 2) * this.#paceMs)
    queue.at(this.#lastMs, () => this.#done(what))
  }
}
