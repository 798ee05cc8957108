/** How long a poll waits for each server; those with known high latency get longer. */
import { latencyCapMs } from '../links/latency-samples.js'
import type { Candidate, Poll } from './poll.js'
import type { TreeParts } from '../parts.js'

export class PollWindows {
  constructor(private readonly needs: Pick<TreeParts, 'links' | 'retry' | 'time' | 'timers'>) {}

  /** Every candidate has answered or exceeded its expected response time. */
  isOver(poll: Poll): boolean {
    return poll.open().length === 0 || this.needs.time.nowMs >= this.endsMs(poll)
  }

  /** When the last of the polled servers that have not answered times out. */
  endsMs(poll: Poll): number {
    const ends = poll.open().map((candidate) => this.candidateEndsMs(poll, candidate))
    return Math.max(this.leastEndsMs(poll), ...ends)
  }

  /** When the poll's default timeout ends. Servers with a known high latency get longer. */
  leastEndsMs({ startedMs }: Poll): number {
    return startedMs + this.needs.timers.attachTimeoutMs()
  }

  /** After this, servers that have not even connected are not waited for. */
  leastWaitEndsMs({ startedMs }: Poll): number {
    return startedMs + this.needs.timers.pollMinMs()
  }

  candidateEndsMs(poll: Poll, { address, link, dialledMs, askedMs }: Candidate): number {
    const { retry, links } = this.needs
    const peer = links.get(link)
    const endsMs =
      askedMs === undefined || peer === undefined
        ? dialledMs + retry.openingMs(address)
        : askedMs + Math.min(retry.answerMs(peer), this.#longestWindowMs())
    return Math.max(this.leastEndsMs(poll), endsMs)
  }

  /**
   * The longest that a poll waits for one server's answer. A handshake delayed by a partition looks like high latency,
   * so without this cap a hung server could hold up the election for many seconds. The cap allows two round trips at
   * `latencyCapMs`, and a slower answer still counts in a later poll.
   */
  #longestWindowMs(): number {
    const { timers } = this.needs
    return Math.max(4 * latencyCapMs, timers.graceMs(), timers.attachTimeoutMs())
  }

  /** When an unanswered request times out, regardless of polls; undefined: its link is closed. */
  givenUpAtMs({ address, link, dialledMs, askedMs }: Candidate): number | undefined {
    const { retry, links } = this.needs
    const peer = links.get(link)
    if (peer === undefined) return undefined
    return askedMs === undefined
      ? dialledMs + retry.longestOpeningMs(address)
      : askedMs + retry.longestAnswerMs(peer)
  }
}
