/** What parent and children alike may say. */
import type { ServerMessage } from '@jwp/protocol'
import type { PeerLink } from './link-table.js'
import type { Liveness } from './liveness.js'
import type { Membership } from './membership.js'

export interface NeighbourMessagesNeeds {
  readonly liveness: Pick<Liveness, 'beat'>
  readonly membership: Pick<Membership, 'learnedApplied'>
}

export class NeighbourMessages {
  readonly #needs: NeighbourMessagesNeeds

  constructor(needs: NeighbourMessagesNeeds) {
    this.#needs = needs
  }

  /** @returns whether every neighbour may say that */
  hear(peer: PeerLink, message: ServerMessage): boolean {
    if (message.type !== 'HEARTBEAT') return false
    // First: what it says is passed on with the heartbeats that it triggers.
    this.#needs.membership.learnedApplied(peer, message)
    this.#needs.liveness.beat(peer, message)
    return true
  }
}
