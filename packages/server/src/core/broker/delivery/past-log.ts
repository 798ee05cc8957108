/**
 * The log up to a place, as it was when somebody began to read it. What is cut from the log meanwhile stays here: it
 * will come again at other places, and not to those who count as having got it.
 */
import type { LogIndex, LogRun } from '@jwp/protocol'
import { KeptRuns } from '../../replication/log/kept-runs.js'
import type { Log } from '../../replication/log/log.js'

type WholeLog = Pick<Log, 'base' | 'runFrom' | 'runUpTo'>

export class PastLog {
  readonly #log: WholeLog
  readonly end: LogIndex
  /** The log has the same up to here… */
  #common: LogIndex
  /** …and this is what followed. */
  #cut: KeptRuns | undefined

  constructor(log: WholeLog, end: LogIndex) {
    this.#log = log
    this.end = this.#common = end
  }

  /** What there is begins after this place: so much has been dropped meanwhile. */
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

  /** @param cut what stood in the log after `end`, oldest first */
  cutTo(end: LogIndex, cut: readonly LogRun[]): void {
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
