/**
 * Tracks subscriptions that started on a server whose log ended before the position that this client had reached
 * elsewhere. When the messages in between arrive again, the client discards them as duplicates, but the new
 * subscriptions still need them. The same holds for subscriptions that start during a merge, before the truncated
 * messages are appended again.
 */
import { filterMatches, type LogIndex } from '@jwp/protocol'
import type { Broadcast } from '../common/effects.js'
import type { LogProgress } from '../positions/log-progress.js'
import type { PastActivities } from '../positions/past-activities.js'

export interface BegunSubscription {
  readonly subscription: number
  readonly filters: readonly string[]
  /** The messages that the subscription has already received. */
  readonly had: PastActivities
}

type Progress = Pick<LogProgress, 'end' | 'expectsRepeats' | 'furthest'>

interface LateSubscription extends BegunSubscription {
  readonly after: LogIndex
  readonly until: LogIndex
}

/**
 * Extra log entries for which a late subscription is tracked. A merge appends truncated messages again behind all the
 * entries that the servers have queued, so they may arrive this much later.
 */
const queuedEntries = 65_536

export class CatchingUp {
  #all: LateSubscription[] = []

  begin(begun: BegunSubscription, { end, furthest, expectsRepeats }: Progress): void {
    if (furthest > end) this.#all.push({ ...begun, after: 0, until: 2 * furthest - end + queuedEntries })
    else if (expectsRepeats) this.#all.push({ ...begun, after: end, until: end + queuedEntries })
  }

  end(subscription: number): void {
    this.#all = this.#all.filter((late) => late.subscription !== subscription)
  }

  /**
   * @param isNew the message is no duplicate, so every matching subscription gets it anyway
   * @returns the late subscriptions that need this duplicate
   */
  recipientsOf(broadcast: Broadcast, isNew: boolean): readonly number[] {
    const { topic, index } = broadcast
    if (this.#all.length === 0 || topic === undefined) return []
    this.#all = this.#all.filter(({ until }) => index <= until)
    const recipients = this.#all.filter(
      ({ filters, had, after }) =>
        index > after && filters.some((filter) => filterMatches(filter, topic)) && had.isNew(broadcast),
    )
    return isNew ? [] : recipients.map(({ subscription }) => subscription)
  }
}
