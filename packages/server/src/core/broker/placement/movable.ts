/** Which clients can be sent to another server now, so that none of them misses anything, or loses an answer. */
import type { ClientState } from '../sessions/client-state.js'
import type { Decisions } from '../sessions/decisions.js'
import type { ReadFlow } from '../sessions/read-flow.js'
import type { Sessions } from '../sessions/sessions.js'
import type { Streams } from '../delivery/streams.js'
import type { Commit } from '../../replication/log/commit.js'

export interface MovableNeeds {
  readonly sessions: Pick<Sessions, 'appliedNumber' | 'get'>
  readonly decisions: Pick<Decisions, 'hasWaitingLines' | 'of'>
  readonly readFlow: Pick<ReadFlow, 'isPaused'>
  readonly streams: Pick<Streams, 'isBlocked' | 'position'>
  readonly commit: Pick<Commit, 'applied'>
}

export class Movable {
  readonly #needs: MovableNeeds

  constructor(needs: MovableNeeds) {
    this.#needs = needs
  }

  /** Nothing of it is under way here, and what was applied has been written to it. */
  mayGo(client: ClientState): boolean {
    const { sessions, decisions, readFlow, streams, commit } = this.#needs
    return (
      sessions.get(client.id) === client &&
      client.member !== undefined &&
      !client.hasEnded &&
      decisions.of(client) === undefined &&
      !readFlow.isPaused(client) &&
      !decisions.hasWaitingLines(client) &&
      !streams.isBlocked(client.id) &&
      (client.features.has('resume') || (streams.position(client.id) ?? 0) >= commit.applied)
    )
  }

  /**
   * Nobody waits for an answer to a request that it stands for. A visitor knows of no other server: who asks would be
   * told that nobody knows what has become of the message.
   */
  isIdleVisitor({ capabilities, session }: ClientState): boolean {
    if (capabilities.receivesMessages || session === undefined) return false
    const { publisher, receivedUpTo } = session
    return receivedUpTo > 0 && this.#needs.sessions.appliedNumber(publisher) >= receivedUpTo
  }
}
