/** A forward scan that a reader follows over several turns, since opening one costs a seek per topic. */
import type { LogIndex } from '@jwp/protocol'
import type { Found } from './scan.js'

export class OpenScan {
  /** The results without messages so far, skipped ones included. Each may stand for the read of a chunk. */
  steps = 0
  #found: Found | undefined

  /** @param key describes all that the scan depends on: it is valid as long as that is unchanged */
  constructor(
    readonly key: string,
    private readonly scan: Iterator<Found>,
  ) {}

  /** The first result that reaches beyond `cursor`, cut to it. Undefined: the scan has ended. */
  after(cursor: LogIndex): Found | undefined {
    for (;;) {
      const found = (this.#found ??= this.#next())
      if (found === undefined || found.index > cursor + (found.run === undefined ? 1 : 0)) return found
      const { run, index } = found
      const from = cursor + 1 - index
      if (run !== undefined && from < run.count) return { run: run.slice(from), index: cursor + 1 }
      this.#found = undefined
    }
  }

  #next(): Found | undefined {
    const found = this.scan.next().value as Found | undefined
    if (found?.run === undefined) this.steps++
    return found
  }
}
