/**
 * The net changes to the outbound queue since the last write. An addition and a removal of the same entry cancel out.
 */
import { RunTable, type EntryRun, type NumberRange } from '@jwp/protocol'

export class QueueJournal {
  readonly #queued = new RunTable()
  readonly #unqueued = new RunTable()

  added(run: EntryRun): void {
    put(run, this.#unqueued, this.#queued)
  }

  removed(run: EntryRun): void {
    put(run, this.#queued, this.#unqueued)
  }

  /**
   * Records entries that replace removed ones under the same sequence numbers. Unlike in `added`, the removal and the
   * addition do not cancel out, because the contents differ.
   */
  replaced(run: EntryRun): void {
    this.#queued.add(run)
  }

  get isEmpty(): boolean {
    return this.#queued.size === 0 && this.#unqueued.size === 0
  }

  /** What has changed since the last call; a field is missing if nothing of its kind has. */
  take(): { queued?: EntryRun[]; unqueued?: NumberRange[] } {
    const queued = this.#queued.all()
    const unqueued: [...NumberRange][] = []
    for (const { publisher, firstN, count } of this.#unqueued.all()) {
      const last = unqueued.at(-1)
      if (last?.[0] === publisher && last[1] + last[2] === firstN) last[2] += count
      else unqueued.push([publisher, firstN, count])
    }
    this.#queued.clear()
    this.#unqueued.clear()
    return { ...(queued.length > 0 ? { queued } : {}), ...(unqueued.length > 0 ? { unqueued } : {}) }
  }
}

/** Removes the run's entries from `from`, and adds those that were not there to `into`. */
function put(run: EntryRun, from: RunTable, into: RunTable): void {
  const { publisher, firstN, count } = run
  let n = firstN
  for (const part of from.take(publisher, firstN, count)) {
    if (part.firstN > n) into.add(run.slice(n - firstN, part.firstN - firstN))
    n = part.lastN + 1
  }
  if (n < firstN + count) into.add(run.slice(n - firstN))
}
