/** Whether entries are being published. Replays and copies then run at a pace that leaves their latency alone. */
import type { LogIndex } from '@jwp/protocol'
import type { TurnTime } from '../../turn-time.js'
import type { Log } from './log.js'

const recentMs = 100

export interface LiveTrafficNeeds {
  readonly time: TurnTime
  readonly log: Pick<Log, 'last'>
}

export class LiveTraffic {
  readonly #needs: LiveTrafficNeeds
  #last: LogIndex = 0
  #lookedMs = -Infinity
  #untilMs = -Infinity

  constructor(needs: LiveTrafficNeeds) {
    this.#needs = needs
  }

  /** The log has grown between two calls in the last 100 ms. */
  get isRecent(): boolean {
    const { time, log } = this.#needs
    if (log.last !== this.#last) this.#untilMs = this.#lookedMs + recentMs
    this.#last = log.last
    this.#lookedMs = time.nowMs
    return time.nowMs < this.#untilMs
  }
}
