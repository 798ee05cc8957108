/**
 * Counts the activities between two log indexes, including dropped entries, so that a client learns exactly how many it
 * missed. Only the indexes of other entries (markers, registrations…) are stored, since those are rare.
 */
import type { LogIndex, LogRun } from '@jwp/protocol'
import { maxRememberedOthers } from '@jwp/protocol'

export class ActivityCount {
  /** Indexes of non-activity entries, ascending. */
  #others: LogIndex[] = []

  /** @param first the index of the run's first entry */
  appended({ kind, count }: LogRun, first: LogIndex): void {
    if (kind === 'activity') return
    for (let k = 0; k < count; k++) this.#others.push(first + k)
    // Evicts the oldest in bulk; a client that far behind gets a slight overcount.
    if (this.#others.length > 2 * maxRememberedOthers) this.#others.splice(0, maxRememberedOthers)
  }

  truncateTo(end: LogIndex): void {
    this.#others.length = this.#othersUpTo(end)
  }

  restart(others: readonly LogIndex[]): void {
    this.#others = [...others]
  }

  /** The stored indexes of non-activity entries in (`after`, `upTo`]. */
  othersBetween(after: LogIndex, upTo: LogIndex): LogIndex[] {
    return this.#others.slice(this.#othersUpTo(after), this.#othersUpTo(upTo)).slice(-maxRememberedOthers)
  }

  /** Number of activities in (`after`, `upTo`]. */
  between(after: LogIndex, upTo: LogIndex): number {
    return upTo - after - (this.#othersUpTo(upTo) - this.#othersUpTo(after))
  }

  /** Number of non-activity entries at or below `index`. */
  #othersUpTo(index: LogIndex): number {
    let low = 0
    let high = this.#others.length
    while (low < high) {
      const middle = (low + high) >>> 1
      if (this.#others[middle]! <= index) low = middle + 1
      else high = middle
    }
    return low
  }
}
