/** The links of one search's polls. An answer that is too late for one poll counts in the next. */
import { sameEndpoint, type Address, type LinkId } from '@jwp/protocol'
import type { Shared } from '../../base/shared.js'
import type { LinkTable } from '../links/link-table.js'
import type { RetryBudget } from '../links/retry-budget.js'
import type { Deadpool } from '../tree/deadpool.js'
import type { PollWindows } from './poll-windows.js'
import { Poll, type Candidate } from './poll.js'

export interface PollingNeeds extends Pick<Shared, 'time'> {
  readonly links: Pick<LinkTable, 'close' | 'dial'>
  readonly retry: Pick<RetryBudget, 'timedOut'>
  readonly deadpool: Pick<Deadpool, 'candidates'>
  readonly windows: Pick<PollWindows, 'givenUpAtMs'>
}

export class Polling {
  current: Poll | undefined
  /** Requests from the last poll that have not timed out. */
  #unanswered: readonly Candidate[] = []

  constructor(private readonly needs: PollingNeeds) {}

  /** Dials the deadpool's candidates, apart from `except`. */
  start(except: Address | undefined, isFirst: boolean): Poll {
    const { deadpool, links, time } = this.needs
    const poll = new Poll(time.nowMs, isFirst)
    const unanswered = new Set(this.#unanswered)
    this.#unanswered = []
    for (const address of deadpool.candidates()) {
      if (except !== undefined && sameEndpoint(address, except)) continue
      const asked = [...unanswered].find((candidate) => candidate.address === address)
      if (asked === undefined) poll.ask(address, links.dial(address, 'inquiry'))
      else poll.carryOn(asked)
      if (asked !== undefined) unanswered.delete(asked)
    }
    for (const { link } of unanswered) links.close(link)
    return (this.current = poll)
  }

  at(link: LinkId): Candidate | undefined {
    return this.current?.at(link) ?? this.#unanswered.find((candidate) => candidate.link === link)
  }

  /** Ends a poll. Unanswered requests stay open until their own timeouts, since the server may just be distant. */
  end(poll: Poll): void {
    const { links, retry, time, windows } = this.needs
    const open = new Set(poll.open())
    for (const candidate of poll.all()) {
      const untilMs = open.has(candidate) ? windows.givenUpAtMs(candidate) : undefined
      if (untilMs !== undefined) {
        if (time.nowMs < untilMs) continue
        retry.timedOut(candidate.address)
      }
      open.delete(candidate)
      links.close(candidate.link)
    }
    this.current = undefined
    this.#unanswered = [...open]
  }

  close(keep?: LinkId): void {
    for (const { link } of [...(this.current?.all() ?? []), ...this.#unanswered])
      if (link !== keep) this.needs.links.close(link)
    this.current = undefined
    this.#unanswered = []
  }
}
