/**
 * A device's application with one receive loop per durable filter. It opens each after a random delay, reads each at
 * its own pace, and suspends some for a time. A short-lived process leaves some unopened.
 */
import type { Broadcast, ClientInput } from '@jwp/client/core'
import { matchesTopic } from '../checks/topic-matching.js'
import type { WorldParts } from '../world-parts.js'
import { Handling } from './handling.js'

interface Loop {
  readonly filter: string
  readonly handling: Handling
  state: 'unopened' | 'opening' | 'live' | 'suspended'
  /** The messages delivered to the loop. `pending` counts those that it has not handled. */
  readonly got: Set<string>
  pending: number
  /** A suspension is scheduled, so the program is not idle: resuming can write a cursor to the log. */
  willSuspend: boolean
}

export class DurableLoops {
  /** Every message that a loop has handled, as `filter publisher:n`. */
  readonly handled = new Set<string>()
  /** Messages that one filter's receive loop got twice within this client process. */
  readonly repeated: string[] = []
  readonly #parts: WorldParts
  readonly #handle: (input: ClientInput) => void
  readonly #isAlive: () => boolean
  readonly #loops = new Map<number, Loop>()
  #count = 0

  constructor(parts: WorldParts, handle: (input: ClientInput) => void, isAlive: () => boolean) {
    this.#parts = parts
    this.#handle = handle
    this.#isAlive = isAlive
  }

  get whyWaiting(): string | undefined {
    const loops = [...this.#loops.values()]
    const suspending = loops.find(({ willSuspend }) => willSuspend)
    if (suspending !== undefined) return `is about to suspend ${suspending.filter}`
    const loop = loops.find(({ state, pending }) => state !== 'live' || pending > 0)
    return loop && `has ${loop.filter} ${loop.state}, with ${loop.pending} messages to handle`
  }

  /** Creates one receive loop per filter at the first login. Later calls do nothing. */
  start(filters: Iterable<string>): void {
    if (this.#count > 0) return
    const { queue, random } = this.#parts
    for (const filter of filters) {
      const subscription = ++this.#count
      const handling = new Handling(this.#parts, ({ publisher, n, epoch, index }) => {
        if (!this.#isAlive()) return
        loop.pending--
        this.handled.add(`${filter} ${publisher}:${n}`)
        this.#handle({ type: 'handled', epoch, index, subscription })
      })
      const loop: Loop = {
        filter,
        handling,
        state: 'unopened',
        got: new Set(),
        pending: 0,
        willSuspend: false,
      }
      this.#loops.set(subscription, loop)
      queue.after(random.pick([0, 0, 300, 2_500]), () => this.#open(subscription))
    }
  }

  end(filter: string): void {
    for (const [subscription, loop] of this.#loops) {
      if (loop.filter !== filter) continue
      if (loop.state === 'unopened') this.#open(subscription)
      this.#loops.delete(subscription)
      this.#handle({ type: 'unsubscribe', filters: [filter], subscription })
    }
  }

  began(subscription: number): void {
    const loop = this.#loops.get(subscription)
    if (loop?.state !== 'opening') return
    loop.state = 'live'
    const { queue, random } = this.#parts
    loop.willSuspend = random.chance(0.3)
    if (loop.willSuspend) queue.after(random.between(0, 1_000), () => this.#suspend(subscription, loop))
  }

  /** @param only the subscription that a replayed message is for; undefined for a live message */
  deliver(broadcast: Broadcast, only: number | undefined): void {
    const { topic, publisher, n } = broadcast
    if (topic === undefined) return
    for (const [subscription, loop] of this.#loops) {
      if (
        only === undefined
          ? loop.state !== 'live' || !matchesTopic(loop.filter, topic)
          : only !== subscription
      )
        continue
      const key = `${publisher}:${n}`
      if (loop.got.has(key)) this.repeated.push(`${loop.filter} ${key}`)
      loop.got.add(key)
      loop.pending++
      loop.handling.begin({ ...broadcast, text: '' })
    }
  }

  #open(subscription: number): void {
    const loop = this.#loops.get(subscription)
    if (loop?.state !== 'unopened') return
    loop.state = 'opening'
    this.#handle({ type: 'subscribe', filters: [loop.filter], durable: true, subscription })
  }

  #suspend(subscription: number, loop: Loop): void {
    loop.state = 'suspended'
    loop.willSuspend = false
    this.#handle({ type: 'suspend', subscription })
    this.#parts.queue.after(this.#parts.random.between(0, 1_500), () => {
      loop.state = 'opening'
      this.#handle({ type: 'resume', subscription })
    })
  }
}
