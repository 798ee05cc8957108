/** Starts or resumes a client's session at login: ownership checks and takeover. */
import {
  holderMark,
  isPublisherOf,
  publisherOf,
  sessionIdOf,
  type Resume,
  type SessionId,
  type SessionToken,
} from '@jwp/protocol'
import type { ClientState } from '../common/client-state.js'
import type { LoginRequest } from '../common/login-request.js'
import type { PlacementParts } from '../placement/parts.js'

export class NumberedSessions {
  constructor(private readonly needs: PlacementParts) {}

  /** Whether the session was issued to this user. */
  isOwn(resume: Resume, username: string): boolean {
    return isPublisherOf(this.#idOf(resume, username), resume.publisher)
  }

  /** The request under the user's authenticated name. A session created for the claimed name is carried over. */
  renamed(request: LoginRequest, username: string): LoginRequest {
    const { resume, username: said } = request
    if (resume === undefined || said === username || !this.isOwn(resume, said))
      return { ...request, username }
    const publisher = publisherOf(this.#idOf(resume, username), undefined)
    return { ...request, username, resume: { ...resume, publisher } }
  }

  /** The local client that holds this session. */
  holderOf(resume: Resume, username: string): ClientState | undefined {
    return this.needs.sessions.holderOf(this.#idOf(resume, username))
  }

  /**
   * Closes the session's previous connection. Its logout must be logged first, with its unhandled backlog; if it still
   * seemed alive, the new connection would get only new messages.
   */
  takeOver(client: ClientState, resume: Resume, { username, holder }: LoginRequest): void {
    const before = this.holderOf(resume, username)
    if (before === undefined || before === client) return
    this.needs.takeovers.end(before, this.#markOf(client, resume.session, holder))
  }

  begin(client: ClientState, request: LoginRequest): void {
    const { sessions, acknowledgements, takeovers, platform } = this.needs
    const { resume, username, holder, ackLevel } = request
    // Another client may have taken the session while this one waited for the log.
    if (resume !== undefined) this.takeOver(client, resume, request)
    const token = resume?.session ?? client.freshToken
    const id = sessionIdOf(token, username, platform)
    const mark = this.#markOf(client, token, holder)
    // A client without a holder id can only be the previous holder, so it keeps its publisher id.
    const publisher =
      holder === '' ? (resume?.publisher ?? publisherOf(id, undefined)) : publisherOf(id, mark)
    const expect = sessions.appliedNumber(publisher) + 1
    const stamp = resume === undefined ? 0 : takeovers.resumed(id, mark)
    client.session = {
      ...{ token, id, publisher, ackLevel, mark, stamp },
      toldAt: resume === undefined ? 0 : undefined,
      receivedUpTo: expect - 1,
      early: new Map(),
      earlyBytes: 0,
    }
    sessions.bind(client.session, client)
    acknowledgements.begin(client, expect, request.placedUpTo)
  }

  /** A client without a holder id gets a unique one, so that concurrent holders are distinct and ordered. */
  #markOf({ freshToken }: ClientState, token: SessionToken, holder: string): string {
    return holderMark(token, holder === '' ? `at ${freshToken}` : holder, this.needs.platform)
  }

  #idOf({ session }: Resume, username: string): SessionId {
    return sessionIdOf(session, username, this.needs.platform)
  }
}
