/** When messages came to this server, before they had a place in the log: the last few that are traced. */
import type { EntryRun, PublisherId } from '@jwp/protocol'

/** Runs that are remembered. Raise: a message that has waited longer for its place is still known to have come. */
const mostRuns = 8_192

export interface Arrival {
  readonly atMs: number
  readonly from: 'client' | 'server'
}

interface RunThatCame extends Arrival {
  readonly publisher: PublisherId
  readonly firstN: number
  readonly lastN: number
}

export class Arrivals {
  /** From `#next` on the oldest, once it is full. */
  #runs: RunThatCame[] = []
  #next = 0

  came({ publisher, firstN, lastN }: EntryRun, { atMs, from }: Arrival): void {
    this.#runs[this.#next] = { publisher, firstN, lastN, atMs, from }
    this.#next = (this.#next + 1) % mostRuns
  }

  /** Undefined: it came to its place without waiting here, or too long ago. */
  of(publisher: PublisherId, n: number): Arrival | undefined {
    return this.#runs.find((run) => run.publisher === publisher && run.firstN <= n && n <= run.lastN)
  }

  forget(): void {
    this.#runs = []
    this.#next = 0
  }
}
