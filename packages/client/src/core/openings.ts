/**
 * Subscriptions of the program that have not begun: each first gets what was said before, and then what is new. If the
 * server is lost meanwhile, the next one is asked for the rest.
 */
import { filterMatches, maxFilters, type ReplayStart } from '@jwp/protocol'
import type { BegunSubscription } from './catching-up.js'
import type { Broadcast } from './effects.js'
import { PastActivities } from './past-activities.js'

type Place = Pick<Broadcast, 'epoch' | 'index'>
export type MessageId = Pick<Broadcast, 'n' | 'publisher'>

export interface SubscriptionWish {
  /** The program's number for it. */
  readonly subscription: number
  readonly filters: readonly string[]
  readonly durable: boolean
  /** Default: only what is retained. */
  readonly from: ReplayStart | undefined
  /** It replays a backlog, from the subscription's cursor. */
  readonly isBacklog?: boolean
  /** The subscription has the retained messages, unless some of this replay has expired. */
  readonly hasRetained?: boolean
  /** It only fetches the retained messages for this subscription, which has begun. Its own number is not the program's. */
  readonly refreshes?: number | undefined
}

interface Opening extends SubscriptionWish {
  from: ReplayStart | undefined
  /** How many servers have been asked. */
  asked: number
  /** Some server has answered: the program need not wait any more. */
  isAnswered: boolean
  /** The first server that has answered serves it from here on: whatever was published later has to come. */
  since: Place | undefined
  hasMissed: boolean
  /** The last that was replayed. */
  last: Place | undefined
  readonly had: PastActivities
  /** It is a refresh that leaves out messages which the subscription had before. */
  isPartial?: boolean
}

/** What a server is to be asked now. */
export interface OpeningQuestion extends SubscriptionWish {
  /** It is the first server that is asked. */
  readonly isFirst: boolean
}

/** Above every number that a program gives to a subscription. */
const firstRefresh = 2 ** 48

export class Openings {
  readonly #all = new Map<number, Opening>()
  /** Those that this server has not been asked for. */
  readonly #unasked = new Set<Opening>()
  /** Filters of the others. */
  #askedFilters = 0
  /** What is past comes in the order of the answers. Undefined: nobody waits for it any more. */
  #answered: (Opening | undefined)[] = []

  /** Those that refresh. */
  readonly #refreshes = new Set<Opening>()
  #nextRefresh = firstRefresh

