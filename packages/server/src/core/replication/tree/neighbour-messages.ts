/** Handles messages that both parent and children may send. */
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

  /** @returns whether any neighbour may send this message */
  handle(peer: PeerLink, message: ServerMessage): boolean {
    if (message.type !== 'HEARTBEAT') return false
    // First, so that the heartbeats triggered by this one carry the new index.
    this.#needs.membership.learnedApplied(peer, message)
    this.#needs.liveness.beat(peer, message)
    return true
  }
}
