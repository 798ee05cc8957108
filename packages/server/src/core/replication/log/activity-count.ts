/**
 * Counts the published messages (activities) between two log indexes, even in the compacted part of the log, so that a
 * client learns exactly how many it missed. Only the indexes of other entries, such as registrations, are stored, since
 * those are rare.
 */
import type { LogIndex, LogRun } from '@jwp/protocol'
import { maxRememberedOthers } from '@jwp/protocol'

export class ActivityCount {
  /** The log indexes of the entries that are not published messages, ascending. */
  #others: LogIndex[] = []

  /** @param first the index of the run's first entry */
  appended({ kind, count }: LogRun, first: LogIndex): void {
    if (kind === 'activity') return
    for (let k = 0; k < count; k++) this.#others.push(first + k)
    // Forget the oldest indexes in bulk. Those entries then count as messages, so a client that is that far behind is
    // told that it missed slightly more than it did.
    if (this.#others.length > 2 * maxRememberedOthers) this.#others.splice(0, maxRememberedOthers)
  }

  truncateTo(end: LogIndex): void {
    this.#others.length = this.#othersUpTo(end)
  }

  restart(others: readonly LogIndex[]): void {
    this.#others = [...others]
  }

  /** The remembered indexes in (`after`, `upTo`] of entries that are not published messages. */
  othersBetween(after: LogIndex, upTo: LogIndex): LogIndex[] {
    return this.#others.slice(this.#othersUpTo(after), this.#othersUpTo(upTo)).slice(-maxRememberedOthers)
  }

  /** The number of published messages in (`after`, `upTo`]. */
  between(after: LogIndex, upTo: LogIndex): number {
    return upTo - after - (this.#othersUpTo(upTo) - this.#othersUpTo(after))
  }

  /** The number of remembered entries up to `index` that are not published messages. */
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
