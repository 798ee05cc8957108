/**
 * Subscriptions that are still opening. Each first gets its retained or replayed messages, and then live ones. After a
 * failover, the remainder is requested from the next server.
 */
import { filterMatches, maxFilters, type ReplayStart } from '@jwp/protocol'
import type { BegunSubscription } from './catching-up.js'
import type { Broadcast } from '../common/effects.js'
import { PastActivities } from '../positions/past-activities.js'

type Position = Pick<Broadcast, 'epoch' | 'index'>
export type MessageId = Pick<Broadcast, 'n' | 'publisher'>

export interface SubscriptionRequest {
  /** The caller-assigned subscription id. */
  readonly subscription: number
  readonly filters: readonly string[]
  readonly durable: boolean
  /** Where the replay starts. Default: retained messages only. */
  readonly from: ReplayStart | undefined
  /** Whether the request replays a backlog from the subscription's cursor. */
  readonly isBacklog?: boolean
  /**
   * The subscription already has the retained messages, and needs them again only if part of this replay has expired.
   */
  readonly hasRetained?: boolean
  /**
   * The live subscription for which this request only refetches retained messages. `subscription` is then an internal
   * id.
   */
  readonly refreshes?: number | undefined
}

interface Opening extends SubscriptionRequest {
  from: ReplayStart | undefined
  /** How many servers have been asked. */
  asked: number
  /** Whether any server has answered this subscription request, so that the program no longer waits for it. */
  isAnswered: boolean
  /** The position at which the first server accepted the subscription. Every later message must be delivered. */
  since: Position | undefined
  hasMissed: boolean
  /** The position of the last replayed message. */
  last: Position | undefined
  readonly had: PastActivities
  /** Whether this is a refresh that omits messages which the subscription already has. */
  isPartial?: boolean
}

/** A subscription request that is ready to be sent to the server. */
export interface OpeningRequest extends SubscriptionRequest {
  /** Whether this is the first time that the request is sent. */
  readonly isFirst: boolean
}

/** Internal ids start above every subscription id that a program assigns. */
const firstRefresh = 2 ** 48

export class Openings {
  readonly #all = new Map<number, Opening>()
  /** Subscription requests not yet sent to the current server. */
  readonly #unasked = new Set<Opening>()
  /** The number of filters in the pending requests sent to the current server. */
  #askedFilters = 0
  /**
   * Subscriptions that await their replay, in the order in which the server answered. Undefined marks a cancelled one.
   */
  #answered: (Opening | undefined)[] = []

  /** The requests that only refetch retained messages. */
  readonly #refreshes = new Set<Opening>()
  #nextRefresh = firstRefresh

