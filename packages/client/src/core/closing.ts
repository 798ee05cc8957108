/**
 * A graceful close. What a named user has handled must be committed, or its next login repeats it. So the client waits
 * for LOGOUT_SUCCESS, and confirms again at the next server if a redirect or the end of the connection comes first. An
 * older server only closes the connection.
 */
import { isTemporary, type RefusalCode } from '@jwp/protocol'
import type { LogProgress } from './log-progress.js'
import type { Outbox } from './outbox.js'
import type { OwnMessages } from './own-messages.js'
import type { ServerSearch } from './server-search.js'

export interface ClosingNeeds {
  readonly time: { readonly nowMs: number }
  readonly outbox: Pick<Outbox, 'report' | 'send'>
  readonly search: Pick<ServerSearch, 'isOnline'>
  readonly own: Pick<OwnMessages, 'isSettled'>
  readonly progress: Pick<LogProgress, 'confirm' | 'hasHandled'>
  readonly stop: () => void
}

const confirmWithinMs = 5_000
const refusals = ['LOGIN_FAILED', 'REGISTER_FAILED', 'AUTHENTICATION_FAIL', 'INVALID_MESSAGE']

export class Closing {
  isOn = false
  /** LOGOUT was sent on this connection. */
  hasLoggedOut = false
  deadlineMs: number | undefined

  constructor(private readonly needs: ClosingNeeds) {}

  /** Call whenever its own messages may be settled, after a login, and at the deadline. */
  advance(): void {
    const { time, outbox, search, own, progress, stop } = this.needs
    if (!this.isOn || !own.isSettled) return
    this.deadlineMs ??= time.nowMs + confirmWithinMs
    if (!progress.hasHandled) return stop()
    if (time.nowMs < this.deadlineMs) return search.isOnline ? this.logOut() : undefined
    const info = `no server confirmed the close within ${confirmWithinMs} ms: the last handled messages may come again`
    outbox.report({ event: 'warning', info })
    stop()
  }

  /** A command after LOGOUT. After a final refusal, no other server would take the confirmation. */
  answered(name: string, code: RefusalCode | undefined): void {
    if (name === 'LOGOUT_SUCCESS' || (refusals.includes(name) && !isTemporary(code))) this.needs.stop()
  }

  logOut(): void {
    if (this.hasLoggedOut) return
    this.hasLoggedOut = true
    this.needs.progress.confirm()
    this.needs.outbox.send({ command: 'LOGOUT' })
  }
}