  /**
   * A subscription that has begun gets the retained messages that it has not got since this call.
   * @param known messages that it does not need again
   */
  refresh(subscription: number, filters: readonly string[], known?: Iterable<MessageId>): void {
    for (const waiting of this.#unasked) {
      if (waiting.refreshes !== subscription) continue
      if (waiting.isPartial !== true) return
      this.remove(waiting.subscription)
    }
    const wish = { subscription: this.#nextRefresh++, filters, durable: false, from: undefined }
    this.add({ ...wish, refreshes: subscription }, false)
    const opening = this.#all.get(wish.subscription)!
    opening.isPartial = known !== undefined
    for (const message of known ?? []) opening.had.isNew(message)
    this.#refreshes.add(opening)
  }

  isRefreshing(subscription: number): boolean {
    for (const { refreshes } of this.#refreshes) if (refreshes === subscription) return true
    return false
  }

  /** A live message has come. */
  passed(broadcast: Broadcast): void {
    const { topic } = broadcast
    if (topic === undefined) return
    for (const { filters, had } of this.#refreshes)
      if (filters.some((filter) => filterMatches(filter, topic))) had.isNew(broadcast)
  }

  get(subscription: unknown): SubscriptionWish | undefined {
    return typeof subscription === 'number' ? this.#all.get(subscription) : undefined
  }

  /** It has ended. */
  end(subscription: number): void {
    this.remove(subscription)
    for (const opening of this.#refreshes)
      if (opening.refreshes === subscription) this.remove(opening.subscription)
  }

  /** @param isAwaited the program may wait for the server's answer */
  add(wish: SubscriptionWish, isAwaited = true): void {
    const fresh = { asked: 0, isAnswered: !isAwaited, hasMissed: false, since: undefined, last: undefined }
    const opening = { ...wish, ...fresh, had: new PastActivities() }
    this.#all.set(wish.subscription, opening)
    this.#unasked.add(opening)
  }

  /** It has begun, or is over. */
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

  /** How many of them have this filter. */
  countOf(filter: string): number {
    let count = 0
    for (const { filters, refreshes } of this.#all.values())
      if (refreshes === undefined && filters.includes(filter)) count++
    return count
  }

  /** A server replays its whole log for a position in a term that it does not know, so those move back to this one. */
  rewound(common: Place): void {
    const isLost = (start: ReplayStart | undefined): boolean =>
      start !== undefined && 'index' in start && start.index > common.index && start.epoch !== common.epoch
    for (const opening of this.#all.values()) {
      if (isLost(opening.since)) opening.since = common
      if (isLost(opening.last)) opening.last = common
      if (opening.isBacklog === true && isLost(opening.from)) opening.from = common
    }
  }

  /** A connection begins: its server has been asked nothing. */
  beginConnection(): void {
    this.#answered = []
    this.#askedFilters = 0
    for (const opening of this.#all.values()) this.#unasked.add(opening)
  }

  /** Something was asked that no server has answered. */
  get awaitAnswers(): boolean {
    for (const opening of this.#all.values())
      if (!opening.isAnswered && !this.#unasked.has(opening)) return true
    return false
  }

  /** They count as asked. Servers answer so many at a time: the others have to wait until some have begun. */
  takeQuestions(): readonly OpeningQuestion[] {
    const questions: OpeningQuestion[] = []
    for (const opening of this.#unasked) {
      const { subscription, filters, durable, isBacklog = false, refreshes } = opening
      if (this.#askedFilters + filters.length > maxFilters) continue
      this.#askedFilters += filters.length
      this.#unasked.delete(opening)
      const isFirst = opening.asked++ === 0
      questions.push({ subscription, filters, durable, from: restOf(opening), isFirst, isBacklog, refreshes })
    }
    return questions
  }

  /** Filters that are still to be asked for. */
  waiting(): ReadonlySet<string> {
    return new Set([...this.#unasked].flatMap(({ filters }) => filters))
  }

  /**
   * @param hasPast what was said before comes now
   * @param isComplete all that has come on this connection was taken. Else another one will be asked for the rest
   * @returns it, if it has begun: then it is none of these any more
   */
  answered(
    subscription: unknown,
    place: Place | undefined,
    {
      hasPast,
      hasMissed,
      isComplete,
    }: { readonly hasPast: boolean; readonly hasMissed: boolean; readonly isComplete: boolean },
  ): (BegunSubscription & SubscriptionWish) | undefined {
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

  /** @returns which subscription gets it; undefined: none, or it has had it */
  takerOf(broadcast: Broadcast): number | undefined {
    const [opening] = this.#answered
    if (opening === undefined) return undefined
    const { epoch, index, past } = broadcast
    if (past === 'retained' && opening.hasRetained === true && !opening.hasMissed) return undefined
    if (past === 'replayed') opening.last = { epoch, index }
    return opening.had.isNew(broadcast) ? (opening.refreshes ?? opening.subscription) : undefined
  }

  /** The past is over for the one that got it. @param isComplete as above. @returns it, if it has begun now */
  replayed(isComplete: boolean): (BegunSubscription & SubscriptionWish) | undefined {
    const opening = this.#answered.shift()
    if (opening === undefined || !isComplete) return undefined
    this.#drop(opening)
    return opening
  }
}

/** Where to go on: whatever was asked for, it holds from `since` on. */
function restOf({ from, since, last, refreshes }: Opening): ReplayStart | undefined {
  if (refreshes !== undefined) return undefined
  if (last !== undefined || since === undefined) return last ?? from
  if (from === undefined) return since
  if ('last' in from) return { last: from.last, ...since }
  if ('time' in from) return { ...from, ...since }
  return from.index < since.index ? from : since
}
