/**
 * Expires time-limited logins, such as those by token, unless they are renewed. The connection is closed but the
 * session stays, so a client that returns with a new token misses nothing.
 */
import { DeadlineQueue } from '../../base/deadline-queue.js'
import type { Shared } from '../../base/shared.js'
import type { ClientOutput } from '../common/client-outbox.js'
import type { ClientState } from '../common/client-state.js'
import type { SessionListener } from '../common/session-listener.js'
import { closeInSteps } from './close-in-steps.js'
import type { Sessions } from './sessions.js'

export interface LoginExpiryNeeds extends Pick<Shared, 'time' | 'turnBudget'> {
  readonly outbox: Pick<ClientOutput, 'sendToClient'>
  readonly sessions: Pick<Sessions, 'close'>
}

export class LoginExpiry implements SessionListener {
  readonly #ends = new DeadlineQueue<ClientState>()

  constructor(private readonly needs: LoginExpiryNeeds) {}

  begin(client: ClientState): void {
    this.#ends.set(client, client.member?.untilMs ?? Infinity)
  }

  /** The expiry field for clients that can renew. */
  expiryOf({ member, features }: ClientState): { readonly expiresInMs?: number } {
    const { untilMs, graceMs = 0 } = member ?? {}
    if (untilMs === undefined || !features.renewsLogin) return {}
    return { expiresInMs: Math.max(0, Math.floor(untilMs - graceMs - this.needs.time.nowMs)) }
  }

  clientLeft(client: ClientState): void {
    this.#ends.delete(client)
  }

  tick(): void {
    const { time, outbox, sessions, turnBudget } = this.needs
    const due = this.#ends.takeDue(time.nowMs)
    let closed = 0
    closeInSteps(turnBudget, due, (client) => {
      closed++
      const info = 'not decided: your login has ended, log in again'
      outbox.sendToClient(client.id, { type: 'refused', request: 'login', info, code: 'login-expired' })
      sessions.close(client, { reason: 'login-ended', info: 'its login has expired' })
    })
    for (const client of due.slice(closed)) this.begin(client)
  }

  nextDeadlineMs(): number | undefined {
    return this.#ends.nextMs === Infinity ? undefined : this.#ends.nextMs
  }
}
