/**
 * A graceful close. What a named user has handled must reach a server, or its next login repeats it. A server that has
 * sent a redirect ignores further commands, so the client waits for the end of the connection, and confirms again at
 * the next server if a redirect comes first.
 */
import type { LogProgress } from './log-progress.js'
import type { Outbox } from './outbox.js'
import type { OwnMessages } from './own-messages.js'
import type { ServerSearch } from './server-search.js'

export interface ClosingNeeds {
  readonly time: { readonly nowMs: number }
  readonly outbox: Pick<Outbox, 'send'>
  readonly search: Pick<ServerSearch, 'isOnline'>
  readonly own: Pick<OwnMessages, 'isSettled'>
  readonly progress: Pick<LogProgress, 'confirm' | 'hasHandled'>
  readonly stop: () => void
}

const confirmWithinMs = 2_000

export class Closing {
  isOn = false
  /** LOGOUT was sent on this connection. */
  hasLoggedOut = false
  deadlineMs: number | undefined

  constructor(private readonly needs: ClosingNeeds) {}

  /** Call whenever its own messages may be settled, after a login, and at the deadline. */
  advance(): void {
    const { time, search, own, progress, stop } = this.needs
    if (!this.isOn || !own.isSettled) return
    this.deadlineMs ??= time.nowMs + confirmWithinMs
    if (!progress.hasHandled || time.nowMs >= this.deadlineMs) stop()
    else if (search.isOnline) this.logOut()
  }

  logOut(): void {
    if (this.hasLoggedOut) return
    this.hasLoggedOut = true
    this.needs.progress.confirm()
    this.needs.outbox.send({ command: 'LOGOUT' })
  }
}
