/**
 * A stable view of the log up to an index. It keeps entries that are truncated meanwhile, since the reader's stream
 * treats them as delivered when they reappear.
 */
import type { LogIndex, LogRun } from '@jwp/protocol'
import { KeptRuns } from '../../replication/log/kept-runs.js'
import type { Log } from '../../replication/log/log.js'

type WholeLog = Pick<Log, 'base' | 'runFrom' | 'runUpTo'>

export class PastLog {
  readonly #log: WholeLog
  readonly end: LogIndex
  /** The view equals the live log up to this index. */
  #common: LogIndex
  /** The truncated entries after it. */
  #cut: KeptRuns | undefined

  constructor(log: WholeLog, end: LogIndex) {
    this.#log = log
    this.end = this.#common = end
  }

  /** Entries up to this index have been compacted. */
  get base(): LogIndex {
    return Math.min(this.#log.base, this.#common)
  }

  /** The entries from `index` on that lie in one run. */
  runFrom(index: LogIndex): LogRun {
    return index > this.#common ? this.#cut!.runFrom(index, this.end) : this.#log.runFrom(index, this.#common)
  }

  /** The entries up to `index` that lie in one run. */
  runUpTo(index: LogIndex): LogRun {
    return index > this.#common ? this.#cut!.runUpTo(index) : this.#log.runUpTo(index)
  }

  /** @param cut the truncated entries, oldest first */
  truncateTo(end: LogIndex, cut: readonly LogRun[]): void {
    if (end >= this.#common) return
    const runs = new KeptRuns(end)
    for (const run of cut) {
      const room = this.#common - runs.last
      if (room > 0) runs.append(run.slice(0, Math.min(run.count, room)))
    }
    while (runs.last < this.end) runs.append(this.#cut!.runFrom(runs.last + 1, this.end))
    this.#cut = runs
    this.#common = end
  }
}
