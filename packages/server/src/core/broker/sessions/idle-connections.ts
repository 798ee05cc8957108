/**
 * Closes connections that have not logged in when the server is nearly full, since they count against no user's quota.
 */
import { unavailable } from '@jwp/protocol'
import type { Shared } from '../../base/shared.js'
import type { ClientState } from '../common/client-state.js'
import { closeInSteps } from './close-in-steps.js'
import type { Decisions } from './decisions.js'
import type { ReadFlow } from './read-flow.js'
import type { Sessions } from './sessions.js'
import { connectionsIn } from '../quotas/quotas.js'

export interface IdleConnectionsNeeds extends Pick<Shared, 'options' | 'time' | 'turnBudget'> {
  readonly sessions: Pick<Sessions, 'all' | 'refuse' | 'count'>
  readonly decisions: Pick<Decisions, 'of'>
  readonly readFlow: Pick<ReadFlow, 'isPaused'>
}

const logInWithinMs = 2_000
const checkEveryMs = 1_000

export class IdleConnections {
  #checkedMs = -Infinity

  constructor(private readonly needs: IdleConnectionsNeeds) {}

  /** Closes the oldest idle connections first. */
  tick(): void {
    const { time, sessions, turnBudget } = this.needs
    if (time.nowMs < (this.nextDeadlineMs() ?? Infinity)) return
    const why = unavailable('this server is nearly full, and this connection has not logged in')
    const refuse = (client: ClientState): void => sessions.refuse(client, 'login', why, { kind: 'login' })
    if (closeInSteps(turnBudget, this.#surplus(), refuse)) this.#checkedMs = time.nowMs
  }

  *#surplus(): Generator<ClientState> {
    const { time, sessions, decisions, readFlow } = this.needs
    for (const client of sessions.all()) {
      if (!this.#isCrowded || time.nowMs - client.openedMs < logInWithinMs) return
      if (client.member !== undefined || decisions.of(client) !== undefined || readFlow.isPaused(client))
        continue
      yield client
    }
  }

  nextDeadlineMs(): number | undefined {
    return this.#isCrowded ? Math.max(this.#checkedMs + checkEveryMs, this.needs.time.nowMs) : undefined
  }

  /** Whether more than 15/16 of the connection limit is in use. A limit below 16 therefore has no reserve. */
  get #isCrowded(): boolean {
    const { maxConnections, quotaMemoryBytes = Infinity } = this.needs.options.limits
    const limit = maxConnections ?? connectionsIn(quotaMemoryBytes)
    return this.needs.sessions.count > Math.ceil((15 * limit) / 16)
  }
}
