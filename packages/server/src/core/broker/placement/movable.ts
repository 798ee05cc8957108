/** Decides which clients can be redirected without missing a message or an answer. */
import type { ClientState } from '../common/client-state.js'
import type { DeliveryParts } from '../delivery/parts.js'

type MovableNeeds = Pick<DeliveryParts, 'commit' | 'decisions' | 'readFlow' | 'sessions' | 'streams'>

export class Movable {
  constructor(private readonly needs: MovableNeeds) {}

  /** The client has no pending request, and has been sent everything applied. */
  canMove(client: ClientState): boolean {
    const { sessions, decisions, readFlow, streams, commit } = this.needs
    return (
      sessions.get(client.id) === client &&
      client.member !== undefined &&
      !client.hasEnded &&
      decisions.of(client) === undefined &&
      !readFlow.isPaused(client) &&
      !decisions.hasWaitingLines(client) &&
      !streams.isBlocked(client.id) &&
      (client.features.confirmsDelivery || (streams.position(client.id) ?? 0) >= commit.applied)
    )
  }

  /**
   * A publish-only client whose messages are all logged. It cannot fail over, so closing it earlier would leave their
   * outcome unknown.
   */
  isIdlePublisher({ capabilities, session }: ClientState): boolean {
    if (capabilities.receivesMessages || session === undefined) return false
    const { publisher, receivedUpTo } = session
    return receivedUpTo > 0 && this.needs.sessions.appliedNumber(publisher) >= receivedUpTo
  }
}
