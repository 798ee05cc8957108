/** Requests for pages of history. They bypass the stream, and are repeated at the next server after a failover. */
import type { PublisherId, RefusalCode } from '@jwp/protocol'
import type { Broadcast, HistoryOutcome } from './effects.js'
import type { HistoryRequest } from './inputs.js'
import type { Outbox } from './outbox.js'
import { refusalCodeOf } from './refusal-code.js'
import { broadcastOf, infoOf, type Fields } from './server-lines.js'

export interface HistoryPagesNeeds {
  readonly outbox: Pick<Outbox, 'push' | 'send'>
  readonly publisher: () => PublisherId | undefined
}

/** Further requests wait here, since a server limits the unanswered ones. */
const maxInFlight = 16

export class HistoryPages {
  readonly #needs: HistoryPagesNeeds
  readonly #open = new Map<number, HistoryRequest>()
  /** Sent on this connection and unanswered, including cancelled ones. */
  readonly #inFlight = new Set<number>()
  #server: 'none' | 'without-history' | 'with-history' = 'none'
  /** Of the page that the next HISTORY_END ends. */
  #messages: Broadcast[] = []
  #hasUnreadable = false

  constructor(needs: HistoryPagesNeeds) {
    this.#needs = needs
  }

  get isAwaiting(): boolean {
    return this.#open.size > 0
  }

  request(request: HistoryRequest): void {
    this.#open.set(request.id, request)
    this.#send()
  }

  cancel(id: number): void {
    this.#open.delete(id)
  }

  loggedIn(hasHistory: boolean): void {
    this.#server = hasHistory ? 'with-history' : 'without-history'
    this.#send()
  }

  disconnected(): void {
    this.#server = 'none'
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

  ended({ id, before, after, more, gap }: Fields): void {
    const isShort = gap !== undefined || this.#hasUnreadable
    this.#hasUnreadable = false
    this.#answered(id, {
      messages: this.#messages.splice(0),
      before: String(before),
      after: String(after),
      more: more === true,
      gap: gap === 'catching-up' ? gap : isShort ? 'removed' : undefined,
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
    if (this.#open.delete(id)) this.#needs.outbox.push({ type: 'history', id, outcome })
  }

  #send(): void {
    if (this.#server === 'none') return
    if (this.#server === 'without-history')
      return this.fail('this server does not support history: upgrade it', 'unknown-command')
    for (const [id, request] of this.#open) {
      if (this.#inFlight.size >= maxInFlight) return
      if (this.#inFlight.has(id)) continue
      this.#inFlight.add(id)
      this.#needs.outbox.send({ command: 'HISTORY', ...request })
    }
  }
}
