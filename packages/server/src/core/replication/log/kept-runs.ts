/** The log's retained runs, keyed by first index. Supports lookup, truncation and dropping at any index. */
import type { LogEntry, LogIndex, LogRun } from '@jwp/protocol'
import { isShort, RunPage } from './run-page.js'

const recentRuns = 16

export class KeptRuns {
  /** The first `#dead` slots are dropped runs, not yet reclaimed. */
  #runs: (LogRun | RunPage | undefined)[] = []
  #firsts: LogIndex[] = []
  /** Of each slot that `compact` has passed: its run's place, if that is in a page. */
  #places: number[] = []
  #page: RunPage | undefined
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

  /** Index of the last entry; the base if there is none. */
  get last(): LogIndex {
    return this.#last
  }

  append(run: LogRun): void {
    this.#runs.push(run)
    this.#firsts.push(this.#last + 1)
    this.#last += run.count
  }

  /** Moves the short runs up to this index into pages, where they take less memory and are slower to read. */
  compact(upTo: LogIndex): void {
    for (let slot = this.#places.length; slot < this.#runs.length && this.#lastOf(slot) <= upTo; slot++) {
      const run = this.#runs[slot] as LogRun | undefined
      if (run === undefined || !isShort(run)) {
        this.#places.push(0)
        continue
      }
      if (this.#page?.hasRoomFor(run) !== true) this.#page = new RunPage()
      this.#places.push(this.#page.add(run))
      this.#runs[slot] = this.#page
    }
  }

  /** `index` must be retained. */
  at(index: LogIndex): LogEntry {
    const slot = this.#slotOf(index)
    return this.#runAt(slot).entryAt(index - this.#firsts[slot]!)
  }

  /** The entries from `index` up to `to` or the end of its run. Both indexes must be retained. */
  runFrom(index: LogIndex, to: LogIndex): LogRun {
    const slot = this.#slotOf(index)
    const run = this.#runAt(slot)
    const first = this.#firsts[slot]!
    return run.slice(index - first, Math.min(run.count, to - first + 1))
  }

  /** The run that contains `index`, up to that index, which must be retained. */
  runUpTo(index: LogIndex): LogRun {
    const slot = this.#slotOf(index)
    return this.#runAt(slot).slice(0, index - this.#firsts[slot]! + 1)
  }

  /** Removes the entries after `end`, and returns their runs, oldest first. */
  truncateTo(end: LogIndex): LogRun[] {
    const removed: LogRun[] = []
    while (this.#last > end) {
      const run = this.#runAt(this.#runs.length - 1)
      this.#runs.pop()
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
    this.#places.length = Math.min(this.#places.length, this.#runs.length)
    return removed.reverse()
  }

  /** Removes the entries up to `index`, and returns their runs, oldest first. */
  dropTo(index: LogIndex): LogRun[] {
    const dropped: LogRun[] = []
    while (!this.isEmpty && this.#firsts[this.#dead]! <= index) {
      const run = this.#runAt(this.#dead)
      const first = this.#firsts[this.#dead]!
      const count = Math.min(run.count, index - first + 1)
      dropped.push(run.slice(0, count))
      if (count < run.count) {
        this.#runs[this.#dead] = run.slice(count)
        this.#firsts[this.#dead] = first + count
      } else this.#runs[this.#dead++] = undefined
    }
    // Reclaim rarely: splice moves all remaining elements.
    if (this.#dead > 1024 && this.#dead > this.#runs.length / 2) {
      this.#runs.splice(0, this.#dead)
      this.#firsts.splice(0, this.#dead)
      this.#places.splice(0, this.#dead)
      this.#dead = 0
    }
    return dropped
  }

  #runAt(slot: number): LogRun {
    const kept = this.#runs[slot]!
    return kept instanceof RunPage ? kept.at(this.#places[slot]!) : kept
  }

  #slotOf(index: LogIndex): number {
    const { length } = this.#runs
    for (let slot = this.#near; slot < Math.min(this.#near + 2, length); slot++)
      if (slot >= this.#dead && this.#firsts[slot]! <= index && index <= this.#lastOf(slot))
        return (this.#near = slot)
    // Readers mostly trail one another by a few runs, so try the recent ones first.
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
