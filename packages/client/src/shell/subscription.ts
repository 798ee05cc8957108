/** The result of `connection.subscribe`: the messages of some topics, in log order. */
import type { Activity } from '@jwp/protocol'
import type { Broadcast } from './broadcast.js'

export class Subscription<T = Activity> implements AsyncIterable<Broadcast<T>> {
  readonly filters: readonly string[]
  /**
   * Resolves when a server has confirmed the filters: every matching message published from then on is delivered.
   * Rejects if the connection closes first. Awaiting it is optional.
   */
  readonly ready: Promise<void>
  readonly #reader: AsyncIterator<Broadcast<T>>
  readonly #end: () => void
  #resolve: () => void = () => undefined
  #reject: (error: Error) => void = () => undefined

  /** Use `connection.subscribe`. */
  constructor(filters: readonly string[], reader: AsyncIterator<Broadcast<T>>, end: () => void) {
    this.filters = filters
    this.#reader = reader
    this.#end = end
    this.ready = new Promise((resolve, reject) => {
      this.#resolve = resolve
      this.#reject = reject
    })
    this.ready.catch(() => undefined)
  }

  /**
   * Ends the subscription, and deletes it if it is durable. Buffered messages can still be read; then the loop ends.
   */
  unsubscribe(): void {
    this.#end()
  }

  /**
   * Each message goes to one iterator. Leaving the loop with `break` ends the subscription, unless it is durable: then
   * the next loop continues from there.
   */
  [Symbol.asyncIterator](): AsyncIterator<Broadcast<T>> {
    return this.#reader
  }

  /** @internal */
  confirmed(): void {
    this.#resolve()
  }

  /** @internal */
  over(error: Error): void {
    this.#reject(error)
  }
}
