/**
 * An index of the filters that wait for archived messages. It is updated for each step of the archiver, so only
 * subscribers that have changed may cost time per filter.
 */
import type { LogIndex } from '@jwp/protocol'
import { TopicTree } from '../common/topic-tree.js'
import type { PendingFilter } from '../persistent/rows.js'

export interface Subscriber {
  readonly id: string
  /** Its filters and cursors are the same as long as these values are. */
  readonly version: readonly unknown[]
  readonly filters: () => Iterable<PendingFilter>
}

interface Indexed extends Pick<Subscriber, 'version'> {
  readonly filters: readonly PendingFilter[]
  readonly cursor: LogIndex
}

export class PendingFilters {
  /** Changes with the set of filters. */
  revision = 0
  /** Infinity: nothing waits. */
  oldestCursor: LogIndex = Infinity
  #subscribers = new Map<string, Indexed>()
  /** Most filters have one subscriber, and a set would double their memory. */
  readonly #byFilter = new Map<string, PendingFilter | Set<PendingFilter>>()
  readonly #tree = new TopicTree<string>()

  has(filter: string): boolean {
    return this.#byFilter.has(filter)
  }

  keys(): Iterable<string> {
    return this.#byFilter.keys()
  }

  matchedBy(topic: string): string[] {
    return this.#byFilter.size > 0 && topic !== '' ? this.#tree.matchedBy(topic) : []
  }

  of(filter: string): Iterable<PendingFilter> {
    const waiting = this.#byFilter.get(filter)
    return waiting instanceof Set ? waiting : waiting === undefined ? [] : [waiting]
  }

  update(subscribers: Iterable<Subscriber>): void {
    const outdated = this.#subscribers
    this.#subscribers = new Map()
    this.oldestCursor = Infinity
    for (const subscriber of subscribers) {
      const { id, version } = subscriber
      let indexed = outdated.get(id)
      if (indexed?.version.every((value, k) => value === version[k]) === true) outdated.delete(id)
      else indexed = this.#index(subscriber)
      this.#subscribers.set(id, indexed)
      this.oldestCursor = Math.min(this.oldestCursor, indexed.cursor)
    }
    for (const { filters } of outdated.values()) for (const pending of filters) this.#remove(pending)
  }

  #index({ version, filters: list }: Subscriber): Indexed {
    const filters = [...list()]
    for (const pending of filters) this.#add(pending)
    const cursor = filters.reduce((lowest, [, after]) => Math.min(lowest, after), Infinity)
    return { version, filters, cursor }
  }

  #add(pending: PendingFilter): void {
    const [filter] = pending
    const waiting = this.#byFilter.get(filter)
    if (waiting instanceof Set) waiting.add(pending)
    else if (waiting !== undefined) this.#byFilter.set(filter, new Set([waiting, pending]))
    else {
      this.#byFilter.set(filter, pending)
      this.#tree.set(filter, filter)
      this.revision++
    }
  }

  #remove(pending: PendingFilter): void {
    const [filter] = pending
    const waiting = this.#byFilter.get(filter)
    if (waiting instanceof Set) {
      waiting.delete(pending)
      if (waiting.size === 1) this.#byFilter.set(filter, [...waiting][0]!)
    } else {
      this.#byFilter.delete(filter)
      this.#tree.delete(filter)
      this.revision++
    }
  }
}
