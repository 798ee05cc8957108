/** Connections that do not log in count against no user, so they give way when the server is nearly full. */
import { unavailable } from '@jwp/protocol'
import type { ServerOptions } from '../../options.js'
import type { Outbox } from '../../outbox.js'
import type { TurnTime } from '../../turn-time.js'
import type { Decisions } from '../sessions/decisions.js'
import type { ReadFlow } from '../sessions/read-flow.js'
import type { Sessions } from '../sessions/sessions.js'
import { connectionsIn } from './quotas.js'

export interface IdleConnectionsNeeds {
  readonly time: TurnTime
  readonly options: Pick<ServerOptions, 'limits'>
  readonly sessions: Pick<Sessions, 'all' | 'close' | 'count'>
  readonly decisions: Pick<Decisions, 'of'>
  readonly readFlow: Pick<ReadFlow, 'isPaused'>
  readonly outbox: Pick<Outbox, 'refused' | 'sendToClient'>
}

const logInWithinMs = 2_000
const checkEveryMs = 1_000

export class IdleConnections {
  #checkedMs = -Infinity

  constructor(private readonly needs: IdleConnectionsNeeds) {}

  /** The oldest go first. */
  tick(): void {
    const { time, sessions, decisions, readFlow, outbox } = this.needs
    if (time.nowMs < (this.nextDeadlineMs() ?? Infinity)) return
    this.#checkedMs = time.nowMs
    const why = unavailable('this server is nearly full, and this connection has not logged in')
    for (const client of [...sessions.all()]) {
      if (!this.#isCrowded || time.nowMs - client.openedMs < logInWithinMs) return
      if (client.member !== undefined || decisions.of(client) !== undefined || readFlow.isPaused(client))
        continue
      outbox.sendToClient(client.id, { command: 'LOGIN_FAILED', ...why })
      outbox.refused(client, { kind: 'login', ...why })
      sessions.close(client)
    }
  }

  nextDeadlineMs(): number | undefined {
    return this.#isCrowded ? Math.max(this.#checkedMs + checkEveryMs, this.needs.time.nowMs) : undefined
  }

  /** A limit below 16 has no reserve. */
  get #isCrowded(): boolean {
    const { maxConnections, quotaMemoryBytes = Infinity } = this.needs.options.limits
    const limit = maxConnections ?? connectionsIn(quotaMemoryBytes)
    return this.needs.sessions.count > Math.ceil((15 * limit) / 16)
  }
}
