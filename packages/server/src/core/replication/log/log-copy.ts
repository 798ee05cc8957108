/**
 * A range of the log as of one moment, read once and lazily. It holds in memory only those unread entries that the log
 * has removed since.
 */
import type { LogIndex, LogRun } from '@jwp/protocol'

export class LogCopy {
  /** The unread entries: `#before`, then the log's from `#next` to `#end`, then `#after`. */
  #before: LogRun[] = []
  #next: LogIndex
  #end: LogIndex
  #after: LogRun[]

  /** @param after further entries to yield after the log range [`from`, `to`] */
  constructor(
    private readonly read: (index: LogIndex, to: LogIndex) => LogRun,
    from: LogIndex,
    to: LogIndex,
    after: LogRun[],
  ) {
    this.#next = from
    this.#end = to
    this.#after = after
  }

  *runs(): Generator<LogRun> {
    while (this.#before.length > 0 || this.#next <= this.#end) {
      if (this.#before.length === 0) this.keepUpTo(this.#next)
      yield* this.#before.splice(0)
    }
    yield* this.#after
  }

  /** Loads the unread entries up to `index` into memory. Call before the log compacts them. */
  keepUpTo(index: LogIndex): void {
    while (this.#next <= Math.min(index, this.#end)) {
      const run = this.read(this.#next, this.#end)
      this.#before.push(run)
      this.#next += run.count
    }
  }

  /** Loads the unread entries after `end` into memory. Call before the log truncates them. */
  keepAfter(end: LogIndex): void {
    const runs: LogRun[] = []
    for (let index = Math.max(end + 1, this.#next); index <= this.#end; index += runs.at(-1)!.count)
      runs.push(this.read(index, this.#end))
    this.#after = runs.concat(this.#after)
    this.#end = Math.min(this.#end, end)
  }
}
