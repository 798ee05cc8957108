/**
 * Expires time-limited logins, such as those by token, unless they are renewed. The connection is closed but the
 * session stays, so a client that returns with a new token misses nothing.
 */
import type { ClientState } from '../common/client-state.js'
import type { SessionListener } from '../common/session-listener.js'
import type { Sessions } from './sessions.js'
import type { CommonParts } from '../common/parts.js'

export interface LoginEndsNeeds extends Pick<CommonParts, 'outbox' | 'time'> {
  readonly sessions: Pick<Sessions, 'close'>
}

export class LoginEnds implements SessionListener {
  readonly #ends = new Map<ClientState, number>()
  /** Lower bound of the next expiry. */
  #nextMs = Infinity

  constructor(private readonly needs: LoginEndsNeeds) {}

  begin(client: ClientState): void {
    const { untilMs } = client.member ?? {}
    if (untilMs === undefined) return void this.#ends.delete(client)
    this.#ends.set(client, untilMs)
    this.#nextMs = Math.min(this.#nextMs, untilMs)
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
    const { time, outbox, sessions } = this.needs
    if (time.nowMs < this.#nextMs) return
    for (const [client, untilMs] of [...this.#ends]) {
      if (time.nowMs < untilMs) continue
      // Released clients log in again after this prefix.
      // Released clients match this text.
      const info = 'not decided: your login has ended, log in again'
      outbox.sendToClient(client.id, { type: 'refused', request: 'login', info, code: 'login-expired' })
      sessions.close(client)
    }
    this.#nextMs = Infinity
    for (const untilMs of this.#ends.values()) this.#nextMs = Math.min(this.#nextMs, untilMs)
  }

  nextDeadlineMs(): number | undefined {
    return this.#nextMs === Infinity ? undefined : this.#nextMs
  }
}
