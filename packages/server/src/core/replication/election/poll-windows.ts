/** How long a poll waits for each server; those with known high latency get longer. */
import type { Shared } from '../../base/shared.js'
import { latencyCapMs } from '../links/latency-samples.js'
import type { LinkTable } from '../links/link-table.js'
import type { RetryBudget } from '../links/retry-budget.js'
import type { Timers } from '../links/timers.js'
import type { Candidate, ParentLoss, Poll } from './poll.js'

export interface PollWindowsNeeds extends Pick<Shared, 'options' | 'time'> {
  readonly links: Pick<LinkTable, 'get'>
  readonly timers: Pick<Timers, 'attachTimeoutMs' | 'graceMs' | 'pollMinMs'>
  readonly retry: Pick<RetryBudget, 'answerMs' | 'longestAnswerMs' | 'longestOpeningMs' | 'openingMs'>
}

export class PollWindows {
  constructor(private readonly needs: PollWindowsNeeds) {}

  /** Every candidate that matters has answered or exceeded its expected response time. */
  isOver(loss: ParentLoss, poll: Poll): boolean {
    return poll.open().length === 0 || this.needs.time.nowMs >= this.endsMs(loss, poll)
  }

  /** When the last of the polled servers that have not answered times out, unless the poll may end early. */
  endsMs(loss: ParentLoss, poll: Poll): number {
    const ends = poll.open().map((candidate) => this.candidateEndsMs(poll, candidate))
    return Math.min(Math.max(this.leastEndsMs(poll), ...ends), this.earlyEndMs(loss, poll) ?? Infinity)
  }

  /**
   * When a possible successor of the lost root may end its poll early. Undefined while an ancestor, another possible
   * successor, or a server that has accepted the connection has yet to answer.
   *
   * In strict mode a takeover is safe at any time, so only the first poll waits for the lost root. That wait does not
   * scale with latency, which a server that has just rejoined overestimates.
   */
  earlyEndMs({ wasHeir, pathKeys, heirKeys }: ParentLoss, poll: Poll): number | undefined {
    const { options, timers } = this.needs
    if (!wasHeir) return undefined
    const awaited = poll
      .open()
      .filter(
        ({ key, answer }) => answer.is !== 'dialling' || pathKeys.includes(key) || heirKeys.includes(key),
      )
    if (awaited.some(({ key }) => options.strict === undefined || key !== pathKeys.at(-1))) return undefined
    const waitsForRoot = awaited.length > 0 && poll.isFirst
    // After `pollMinMs`, servers that have not even connected are not waited for.
    return poll.startedMs + Math.max(timers.pollMinMs(), waitsForRoot ? options.timing.attachTimeoutMs : 0)
  }

  /** When the poll's default timeout ends. Servers with a known high latency get longer. */
  leastEndsMs({ startedMs }: Poll): number {
    return startedMs + this.needs.timers.attachTimeoutMs()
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
