/**
 * Closes the client gracefully. A named user's read position must be committed, or the next login redelivers handled
 * messages. So the client waits for LOGOUT_SUCCESS, and confirms its position again at the next server if a redirect, a
 * timeout or the end of the connection comes first.
 */
import { isTemporary, type RefusalCode } from '@jwp/protocol'
import type { LogProgress } from '../positions/log-progress.js'
import type { Outbox } from '../common/outbox.js'
import type { OwnMessages } from '../publishing/own-messages.js'
import type { ServerSearch } from '../connection/server-search.js'

export interface ClosingNeeds {
  readonly time: { readonly nowMs: number }
  readonly outbox: Pick<Outbox, 'report' | 'send'>
  readonly search: Pick<ServerSearch, 'isOnline' | 'leave'>
  readonly own: Pick<OwnMessages, 'isSettled'>
  readonly progress: Pick<LogProgress, 'confirm' | 'hasHandled'>
  readonly stop: () => void
}

const confirmWithinMs = 5_000
/** The timeout for LOGOUT_SUCCESS. A slower server may have stalled, and this leaves time to try another. */
const answerWithinMs = 2_000
const refusals = ['LOGIN_FAILED', 'REGISTER_FAILED', 'AUTHENTICATION_FAIL', 'INVALID_MESSAGE']

export class Closing {
  isOn = false
  /** LOGOUT was sent on this connection. */
  hasLoggedOut = false
  #untilMs: number | undefined
  #loggedOutMs = 0

  constructor(private readonly needs: ClosingNeeds) {}

  get deadlineMs(): number | undefined {
    if (this.#untilMs === undefined || !this.hasLoggedOut) return this.#untilMs
    return Math.min(this.#untilMs, this.#loggedOutMs + answerWithinMs)
  }

  /** Call whenever the client's outgoing messages may have settled, after a login, and at the deadline. */
  advance(): void {
    const { time, outbox, search, own, progress, stop } = this.needs
    if (!this.isOn || !own.isSettled) return
    this.#untilMs ??= time.nowMs + confirmWithinMs
    if (!progress.hasHandled) stop()
    else if (time.nowMs >= this.#untilMs) {
      const info = `no server confirmed the close within ${confirmWithinMs} ms: the last handled messages may come again`
      outbox.report({ event: 'warning', info })
      stop()
    } else if (time.nowMs >= this.deadlineMs!) search.leave('it did not confirm the logout')
    else if (search.isOnline) this.logOut()
  }

  /**
   * Handles a command received after LOGOUT. A permanent refusal also stops the client, as no other server would accept
   * the confirmation.
   */
  answered(name: string, code: RefusalCode | undefined): void {
    if (name === 'LOGOUT_SUCCESS' || (refusals.includes(name) && !isTemporary(code))) this.needs.stop()
  }

  logOut(): void {
    if (this.hasLoggedOut) return
    this.hasLoggedOut = true
    this.#loggedOutMs = this.needs.time.nowMs
    this.needs.progress.confirm()
    this.needs.outbox.send({ command: 'LOGOUT' })
  }
}
