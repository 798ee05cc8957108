/** Runs the handlers of `subscription.forEach`. A message counts as handled only when its handler has succeeded. */
import type { Broadcast } from './broadcast.js'
import type { BroadcastQueue } from './broadcast-queue.js'
import { BadOption } from './errors.js'
import { shown } from './shown.js'

type Queue = BroadcastQueue<Broadcast>

export class SubscriptionHandlers {
  /** The queues that `forEach` handlers are reading, each with a promise of the running call, which never rejects. */
  readonly #calls = new Map<Queue, Promise<unknown> | undefined>()
  #isStopped = false

  get isBusy(): boolean {
    return [...this.#calls.values()].some((call) => call !== undefined)
  }

  reads(queue: Queue): boolean {
    return this.#calls.has(queue)
  }

  /** @param reader the subscription's iterator over `queue` */
  async run(
    queue: Queue,
    reader: AsyncIterator<Broadcast>,
    handler: (message: Broadcast) => unknown,
  ): Promise<void> {
    if (typeof handler !== 'function')
      throw new BadOption(`forEach: the handler must be a function, not ${shown(handler)}`)
    if (this.reads(queue) || queue.hasReader) throw alreadyRead()
    this.#calls.set(queue, undefined)
    try {
      for (let next = await reader.next(); next.done !== true; next = await reader.next()) {
        if (this.#isStopped) {
          // The next read waits until the connection has ended, and reports its error.
          queue.putBack()
          queue.stop()
        } else await this.#call(queue, handler, next.value)
      }
    } catch (error) {
      queue.putBack()
      void reader.return?.()
      throw error
    } finally {
      this.#calls.delete(queue)
    }
  }

  /**
   * Rejects iteration while a `forEach` handler reads the queue, since requesting the next message would confirm the
   * handler's current one.
   */
  guard(queue: Queue, reader: AsyncIterator<Broadcast>): AsyncIterator<Broadcast> {
    return {
      next: () => (this.reads(queue) ? Promise.reject(alreadyRead()) : reader.next()),
      return: () => (this.reads(queue) ? Promise.reject(alreadyRead()) : reader.return!()),
    }
  }

  /** Starts no further call, and resolves when the running ones have finished. */
  async stop(): Promise<void> {
    this.#isStopped = true
    for (const call of this.#calls.values()) await call
  }

  async #call(queue: Queue, handler: (message: Broadcast) => unknown, message: Broadcast): Promise<void> {
    let finish!: () => void
    // The call is registered first, because the handler may call `close()`.
    this.#calls.set(queue, new Promise<void>((resolve) => (finish = resolve)))
    try {
      await handler(message)
      queue.settle()
    } finally {
      this.#calls.set(queue, undefined)
      finish()
    }
  }
}

const alreadyRead = (): Error =>
  new BadOption('forEach cannot share a subscription with another handler or loop')
