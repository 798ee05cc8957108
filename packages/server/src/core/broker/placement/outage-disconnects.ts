/**
 * In strict mode, disconnects the clients while this server cannot commit and others may. No better server is known, so
 * they are not redirected.
 */
import type { Shared } from '../../base/shared.js'
import type { ReplicationServices } from '../../replication/services.js'
import { isPlain, type ClientState } from '../common/client-state.js'
import { closeInSteps } from '../sessions/close-in-steps.js'
import type { Sessions } from '../sessions/sessions.js'

export interface OutageDisconnectsNeeds
  extends Pick<Shared, 'turnBudget'>, Pick<ReplicationServices, 'mode'> {
  readonly sessions: Pick<Sessions, 'all' | 'close'>
}

export class OutageDisconnects {
  constructor(private readonly needs: OutageDisconnectsNeeds) {}

  /** Runs at the end of a turn, after delivery. */
  advance(): void {
    const { mode, sessions, turnBudget } = this.needs
    if (mode.strict?.availability.service !== 'off') return
    const clients = Iterator.from(sessions.all()).filter((client) => this.#mustClose(client))
    closeInSteps(turnBudget, clients, (client) => sessions.close(client, { reason: 'server-unavailable' }))
  }

  #mustClose(client: ClientState): boolean {
    if (client.member === undefined) return false
    // Without `--strict`, a client that would lose messages by moving waits for this server instead.
    return this.needs.mode.strict?.clusterMode.home === undefined || !isPlain(client, client.features)
  }
}
