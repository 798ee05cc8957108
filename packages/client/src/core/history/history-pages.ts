/**
 * Requests for pages of history and for retained messages. The responses are separate from the ordered stream of
 * subscription messages. After a failover, unanswered requests are sent to the next server.
 */
import type { ClientCommand, PublisherId, RefusalCode } from '@jwp/protocol'
import type { Broadcast, HistoryOutcome } from '../common/effects.js'
import type { Outbox } from '../common/outbox.js'
import { broadcastOf, filtersOf, infoOf, refusalCodeOf, type Fields } from '../common/server-lines.js'

type Request = Extract<ClientCommand, { command: 'CHECK_RETAINED' | 'HISTORY' | 'READ_RETAINED' }>

export interface HistoryPagesNeeds {
  readonly own: { readonly settledUpTo: number }
  readonly outbox: Pick<Outbox, 'push' | 'send'>
  readonly publisher: () => PublisherId | undefined
}

/** Further requests wait here, since a server limits the unanswered ones. */
const maxInFlight = 16

export class HistoryPages {
  readonly #needs: HistoryPagesNeeds
  readonly #open = new Map<number, Request>()
  /** Callbacks for the core's internal requests, whose outcomes are not emitted as effects. */
  readonly #callbacks = new Map<number, (outcome: HistoryOutcome) => void>()
  /** The ids of unanswered requests on this connection, including cancelled ones. */
  readonly #inFlight = new Set<number>()
  #isOnline = false
  /** The messages of the page being received, which the next HISTORY_END completes. */
  #messages: Broadcast[] = []
  #hasUnreadable = false

  constructor(needs: HistoryPagesNeeds) {
    this.#needs = needs
  }

  /** Whether the program is waiting for the response to one of its own requests. */
  get isAwaiting(): boolean {
    return this.#open.size > this.#callbacks.size
  }

  request(request: Request, onOutcome?: (outcome: HistoryOutcome) => void): void {
    if (onOutcome !== undefined) this.#callbacks.set(request.id, onOutcome)
    this.#open.set(request.id, request)
    this.#send()
  }

  cancel(id: number): void {
    this.#open.delete(id)
  }

  loggedIn(): void {
    this.#isOnline = true
    this.#send()
  }

  disconnected(): void {
    this.#isOnline = false
    this.#inFlight.clear()
    this.#messages = []
    this.#hasUnreadable = false
  }

  message(fields: Fields): void {
    const message = broadcastOf(fields, this.#needs.publisher())
    if (message === undefined) this.unreadable()
    else if (this.#inFlight.size > 0) this.#messages.push({ ...message, past: 'replayed' })
  }

  unreadable(): void {
    this.#hasUnreadable = true
  }

  ended({ id, before, after, more, gap, absent }: Fields): void {
    const isShort = gap !== undefined || this.#hasUnreadable
    this.#hasUnreadable = false
    this.#answered(id, {
      messages: this.#messages.splice(0),
      before: String(before),
      after: String(after),
      more: more === true,
      gap: gap === 'catching-up' ? gap : isShort ? 'removed' : undefined,
      ...(absent !== undefined && { absent: filtersOf({ filters: absent }) }),
    })
  }

  failed(fields: Fields): void {
    this.#answered(fields['id'], { info: infoOf(fields), code: refusalCodeOf(fields) ?? 'unavailable' })
  }

  /** Fails every open request. */
  fail(info: string, code?: RefusalCode): void {
    for (const id of this.#open.keys()) this.#settle(id, { info, code })
  }

  #answered(id: unknown, outcome: HistoryOutcome): void {
    if (typeof id !== 'number' || !this.#inFlight.delete(id)) return
    this.#settle(id, outcome)
    this.#send()
  }

  #settle(id: number, outcome: HistoryOutcome): void {
    if (!this.#open.delete(id)) return
    const callback = this.#callbacks.get(id)
    this.#callbacks.delete(id)
    if (callback === undefined) this.#needs.outbox.push({ type: 'history', id, outcome })
    else callback(outcome)
  }

  #send(): void {
    if (!this.#isOnline) return
    const { outbox, own } = this.#needs
    for (const [id, request] of this.#open) {
      if (this.#inFlight.size >= maxInFlight) return
      if (this.#inFlight.has(id)) continue
      this.#inFlight.add(id)
      outbox.send(request.command === 'READ_RETAINED' ? { ...request, afterId: own.settledUpTo } : request)
    }
  }
}
