/**
 * Subscriptions that have begun at a server whose log did not reach as far yet as what this client had seen of it
 * elsewhere. What comes of that again has been handed out to those that were there before, and is missing in these.
 */
import { filterMatches, type LogIndex } from '@jwp/protocol'
import type { Broadcast } from './effects.js'
import type { PastActivities } from './past-activities.js'

export interface BegunSubscription {
  readonly subscription: number
  readonly filters: readonly string[]
  /** What it has got. */
  readonly had: PastActivities
}

interface Late extends BegunSubscription {
  readonly until: LogIndex
}

/** Truncated messages are logged again behind whatever the servers have queued, which may be many more. */
const queuedEntries = 65_536

export class CatchingUp {
  #all: Late[] = []

  /** @param position of its server. @param furthest how far this client had come anywhere */
  begin(begun: BegunSubscription, position: LogIndex, furthest: LogIndex): void {
    if (furthest > position) this.#all.push({ ...begun, until: 2 * furthest - position + queuedEntries })
  }

  end(subscription: number): void {
    this.#all = this.#all.filter((late) => late.subscription !== subscription)
  }

  /** @param isNew all that match get it anyway. @returns those that alone have to get it */
  takersOf(broadcast: Broadcast, isNew: boolean): readonly number[] {
    const { topic, index } = broadcast
    if (this.#all.length === 0 || topic === undefined) return []
    this.#all = this.#all.filter(({ until }) => index <= until)
    const takers = this.#all.filter(
      ({ filters, had }) => filters.some((filter) => filterMatches(filter, topic)) && had.isNew(broadcast),
    )
    return isNew ? [] : takers.map(({ subscription }) => subscription)
  }
}
