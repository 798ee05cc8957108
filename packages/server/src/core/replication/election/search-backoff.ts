/** Delays the search for a parent after a cycle in the tree, or after several short attachments. */
import type { Shared } from '../../base/shared.js'
import type { Timers } from '../links/timers.js'

/** An attachment that lasts this long resets the backoff. */
const longEnoughMs = 1_000
/** Maximum backoff between short-lived attachments; bounds the delay to healing. */
const longestPauseMs = 2_000

export interface SearchBackoffNeeds extends Pick<Shared, 'random' | 'time'> {
  readonly timers: Pick<Timers, 'retryMs'>
}

export class SearchBackoff {
  /** The earliest time for the next search. */
  untilMs = 0
  /** Consecutive short-lived attachments. */
  #shortAttachments = 0

  constructor(private readonly needs: SearchBackoffNeeds) {}

  /**
   * Called when this server finds itself among its own ancestors. Delays the next search by a few retry intervals, so
   * that the other servers in the cycle can reattach first.
   */
  foundCycle(): void {
    const { random, timers, time } = this.needs
    this.untilMs = time.nowMs + random.between(1, 5) * timers.retryMs()
  }

  /**
   * Records how long the last attachment lasted. One short attachment is bad luck, but a series backs off: the server
   * could otherwise attach and detach thousands of times, loading all its neighbours.
   */
  stayed(stayedMs: number): void {
    if (stayedMs >= longEnoughMs) this.#shortAttachments = 0
    else if (++this.#shortAttachments > 1) {
      const { random, time, timers } = this.needs
      const pauseMs = Math.min(2 ** (this.#shortAttachments - 2) * timers.retryMs(), longestPauseMs)
      const untilMs = time.nowMs + pauseMs * random.between(0.75, 1.25)
      this.untilMs = Math.max(this.untilMs, untilMs)
    }
  }
}
