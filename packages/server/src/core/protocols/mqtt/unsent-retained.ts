/** Describes the retained messages that a session has not been sent yet, so that its next connection gets them. */
import type { LogIndex, RetainedRow } from '@jwp/protocol'
import type { Assignment, SubscriptionOptions } from '../../broker/services.js'

/** A subscription's request for the messages that were retained at the index `after`. */
export interface RetainedRequest {
  readonly filter: string
  readonly options: SubscriptionOptions
  after: LogIndex
}

/**
 * The first `maxTopics` unsent retained messages are listed by topic. Beyond that, each subscription's remaining
 * messages are recorded as its filter and the log index of the next one, which suffices because they are sent in log
 * order.
 */
export class UnsentRetained {
  readonly assignments: Assignment[] = []
  #summarised: RetainedRequest | undefined

  constructor(
    private readonly maxTopics: number,
    private readonly maxFilters: number,
  ) {}

  get isFull(): boolean {
    return this.assignments.length >= this.maxTopics + this.maxFilters
  }

  /**
   * Records an unsent retained message. Call in the order of sending.
   * @returns false if the subscription's remaining messages need not be added, because its filter stands for them or
   * the list is full
   */
  add(request: RetainedRequest, { topic, index }: Pick<RetainedRow, 'index' | 'topic'>): boolean {
    if (request === this.#summarised || this.isFull) return false
    const { filter, options, after } = request
    const isListed = this.assignments.length < this.maxTopics
    if (!isListed) this.#summarised = request
    this.assignments.push({
      id: 0,
      state: options.qos === 1 ? 'qos-1' : 'qos-2',
      index,
      retained: isListed ? topic : filter,
      identifier: options.identifier,
      after,
    })
    return isListed
  }
}
