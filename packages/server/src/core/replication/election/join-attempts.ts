/** One search's join requests, one at a time. A full server redirects a request to one of its children. */
import type { Address, LinkId, ServerMessageOf } from '@jwp/protocol'
import type { Shared } from '../../base/shared.js'
import { endpointKey } from '../links/endpoint-key.js'
import type { LinkTable } from '../links/link-table.js'
import type { RetryBudget } from '../links/retry-budget.js'
import type { Timers } from '../links/timers.js'
import type { ConfiguredParent } from './configured-parent.js'
import type { JoinRequestBuilder } from './join-request-builder.js'
import type { Polling } from './polling.js'

interface Attempt {
  readonly link: LinkId
  readonly address: Address
  deadlineMs: number
  /** Redirects followed so far. */
  readonly hops: number
}

const maxRedirects = 16

export interface JoinAttemptsNeeds extends Pick<Shared, 'outbox' | 'time'> {
  readonly links: Pick<LinkTable, 'close' | 'dial' | 'get' | 'send'>
  readonly timers: Pick<Timers, 'graceMs'>
  readonly retry: Pick<RetryBudget, 'longestAnswerMs' | 'longestOpeningMs'>
  readonly requestBuilder: Pick<JoinRequestBuilder, 'to'>
  readonly configuredParent: Pick<ConfiguredParent, 'reportUnreachable'>
}

export class JoinAttempts {
  current: Attempt | undefined
  /** When a full server first redirected us. */
  #redirectedMs: number | undefined
  /**
   * For a whole grace period, full servers have redirected us only to unreachable ones. Our join requests now ask them
   * to exceed their limit of children.
   */
  #insists = false

  constructor(
    private readonly needs: JoinAttemptsNeeds,
    private readonly polling: Pick<Polling, 'at' | 'close'>,
  ) {}

  begin(link: LinkId, address: Address, hops = 0): void {
    const { time, retry, links } = this.needs
    this.current = { link, address, deadlineMs: time.nowMs + retry.longestOpeningMs(address), hops }
    if (links.get(link)?.open === true) this.opened(this.current)
  }

  opened(attempt: Attempt): void {
    const { time, retry, links } = this.needs
    const peer = links.get(attempt.link)
    if (peer === undefined) return
    // The peer must ask the root, which may be far away. Our poll took the same route, so allow at least 1.5 times its
    // duration.
    const polledMs = time.nowMs - (this.polling.at(attempt.link)?.askedMs ?? time.nowMs)
    attempt.deadlineMs = time.nowMs + Math.max(retry.longestAnswerMs(peer), Math.ceil(1.5 * polledMs))
    this.ask(attempt, { dry: false })
  }

  /** @param dry only polls */
  ask({ link, address }: Pick<Attempt, 'address' | 'link'>, { dry }: { readonly dry: boolean }): void {
    const request = this.needs.requestBuilder.to(address, { dry, root: false })
    this.needs.links.send(link, this.#insists ? { ...request, insists: true } : request)
  }

  /** @returns whether the attempt continues at another server */
  refused({ link, address, hops }: Attempt, { why, redirect }: ServerMessageOf<'REFUSE'>): boolean {
    const { links, outbox, time } = this.needs
    links.close(link)
    if (why !== 'full' || redirect === undefined || hops >= maxRedirects) {
      outbox.report({ event: 'refused', by: endpointKey(address), why })
      return false
    }
    this.#redirectedMs ??= time.nowMs
    this.polling.close()
    this.begin(links.dial(redirect, 'inquiry'), redirect, hops + 1)
    return true
  }

  failed(why: string): void {
    const { configuredParent, time, timers } = this.needs
    const { address, hops } = this.current!
    configuredParent.reportUnreachable(address, why)
    if (hops > 0 && time.nowMs >= this.#redirectedMs! + timers.graceMs()) this.#insists = true
    this.current = undefined
  }
}
