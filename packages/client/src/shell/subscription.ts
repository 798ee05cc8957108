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
  readonly #newReader: () => AsyncIterator<Broadcast<T>>
  readonly #end: () => void
  readonly #run: (handler: (message: Broadcast<T>) => unknown) => Promise<void>
  #resolve: () => void = () => undefined
  #reject: (error: Error) => void = () => undefined

  /** Use `connection.subscribe`. */
  constructor(
    filters: readonly string[],
    newReader: () => AsyncIterator<Broadcast<T>>,
    end: () => void,
    run: (handler: (message: Broadcast<T>) => unknown) => Promise<void>,
  ) {
    this.filters = filters
    this.#newReader = newReader
    this.#end = end
    this.#run = run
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
   * Calls the handler for one message at a time, in order, and confirms a message only when its handler has succeeded.
   * Resolves when the subscription ends or the connection closes. `close()` waits for a running handler, so a handler
   * may call it but must not await it.
   *
   * @throws what the handler throws. A durable subscription keeps that message for the next `forEach`, loop or run of
   * the device; any other subscription ends. It also throws the errors of a loop, and BadOption if another handler or
   * loop is reading this subscription
   * @example await connection.subscribe('orders/#', { durable: true }).forEach(({ activity }) => charge(activity))
   */
  forEach(handler: (message: Broadcast<T>) => unknown): Promise<void> {
    return this.#run(handler)
  }

  /**
   * Each message goes to one iterator, and counts as handled when that asks for the next one. Leaving the loop, by `break`
   * or an exception, ends the subscription, unless it is durable: then the next loop or run starts with the same message.
   */
  [Symbol.asyncIterator](): AsyncIterator<Broadcast<T>> {
    return this.#newReader()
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

/** A subscription whose signal was aborted before the call. No server hears of it. */
export function abortedSubscription(filters: readonly string[]): Subscription {
  const reader = { next: () => Promise.resolve({ done: true, value: undefined } as const) }
  const subscription = new Subscription<Activity>(
    filters,
    () => reader,
    () => undefined,
    () => Promise.resolve(),
  )
  subscription.over(new Error('the subscription has ended'))
  return subscription
}
