/** The subscriptions of one connection: who gets an activity that has a topic. */
import { filterMatches } from '@jwp/protocol'
import type { Broadcast } from './broadcast.js'
import { BroadcastQueue } from './broadcast-queue.js'
import { Subscription } from './subscription.js'
import { Untaken } from './untaken.js'

export interface SubscriptionsNeeds {
  /** Of what waits for each subscription. */
  readonly limits: { readonly maxWaiting: number; readonly maxBytes: number }
  /** A queue is full, or has room again. */
  readonly onFull: (queue: object, isFull: boolean, hasBytesLeft?: boolean) => void
  readonly onHandled: (broadcast: Broadcast) => void
  readonly onEnded: (filters: readonly string[], number: number) => void
  /** The program has not taken up these durable filters: what has come for them counts as had. */
  readonly onLetGo: (filters: readonly string[], count: number) => void
}

/** How long what comes for durable filters waits for the program to take them up. */
const untakenLimitMs = 30_000

interface Reader {
  readonly subscription: Subscription
  readonly queue: BroadcastQueue<Broadcast>
  readonly isDurable: boolean
  /** It has had what was said before. */
  hasBegun: boolean
}

/** Topics whose takers are remembered. */
const maxRemembered = 10_000

export class Subscriptions {
  readonly #needs: SubscriptionsNeeds
  /** By the number that the core knows them by. */
  readonly #readers = new Map<number, Reader>()
  #count = 0
  /** How many subscriptions hold each filter. */
  readonly #holders = new Map<string, number>()
  readonly #takers = new Map<string, readonly BroadcastQueue<Broadcast>[]>()

  readonly #untaken: Untaken

  constructor(needs: SubscriptionsNeeds) {
    this.#needs = needs
    const { limits, onFull, onLetGo } = needs
    this.#untaken = new Untaken({ limits, onLetGo, onFull: (isFull) => onFull(this.#untaken, isFull) })
  }

  /** Durable filters that no subscription has taken up yet. */
  get untaken(): readonly string[] {
    return this.#untaken.filters
  }

  /** The device has these filters: a program that was just started may take them up. */
  offer(filters: readonly string[]): void {
    this.#untaken.begin(filters, untakenLimitMs)
  }

  get filters(): ReadonlyMap<string, unknown> {
    return this.#holders
  }

  /** @param isDurable leaving a loop does not end it. @returns it, and its number */
  add(filters: readonly string[], isDurable: boolean): { subscription: Subscription; number: number } {
    const { limits, onFull, onHandled } = this.#needs
    const number = ++this.#count
    const queue: BroadcastQueue<Broadcast> = new BroadcastQueue(
      limits,
      (isFull, hasBytesLeft) => onFull(queue, isFull, hasBytesLeft),
      () => this.#remove(number),
      onHandled,
    )
    const reader = isDurable ? keptOpen(queue) : queue
    const subscription = new Subscription(filters, reader, () => this.#remove(number))
    this.#readers.set(number, { subscription, queue, isDurable, hasBegun: false })
    for (const filter of filters) this.#holders.set(filter, (this.#holders.get(filter) ?? 0) + 1)
    for (const { broadcast, bytes } of this.#untaken.take(filters)) queue.push(broadcast, bytes)
    return { subscription, number }
  }

  /** False: nobody takes it any more. */
  deliver(broadcast: Broadcast, bytes: number): boolean {
    const takers = this.#takersOf(broadcast.topic!)
    for (const queue of takers) queue.push(broadcast, bytes)
    return this.#untaken.keep(broadcast, bytes) || takers.length > 0
  }

  /** What was said before this subscription began. */
  deliverPast(number: number, broadcast: Broadcast, bytes: number): void {
    this.#readers.get(number)?.queue.push(broadcast, bytes)
  }

  ready(number: number): void {
    this.#readers.get(number)?.subscription.confirmed()
  }

  /** What is new comes to it from now on. */
  began(number: number): void {
    const reader = this.#readers.get(number)
    if (reader !== undefined) reader.hasBegun = true
    this.#takers.clear()
  }

  /** These filters bring nothing any more: the subscriptions that have one of them end. */
  denied(filters: readonly string[], error: Error): void {
    for (const [number, { subscription }] of [...this.#readers])
      if (subscription.filters.some((filter) => filters.includes(filter))) this.#remove(number, error)
  }

  /** The first of each that the program has not handled. What is past has its place elsewhere, and was never owed. */
  open(): Broadcast[] {
    const oldest = [...this.#readers.values()].map(({ queue }) =>
      queue.oldestOf(({ past }) => past === undefined),
    )
    return [...oldest, this.#untaken.oldest].filter((broadcast) => broadcast !== undefined)
  }

  /** The program is done with what it has in its hands. */
  settle(): void {
    for (const { queue } of this.#readers.values()) queue.settle()
  }

  /** Durable loops get nothing more: what waits for them goes to the next run. */
  stopDurable(): void {
    for (const { queue, isDurable } of this.#readers.values()) if (isDurable) queue.stop()
  }

  end(error: Error | undefined): void {
    this.#untaken.end()
    for (const { subscription, queue } of this.#readers.values()) {
      queue.end(error)
      subscription.over(error ?? new Error('the connection was closed'))
    }
  }

  #remove(number: number, error?: Error): void {
    const reader = this.#readers.get(number)
    if (reader === undefined) return
    const { queue, subscription } = reader
    this.#readers.delete(number)
    for (const filter of subscription.filters) {
      const others = this.#holders.get(filter)! - 1
      if (others > 0) this.#holders.set(filter, others)
      else this.#holders.delete(filter)
    }
    this.#takers.clear()
    queue.end(error)
    this.#needs.onFull(queue, false)
    subscription.over(error ?? new Error('the subscription has ended'))
    this.#needs.onEnded(subscription.filters, number)
  }

  #takersOf(topic: string): readonly BroadcastQueue<Broadcast>[] {
    let takers = this.#takers.get(topic)
    if (takers !== undefined) return takers
    takers = [...this.#readers.values()]
      .filter(
        ({ subscription, hasBegun }) =>
          hasBegun && subscription.filters.some((each) => filterMatches(each, topic)),
      )
      .map(({ queue }) => queue)
    if (this.#takers.size >= maxRemembered) this.#takers.clear()
    this.#takers.set(topic, takers)
    return takers
  }
}

/** A program that leaves its loop may come back to it: until then its activities wait. */
function keptOpen(queue: BroadcastQueue<Broadcast>): AsyncIterator<Broadcast> {
  return {
    next: () => queue.next(),
    return: () => {
      queue.settle()
      return Promise.resolve({ done: true, value: undefined })
    },
  }
}
