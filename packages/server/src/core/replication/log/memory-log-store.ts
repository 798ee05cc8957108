/** A `LogStore` in memory, for simulated disks. */
import type { LogIndex, LogRun } from '@jwp/protocol'
import { KeptRuns } from './kept-runs.js'
import type { LogStore, StoredBlock } from './log-store.js'
import type { StoreChange } from './store-change.js'

const blockEntries = 8

export class MemoryLogStore implements LogStore {
  #runs: KeptRuns
  #base: LogIndex
  #changeNumber = 0

  /** @param runs the entries after `base` */
  constructor(base: LogIndex = 0, runs: readonly LogRun[] = []) {
    this.#base = base
    this.#runs = new KeptRuns(base)
    for (const run of runs) this.#runs.append(run)
  }

  get first(): LogIndex {
    return this.#base + 1
  }

  get last(): LogIndex {
    return this.#runs.last
  }

  get changeNumber(): number {
    return this.#changeNumber
  }

  read(index: LogIndex, isSparse = false): StoredBlock {
    if (index < this.first || index > this.last) throw new RangeError(`log entry ${index} is missing`)
    if (isSparse) return { first: index, runs: [this.#runs.runFrom(index, index)] }
    const aligned = index - (index % blockEntries)
    const first = Math.max(this.first, aligned)
    const last = Math.min(this.last, aligned + blockEntries - 1)
    const runs: LogRun[] = []
    for (let next = first; next <= last; next += runs.at(-1)!.count)
      runs.push(this.#runs.mixedRunFrom(next, last))
    return { first, runs }
  }

  /** Bodies are erased after use, so that a caller who keeps them fails here as it would on a disk. */
  *scan(): Generator<LogRun> {
    for (let index = this.first; index <= this.last;) {
      const run = this.#runs.mixedRunFrom(index, this.last).copy()
      index += run.count
      yield run
      run.bytes.fill(0)
    }
  }

  apply({ number, restart, cutTo, append, drop }: StoreChange): void {
    this.#changeNumber = number
    if (restart !== undefined) this.#restart(restart.index)
    if (cutTo !== undefined) this.#runs.truncateTo(Math.max(cutTo, this.#base))
    // Entries that were compacted before they could be written leave a gap. The stored snapshot covers them, so restart
    // the log after the gap.
    if (append !== undefined && append.from > this.last + 1) this.#restart(append.from - 1)
    for (const run of append?.runs ?? []) this.#runs.append(run)
    if (drop === undefined) return
    if (drop.index > this.last) this.#restart(drop.index)
    this.#runs.dropTo(drop.index)
    this.#base = drop.index
  }

  #restart(base: LogIndex): void {
    this.#base = base
    this.#runs = new KeptRuns(base)
  }
}
