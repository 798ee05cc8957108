/** The log's retained runs, keyed by first index. Supports lookup, truncation and dropping at any index. */
import type { LogEntry, LogIndex, LogRun } from '@jwp/protocol'
import { isShort, RunPage } from './run-page.js'

const recentRuns = 16
const pageRuns = 128
/** Runs so near the oldest are read several times as they leave the log. */
const leavingEntries = 2_048

export class KeptRuns {
  /** The first `#dead` slots are dropped, and not yet reclaimed. A page may begin before its slot. */
  #runs: (LogRun | RunPage | undefined)[] = []
  #firsts: LogIndex[] = []
  /** `compact` has passed the slots before this. */
  #compacted = 0
  #dead = 0
  #last: LogIndex
  /** The slot of the last lookup; the next is usually nearby. */
  #near = 0
  /** The first index of the run that `#runAround` has returned. */
  #start: LogIndex = 0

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

  /** Moves short runs up to this index into pages, where they take less memory and are slower to read. */
  compact(upTo: LogIndex): void {
    let to = (this.#compacted = Math.max(this.#compacted, this.#dead))
    let from = to
    for (; from + pageRuns <= this.#runs.length && this.#lastOf(from + pageRuns - 1) <= upTo;) {
      const runs = this.#runs.slice(from, from + pageRuns) as LogRun[]
      const isWorthIt = runs.reduce((count, run) => count + Number(isShort(run)), 0) >= pageRuns / 8
      for (const [k, kept] of (isWorthIt ? [new RunPage(this.#firsts[from]!, runs)] : runs).entries()) {
        this.#runs[to] = kept
        this.#firsts[to++] = this.#firsts[from + k]!
      }
      from += pageRuns
    }
    this.#compacted = to
    if (to === from) return
    this.#runs.splice(to, from - to)
    this.#firsts.splice(to, from - to)
  }

  /** `index` must be retained. */
  at(index: LogIndex): LogEntry {
    return this.#runAround(index).entryAt(index - this.#start)
  }

  /** The entries from `index` up to `to` or the end of its run. Both indexes must be retained. */
  runFrom(index: LogIndex, to: LogIndex): LogRun {
    const run = this.#runAround(index)
    const first = this.#start
    return run.slice(index - first, Math.min(run.count, to - first + 1))
  }

  /** The run that contains `index`, up to that index, which must be retained. */
  runUpTo(index: LogIndex): LogRun {
    const run = this.#runAround(index)
    return run.slice(Math.max(0, this.#firsts[this.#dead]! - this.#start), index - this.#start + 1)
  }

  /** Removes the entries after `end`, and returns their runs, oldest first. */
  truncateTo(end: LogIndex): LogRun[] {
    const removed: LogRun[] = []
    while (this.#last > end) {
      if (this.#runs.at(-1) instanceof RunPage) this.#unpackLast()
      const run = this.#runs.pop() as LogRun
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

  /** Removes the entries up to `index`, and returns their runs, oldest first. */
  dropTo(index: LogIndex): LogRun[] {
    const dropped: LogRun[] = []
    while (!this.isEmpty && this.#firsts[this.#dead]! <= index) {
      const kept = this.#runs[this.#dead]!
      const first = this.#firsts[this.#dead]!
      const run = this.runFrom(first, index)
      const last = first + run.count - 1
      dropped.push(run)
      if (last === this.#lastOf(this.#dead)) this.#runs[this.#dead++] = undefined
      else {
        if (kept instanceof RunPage) kept.release(last)
        else this.#runs[this.#dead] = kept.slice(run.count)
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

  #runAround(index: LogIndex): LogRun {
    const slot = this.#slotOf(index)
    const kept = this.#runs[slot]!
    if (!(kept instanceof RunPage)) {
      this.#start = this.#firsts[slot]!
      return kept
    }
    const place = kept.placeOf(index)
    this.#start = kept.firstAt(place)
    return kept.at(place, index < this.#firsts[this.#dead]! + leavingEntries)
  }

  /** Replaces the page in the last slot by its runs. */
  #unpackLast(): void {
    const first = this.#firsts.at(-1)!
    const runs: LogRun[] = []
    for (let index = first; index <= this.#last; index += runs.at(-1)!.count)
      runs.push(this.runFrom(index, this.#last))
    this.#runs.pop()
    this.#firsts.pop()
    this.#last = first - 1
    this.#compacted = Math.min(this.#compacted, this.#runs.length)
    for (const run of runs) this.append(run)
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