  /**
   * Refetches a live subscription's retained messages, omitting any that arrive live after this call.
   * @param known messages that it does not need again
   */
  refresh(subscription: number, filters: readonly string[], known?: Iterable<MessageId>): void {
    for (const waiting of this.#refreshes) {
      if (waiting.refreshes !== subscription || this.#answered.includes(waiting)) continue
      // Its answer follows every gap that has arrived, and a merge can bring hundreds of gaps at once.
      if (waiting.isPartial !== true) return
      if (this.#unasked.has(waiting)) this.remove(waiting.subscription)
    }
    const request = { subscription: this.#nextRefresh++, filters, durable: false, from: undefined }
    this.add({ ...request, refreshes: subscription }, false)
    const opening = this.#all.get(request.subscription)!
    opening.isPartial = known !== undefined
    for (const message of known ?? []) opening.had.isNew(message)
    this.#refreshes.add(opening)
  }

  isRefreshing(subscription: number): boolean {
    for (const { refreshes } of this.#refreshes) if (refreshes === subscription) return true
    return false
  }

  /** Records a live message, so that pending refreshes do not deliver it again. */
  passed(broadcast: Broadcast): void {
    const { topic } = broadcast
    if (topic === undefined) return
    for (const { filters, had } of this.#refreshes)
      if (filters.some((filter) => filterMatches(filter, topic))) had.isNew(broadcast)
  }

  get(subscription: unknown): SubscriptionRequest | undefined {
    return typeof subscription === 'number' ? this.#all.get(subscription) : undefined
  }

  /** Cancels an ended subscription's pending request, and any refetches of its retained messages. */
  end(subscription: number): void {
    this.remove(subscription)
    for (const opening of this.#refreshes)
      if (opening.refreshes === subscription) this.remove(opening.subscription)
  }

  /** @param isAwaited the program may wait for the server's answer */
  add(request: SubscriptionRequest, isAwaited = true): void {
    const fresh = { asked: 0, isAnswered: !isAwaited, hasMissed: false, since: undefined, last: undefined }
    const opening = { ...request, ...fresh, had: new PastActivities() }
    this.#all.set(request.subscription, opening)
    this.#unasked.add(opening)
  }

  /** Removes the pending request of a subscription that has gone live or was cancelled. */
  remove(subscription: number): void {
    const opening = this.#all.get(subscription)
    if (opening === undefined) return
    this.#drop(opening)
    this.#answered = this.#answered.map((other) => (other === opening ? undefined : other))
  }

  #drop(opening: Opening): void {
    if (!this.#all.delete(opening.subscription)) return
    this.#refreshes.delete(opening)
    if (!this.#unasked.delete(opening)) this.#askedFilters -= opening.filters.length
  }

  /** The number of pending subscription requests that contain this filter, excluding refetches of retained messages. */
  countOf(filter: string): number {
    let count = 0
    for (const { filters, refreshes } of this.#all.values())
      if (refreshes === undefined && filters.includes(filter)) count++
    return count
  }

  /**
   * After a log truncation, moves replay positions in the truncated part back to `common`, the last surviving position.
   * Otherwise the server might not know their term, and would replay its whole log.
   */
  rewound(common: Position): void {
    const isLost = (start: ReplayStart | undefined): boolean =>
      start !== undefined && 'index' in start && start.index > common.index && start.epoch !== common.epoch
    for (const opening of this.#all.values()) {
      if (isLost(opening.since)) opening.since = common
      if (isLost(opening.last)) opening.last = common
      if (opening.isBacklog === true && isLost(opening.from)) opening.from = common
    }
  }

  /** Marks all pending subscription requests as unsent, for a new connection. */
  beginConnection(): void {
    this.#answered = []
    this.#askedFilters = 0
    for (const opening of this.#all.values()) this.#unasked.add(opening)
  }

  /** Whether a sent request has not yet been answered by any server. */
  get awaitAnswers(): boolean {
    for (const opening of this.#all.values())
      if (!opening.isAnswered && !this.#unasked.has(opening)) return true
    return false
  }

  /**
   * Returns the requests to send now and marks them as sent. At most `maxFilters` filters may be pending, so the rest
   * wait.
   */
  takeRequests(): readonly OpeningRequest[] {
    const requests: OpeningRequest[] = []
    for (const opening of this.#unasked) {
      const { subscription, filters, durable, isBacklog = false, refreshes } = opening
      if (this.#askedFilters + filters.length > maxFilters) continue
      this.#askedFilters += filters.length
      this.#unasked.delete(opening)
      const isFirst = opening.asked++ === 0
      requests.push({ subscription, filters, durable, from: restOf(opening), isFirst, isBacklog, refreshes })
    }
    return requests
  }

  /** The filters of requests that have not been sent to the current server yet. */
  waiting(): ReadonlySet<string> {
    return new Set([...this.#unasked].flatMap(({ filters }) => filters))
  }

  /**
   * Handles SUBSCRIBED, the server's answer to a subscription request.
   * @param hasPast whether retained or replayed messages follow the answer
   * @param isComplete false if a full receive queue made the client drop messages on this connection. The request then
   * stays pending, and is sent again on the next connection
   * @returns the subscription, if its request is finished and live delivery can begin
   */
  answered(
    subscription: unknown,
    place: Position | undefined,
    {
      hasPast,
      hasMissed,
      isComplete,
    }: { readonly hasPast: boolean; readonly hasMissed: boolean; readonly isComplete: boolean },
  ): (BegunSubscription & SubscriptionRequest) | undefined {
    const opening = typeof subscription === 'number' ? this.#all.get(subscription) : undefined
    if (opening !== undefined) {
      opening.since ??= place
      opening.isAnswered = true
      opening.hasMissed ||= hasMissed
    }
    if (hasPast) this.#answered.push(opening)
    if (opening === undefined || hasPast || !isComplete) return undefined
    this.remove(opening.subscription)
    return opening
  }

  /** @returns the subscription that gets this past message; undefined if there is none or the message is a duplicate */
  recipientOf(broadcast: Broadcast): number | undefined {
    const [opening] = this.#answered
    if (opening === undefined) return undefined
    const { epoch, index, past } = broadcast
    if (past === 'retained' && opening.hasRetained === true && !opening.hasMissed) return undefined
    if (past === 'replayed') opening.last = { epoch, index }
    return opening.had.isNew(broadcast) ? (opening.refreshes ?? opening.subscription) : undefined
  }

  /**
   * Handles the end of the current replay.
   * @param isComplete false if a full receive queue made the client drop messages, so that the request stays pending
   * @returns the subscription if it is now live
   */
  replayed(isComplete: boolean): (BegunSubscription & SubscriptionRequest) | undefined {
    const opening = this.#answered.shift()
    if (opening === undefined || !isComplete) return undefined
    this.#drop(opening)
    return opening
  }
}

/** Where the replay continues on another server. Whatever `from` requested, it must cover everything after `since`. */
function restOf({ from, since, last, refreshes }: Opening): ReplayStart | undefined {
  if (refreshes !== undefined) return undefined
  if (last !== undefined || since === undefined) return last ?? from
  if (from === undefined) return since
  if ('last' in from) return { last: from.last, ...since }
  if ('time' in from) return { ...from, ...since }
  return from.index < since.index ? from : since
}
