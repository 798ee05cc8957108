/**
 * Log entries in memory, in batches keyed by their first index. Supports lookup, and removal from either end at any
 * index.
 */
import type { LogEntry, LogIndex, LogRun } from '@jwp/protocol'
import { isShort, joinedInLog, uniformFrom, uniformStart } from '@jwp/protocol/internal'

const recentRuns = 16
/** `compact` works in batches of this many runs. */
const compactedRuns = 128

export class KeptRuns {
  /** The first `#dead` slots are dropped, and not yet reclaimed. */
  #runs: (LogRun | undefined)[] = []
  #firsts: LogIndex[] = []
  /** The position in `#runs` up to which `compact` has joined small batches. */
  #compacted = 0
  #dead = 0
  #last: LogIndex
  /** The slot of the last lookup; the next is usually nearby. */
  #near = 0

  /** @param base the index before the first entry */
  constructor(base: LogIndex) {
    this.#last = base
  }

  get isEmpty(): boolean {
    return this.#runs.length === this.#dead
  }

  /** The index of the last entry or, if there is none, the index before the next one to be appended. */
  get last(): LogIndex {
    return this.#last
  }

  append(run: LogRun): void {
    this.#runs.push(run)
    this.#firsts.push(this.#last + 1)
    this.#last += run.count
  }

  /**
   * Joins small batches of entries up to this index, to save memory. A small batch's object, and the network frame that
   * it refers to, take more memory than its messages.
   */
  compact(upTo: LogIndex): void {
    let to = (this.#compacted = Math.max(this.#compacted, this.#dead))
    let from = to
    while (from + compactedRuns <= this.#runs.length && this.#lastOf(from + compactedRuns - 1) <= upTo)
      for (const limit = from + compactedRuns; from < limit;) {
        const end = this.#endOfShort(from, limit)
        this.#runs[to] = joinedInLog(this.#runs.slice(from, end) as LogRun[])
        this.#firsts[to++] = this.#firsts[from]!
        from = end
      }
    this.#compacted = to
    if (to === from) return
    this.#runs.splice(to, from - to)
    this.#firsts.splice(to, from - to)
  }

  /** The entry at `index`, which the log must still hold. */
  at(index: LogIndex): LogEntry {
    const slot = this.#slotOf(index)
    return this.#runs[slot]!.entryAt(index - this.#firsts[slot]!)
  }

  /**
   * The entries from `index` up to `to` or the end of its run. Their publishers and topics may differ. The log must
   * still hold both indexes.
   */
  mixedRunFrom(index: LogIndex, to: LogIndex): LogRun {
    const slot = this.#slotOf(index)
    const run = this.#runs[slot]!
    const first = this.#firsts[slot]!
    return run.slice(index - first, Math.min(run.count, to - first + 1))
  }

  /** Like `mixedRunFrom`, but stops where the publisher, topic or retain flag changes. */
  runFrom(index: LogIndex, to: LogIndex): LogRun {
    const slot = this.#slotOf(index)
    const run = this.#runs[slot]!
    const first = this.#firsts[slot]!
    return uniformFrom(run, index - first, Math.min(run.count, to - first + 1))
  }

  /**
   * The entry at `index`, with those directly before it in its batch that have the same publisher, topic and retain
   * flag. The log must still hold that index.
   */
  runUpTo(index: LogIndex): LogRun {
    const slot = this.#slotOf(index)
    const run = this.#runs[slot]!
    const k = index - this.#firsts[slot]!
    return uniformFrom(run, uniformStart(run, k), k + 1)
  }

  /** Removes the entries after `end`, and returns them in batches, oldest first. */
  truncateTo(end: LogIndex): LogRun[] {
    const removed: LogRun[] = []
    while (this.#last > end) {
      const run = this.#runs.pop()!
      const first = this.#firsts.pop()!
      if (first > end) {
        removed.push(run)
        this.#last = first - 1
        continue
      }
      removed.push(run.slice(end - first + 1))
      this.#runs.push(run.slice(0, end - first + 1))
      this.#firsts.push(first)
      this.#last = end
    }
    this.#compacted = Math.min(this.#compacted, this.#runs.length)
    return removed.reverse()
  }

  /** Removes the entries up to `index`, and returns them in batches, oldest first. */
  dropTo(index: LogIndex): LogRun[] {
    const dropped: LogRun[] = []
    while (!this.isEmpty && this.#firsts[this.#dead]! <= index) {
      const kept = this.#runs[this.#dead]!
      const first = this.#firsts[this.#dead]!
      const run = this.mixedRunFrom(first, index)
      const last = first + run.count - 1
      dropped.push(run)
      if (last === this.#lastOf(this.#dead)) this.#runs[this.#dead++] = undefined
      else {
        this.#runs[this.#dead] = kept.slice(run.count)
        this.#firsts[this.#dead] = last + 1
      }
    }
    // Reclaim rarely: splice moves all remaining elements.
    if (this.#dead > 1024 && this.#dead > this.#runs.length / 2) {
      this.#runs.splice(0, this.#dead)
      this.#firsts.splice(0, this.#dead)
      this.#compacted = Math.max(0, this.#compacted - this.#dead)
      this.#dead = 0
    }
    return dropped
  }

  /**
   * Finds the small batches of one epoch that can be joined, starting at position `from` of `#runs`. Returns the
   * position after them: at least `from + 1`, and at most `limit`.
   */
  #endOfShort(from: number, limit: number): number {
    const first = this.#runs[from]!
    let end = from + 1
    if (isShort(first))
      while (end < limit && isShort(this.#runs[end]!) && this.#runs[end]!.epoch === first.epoch) end++
    return end
  }

  #slotOf(index: LogIndex): number {
    const { length } = this.#runs
    for (let slot = this.#near; slot < Math.min(this.#near + 2, length); slot++)
      if (slot >= this.#dead && this.#firsts[slot]! <= index && index <= this.#lastOf(slot))
        return (this.#near = slot)
    // Most lookups are near the end of the log, so narrow the search to the last few batches if possible.
    const recent = Math.max(this.#dead, length - recentRuns)
    let low = this.#firsts[recent]! <= index ? recent : this.#dead
    let high = length - 1
    while (low < high) {
      const middle = (low + high + 1) >>> 1
      if (this.#firsts[middle]! <= index) low = middle
      else high = middle - 1
    }
    return (this.#near = low)
  }

  #lastOf(slot: number): LogIndex {
    return slot + 1 < this.#firsts.length ? this.#firsts[slot + 1]! - 1 : this.#last
  }
}
