/**
 * Subscriptions that have begun at a server whose log did not reach as far yet as what this client had seen of it
 * elsewhere. What comes of that again has been handed out to those that were there before, and is missing in these.
 * The same holds for subscriptions that begin during a merge, before it has appended the truncated messages again.
 */
import { filterMatches, type LogIndex } from '@jwp/protocol'
import type { Broadcast } from './effects.js'
import type { LogProgress } from './log-progress.js'
import type { PastActivities } from './past-activities.js'

export interface BegunSubscription {
  readonly subscription: number
  readonly filters: readonly string[]
  /** What it has got. */
  readonly had: PastActivities
}

type Progress = Pick<LogProgress, 'end' | 'expectsRepeats' | 'furthest'>

interface Late extends BegunSubscription {
  readonly after: LogIndex
  readonly until: LogIndex
}

/** Truncated messages are logged again behind whatever the servers have queued, which may be many more. */
const queuedEntries = 65_536

export class CatchingUp {
  #all: Late[] = []

  begin(begun: BegunSubscription, { end, furthest, expectsRepeats }: Progress): void {
    if (furthest > end) this.#all.push({ ...begun, after: 0, until: 2 * furthest - end + queuedEntries })
    else if (expectsRepeats) this.#all.push({ ...begun, after: end, until: end + queuedEntries })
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
      ({ filters, had, after }) =>
        index > after && filters.some((filter) => filterMatches(filter, topic)) && had.isNew(broadcast),
    )
    return isNew ? [] : takers.map(({ subscription }) => subscription)
  }
}
