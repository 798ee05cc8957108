/** Rejects a login that the connection's state rules out, and begins an attempt otherwise. */
import { noVersionInCommon, clientProtocolVersions } from '@jwp/protocol'
import type { ClientState } from '../sessions/client-state.js'
import { InvalidCommand } from '../invalid-command.js'
import type { Streams } from '../delivery/streams.js'
import type { Sessions } from '../sessions/sessions.js'
import type { Outbox } from '../../outbox.js'
import { LoginAttempt, type LoginAttemptNeeds } from './login-attempt.js'
import type { LoginRequest } from './login-request.js'

export interface LoginNeeds extends LoginAttemptNeeds {
  readonly streams: Pick<Streams, 'isBlocked'>
  readonly outbox: Pick<Outbox, 'refused' | 'sendToClient'>
  readonly sessions: Pick<Sessions, 'close'>
}

export class Login {
  readonly #needs: LoginNeeds

  constructor(needs: LoginNeeds) {
    this.#needs = needs
  }

  /** @throws InvalidCommand */
  begin(client: ClientState, request: LoginRequest): void {
    const { outbox, sessions, streams } = this.#needs
    if (request.version === undefined) {
      const info = noVersionInCommon('this server', clientProtocolVersions, 'you', request.versions)
      outbox.sendToClient(client.id, { command: 'LOGIN_FAILED', info, code: 'unsupported-version' })
      const { username, clientId } = request
      outbox.refused(client, { kind: 'login', code: 'unsupported-version', info, username, clientId })
      sessions.close(client)
      return
    }
    const isOther = request.username !== '' && client.member?.username !== request.username
    if (client.session !== undefined && isOther)
      throw new InvalidCommand('a numbered session belongs to one user: log out first')
    if (client.session !== undefined && (client.member?.device ?? '') !== request.device)
      throw new InvalidCommand('a numbered session belongs to one device: log out first')
    if (streams.isBlocked(client.id)) throw new InvalidCommand('read the answers before asking again')
    new LoginAttempt(this.#needs, client, request).begin()
  }
}
