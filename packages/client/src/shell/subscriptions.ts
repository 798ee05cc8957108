/** The subscriptions of one connection. Routes each message with a topic to those that match. */
import { filterMatches } from '@jwp/protocol'
import type { Broadcast } from './broadcast.js'
import { BroadcastQueue } from './broadcast-queue.js'
import type { Subscription } from './subscription.js'
import { SubscriptionHandle } from './subscription-handle.js'
import { SubscriptionHandlers } from './subscription-handlers.js'

export interface SubscriptionsNeeds {
  /** The limits of each subscription's queue. */
  readonly limits: { readonly maxWaiting: number; readonly maxBytes: number }
  /** Called when a queue becomes full or regains capacity. */
  readonly onFull: (queue: object, isFull: boolean, hasBytesLeft?: boolean) => void
  readonly onHandled: (broadcast: Broadcast) => void
  readonly onEnded: (filters: readonly string[], number: number) => void
  /** A durable subscription is full and has no loop, or is being read again. */
  readonly onSuspended: (number: number, isSuspended: boolean) => void
}

interface Reader {
  /** The current handle. A durable subscription gets a new one when it is reopened with or after a signal. */
  handle: SubscriptionHandle
  readonly queue: BroadcastQueue<Broadcast>
  readonly isDurable: boolean
  /** The subscription has received its retained and replayed messages, and is live. */
  hasBegun: boolean
  /** A `for await` loop is currently reading the subscription. */
  hasLoop: boolean
  /** The subscription's last loop or handler has ended, and the program has not reopened it. */
  isLeft: boolean
  /** Resolves when the handler of an aborted handle has finished. Undefined if none is running. */
  finishing: Promise<void> | undefined
  /** A suspended subscription gets no messages, and holds back neither the connection nor the device's cursor. */
  isSuspended: boolean
  isReady: boolean
  /** The subscription is receiving history or retained messages, which its cursor does not cover. */
  isInHistory: boolean
}

/** The maximum number of topics whose matching queues are cached. */
const maxCachedTopics = 10_000

export class Subscriptions {
  readonly handlers = new SubscriptionHandlers()
  readonly #needs: SubscriptionsNeeds
  /** Keyed by the subscription id that the core uses. */
  readonly #readers = new Map<number, Reader>()
  #count = 0
  /** How many subscriptions hold each filter. */
  readonly #holders = new Map<string, number>()
  readonly #queuesByTopic = new Map<string, readonly BroadcastQueue<Broadcast>[]>()
  /** Subscriptions whose full queues apply backpressure to the connection. */
  readonly #full = new Set<number>()
  readonly #handled = new Map<number, Broadcast>()

  constructor(needs: SubscriptionsNeeds) {
    this.#needs = needs
  }

  get filters(): ReadonlyMap<string, unknown> {
    return this.#holders
  }

