/** Arrival times of recent traced messages, recorded before they have a log index. */
import type { EntryRun, PublisherId } from '@jwp/protocol'

/** The size of the ring buffer. A higher value keeps the arrival times of messages that wait longer for a log index. */
const maxRuns = 8_192

export interface Arrival {
  readonly atMs: number
  readonly from: 'client' | 'server'
}

interface ArrivedRun extends Arrival {
  readonly publisher: PublisherId
  readonly firstN: number
  readonly lastN: number
}

export class Arrivals {
  /** A ring buffer; once it is full, `#next` is the oldest slot. */
  #runs: ArrivedRun[] = []
  #next = 0

  came({ publisher, firstN, lastN }: EntryRun, { atMs, from }: Arrival): void {
    this.#runs[this.#next] = { publisher, firstN, lastN, atMs, from }
    this.#next = (this.#next + 1) % maxRuns
  }

  /** Undefined: the message was never queued here, or its record was evicted. */
  of(publisher: PublisherId, n: number): Arrival | undefined {
    return this.#runs.find((run) => run.publisher === publisher && run.firstN <= n && n <= run.lastN)
  }

  forget(): void {
    this.#runs = []
    this.#next = 0
  }
}