  /**
   * @param isDurable the subscription survives the end of a loop
   * @returns the subscription and its id
   */
  add(
    filters: readonly string[],
    isDurable: boolean,
    signal?: AbortSignal,
  ): { subscription: Subscription; number: number } {
    const { limits, onHandled } = this.#needs
    const number = ++this.#count
    const queue: BroadcastQueue<Broadcast> = new BroadcastQueue(
      limits,
      (isFull, hasBytesLeft) => this.#filled(number, isFull, hasBytesLeft),
      () => this.#remove(number),
      (broadcast) => {
        if (broadcast.past === undefined) this.#handled.set(number, broadcast)
        onHandled(broadcast)
      },
    )
    const handle = this.#newHandle(number, filters, { queue, isDurable }, signal)
    this.#readers.set(number, {
      handle,
      queue,
      isDurable,
      hasBegun: false,
      hasLoop: false,
      isLeft: false,
      finishing: undefined,
      isSuspended: false,
      isReady: false,
      isInHistory: false,
    })
    for (const filter of filters) this.#holders.set(filter, (this.#holders.get(filter) ?? 0) + 1)
    for (const other of this.#full) this.#suspendIfIdle(other)
    return { subscription: handle.subscription, number }
  }

  /**
   * Returns the existing durable subscription with exactly these filters, if its loop or handler has ended. It is
   * reused because its queue holds the next messages, which a new subscription would skip.
   */
  reopen(filters: readonly string[], signal?: AbortSignal): Subscription | undefined {
    for (const [number, reader] of this.#readers) {
      const own = reader.handle.subscription.filters
      if (!reader.isLeft || own.length !== filters.length || !own.every((each) => filters.includes(each)))
        continue
      reader.isLeft = false
      if (signal !== undefined || reader.handle.hasSignal) {
        reader.handle.retire()
        reader.handle = this.#newHandle(number, own, reader, signal)
        if (reader.isReady) reader.handle.subscription.confirmed()
      }
      return reader.handle.subscription
    }
    return undefined
  }

  /** Queues a live message for all matching subscriptions. Returns false if there is none. */
  deliver(broadcast: Broadcast, bytes: number): boolean {
    const queues = this.#queuesFor(broadcast.topic!)
    for (const queue of queues) queue.push(broadcast, bytes)
    return queues.length > 0
  }

  /** For each subscription, the last message that it has handled since the previous call. */
  takeHandled(): readonly (readonly [number: number, last: Broadcast])[] {
    const handled = [...this.#handled]
    this.#handled.clear()
    return handled
  }

  /** Queues a retained or replayed message for one subscription. */
  deliverPast(number: number, broadcast: Broadcast, bytes: number): void {
    const reader = this.#readers.get(number)
    if (reader === undefined) return
    if (broadcast.removed === undefined || broadcast.past !== 'retained')
      reader.isInHistory = broadcast.past !== undefined
    reader.queue.push(broadcast, bytes)
  }

  ready(number: number): void {
    const reader = this.#readers.get(number)
    if (reader === undefined) return
    reader.isReady = true
    reader.handle.subscription.confirmed()
  }

  /** Switches the subscription to live delivery. */
  began(number: number): void {
    const reader = this.#readers.get(number)
    if (reader === undefined) return
    reader.hasBegun = !reader.isSuspended
    reader.isInHistory = false
    this.#queuesByTopic.clear()
  }

  /** Ends, with this error, every subscription that has one of the denied filters. */
  denied(filters: readonly string[], error: Error): void {
    for (const [number, { handle }] of [...this.#readers])
      if (handle.subscription.filters.some((filter) => filters.includes(filter))) this.#remove(number, error)
  }

  /**
   * The oldest unhandled message of each subscription. Retained and replayed messages are not part of the backlog, and
   * are ignored.
   */
  open(): Broadcast[] {
    const oldest = [...this.#readers.values()].map(({ queue, isSuspended }) =>
      isSuspended ? undefined : queue.oldestOf(({ past }) => past === undefined),
    )
    return oldest.filter((broadcast) => broadcast !== undefined)
  }

  /** Counts the current message of each loop as handled, unless the cluster would deliver it again. */
  settle(): void {
    for (const { queue, isDurable } of this.#readers.values())
      if (!isDurable && !this.handlers.reads(queue)) queue.settle()
  }

  /** The queues whose unhandled messages go to the device's next run. */
  get durableQueues(): BroadcastQueue<Broadcast>[] {
    return [...this.#readers.values()].filter(({ isDurable }) => isDurable).map(({ queue }) => queue)
  }

  end(error: Error | undefined): void {
    for (const { handle, queue } of this.#readers.values()) {
      queue.end(error)
      handle.end(error ?? new Error('the connection was closed'))
    }
  }

  #newHandle(
    number: number,
    filters: readonly string[],
    { queue, isDurable }: Pick<Reader, 'isDurable' | 'queue'>,
    signal: AbortSignal | undefined,
  ): SubscriptionHandle {
    const handle: SubscriptionHandle = new SubscriptionHandle(filters, signal, {
      queue,
      readerFor: (loop) =>
        isDurable ? keptOpen(queue, loop, (hasLoop) => this.#looping(number, hasLoop)) : queue,
      handlers: this.handlers,
      finishing: () => this.#readers.get(number)?.finishing,
      unsubscribe: () => {
        if (this.#readers.get(number)?.handle === handle) this.#remove(number)
      },
      onAborted: (running) => (isDurable ? this.#leave(number, running) : void queue.return()),
    })
    return handle
  }

  /** Ends the loop or handler of a durable subscription whose signal was aborted. */
  #leave(number: number, running: Promise<unknown> | undefined): void {
    const reader = this.#readers.get(number)!
    reader.queue.dismissReaders()
    if (running !== undefined)
      reader.finishing ??= running.then(() => {
        reader.finishing = undefined
      })
    else if (reader.finishing === undefined) reader.queue.putBackAll()
    this.#looping(number, false)
  }

  #looping(number: number, hasLoop: boolean): void {
    const reader = this.#readers.get(number)
    if (reader === undefined) return
    reader.hasLoop = hasLoop
    reader.isLeft = !hasLoop
    if (!hasLoop) this.#suspendIfIdle(number)
  }

  #filled(number: number, isFull: boolean, hasBytesLeft: boolean): void {
    const reader = this.#readers.get(number)
    if (reader === undefined) return
    if (reader.isSuspended) {
      if (isFull) return
      reader.isSuspended = false
      return this.#needs.onSuspended(number, false)
    }
    if (isFull) this.#full.add(number)
    else this.#full.delete(number)
    if (!this.#suspendIfIdle(number)) this.#needs.onFull(reader.queue, isFull, hasBytesLeft)
  }

  #suspendIfIdle(number: number): boolean {
    const reader = this.#readers.get(number)!
    if (!reader.isDurable || reader.hasLoop || !this.#full.has(number)) return false
    if (this.#readers.size === 1 && !reader.handle.isRetired) return false
    if (!reader.isReady || reader.isInHistory) return false
    this.#full.delete(number)
    reader.isSuspended = true
    reader.hasBegun = false
    this.#queuesByTopic.clear()
    this.#needs.onSuspended(number, true)
    this.#needs.onFull(reader.queue, false)
    return true
  }

  #remove(number: number, error?: Error): void {
    const reader = this.#readers.get(number)
    if (reader === undefined) return
    const { queue, handle } = reader
    const { subscription } = handle
    this.#readers.delete(number)
    this.#full.delete(number)
    for (const filter of subscription.filters) {
      const others = this.#holders.get(filter)! - 1
      if (others > 0) this.#holders.set(filter, others)
      else this.#holders.delete(filter)
    }
    this.#queuesByTopic.clear()
    queue.end(error)
    this.#needs.onFull(queue, false)
    handle.end(error ?? new Error('the subscription has ended'))
    this.#needs.onEnded(subscription.filters, number)
  }

  #queuesFor(topic: string): readonly BroadcastQueue<Broadcast>[] {
    let queues = this.#queuesByTopic.get(topic)
    if (queues !== undefined) return queues
    queues = [...this.#readers.values()]
      .filter(
        ({ handle, hasBegun }) =>
          hasBegun && handle.subscription.filters.some((each) => filterMatches(each, topic)),
      )
      .map(({ queue }) => queue)
    if (this.#queuesByTopic.size >= maxCachedTopics) this.#queuesByTopic.clear()
    this.#queuesByTopic.set(topic, queues)
    return queues
  }
}

/**
 * An iterator that keeps its queue when a loop exits, so that a later loop can continue. An exception looks the same as
 * a `break`, so the later loop starts with the message at which this one left.
 */
function keptOpen(
  queue: BroadcastQueue<Broadcast>,
  loop: object,
  onLoop: (hasLoop: boolean) => void,
): AsyncIterator<Broadcast> {
  return {
    next: () => {
      onLoop(true)
      return queue.next(loop)
    },
    return: () => {
      queue.putBack(loop)
      onLoop(queue.hasReader)
      return Promise.resolve({ done: true, value: undefined })
    },
  }
}
