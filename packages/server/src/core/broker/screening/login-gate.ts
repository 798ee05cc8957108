/** Delays logins and registrations while this server lacks its cluster's accounts and ACLs. */
import { unavailable } from '@jwp/protocol'
import type { ServerOptions } from '../../options.js'
import type { Outbox } from '../../outbox.js'
import type { Quarantine } from '../../replication/log/quarantine.js'
import type { RoleKeeper } from '../../replication/tree/role.js'
import type { TurnTime } from '../../turn-time.js'
import type { Loads } from '../placement/loads.js'
import type { CatchingUp } from '../sessions/catching-up.js'
import type { ClientState } from '../sessions/client-state.js'
import type { Decision, Decisions } from '../sessions/decisions.js'
import type { Sessions } from '../sessions/sessions.js'

export interface LoginGateNeeds {
  readonly time: TurnTime
  readonly options: Pick<ServerOptions, 'peers' | 'timing'>
  readonly role: Pick<RoleKeeper, 'isOrphan'>
  readonly quarantine: Pick<Quarantine, 'hasStartedEmpty' | 'isOn'>
  readonly loads: Pick<Loads, 'hasCaughtUp'>
  readonly catchingUp: Pick<CatchingUp, 'wait'>
  readonly decisions: Pick<Decisions, 'begin' | 'end' | 'nextLines'>
  readonly sessions: Pick<Sessions, 'close'>
  readonly outbox: Pick<Outbox, 'sendToClient'>
}

export class LoginGate {
  readonly #needs: LoginGateNeeds

  constructor(needs: LoginGateNeeds) {
    this.#needs = needs
  }

  get isOpen(): boolean {
    const { quarantine, loads } = this.#needs
    return !quarantine.isOn && (!quarantine.hasStartedEmpty || loads.hasCaughtUp())
  }

  /** @param failure the command that refuses this request */
  wait(client: ClientState, failure: 'LOGIN_FAILED' | 'REGISTER_FAILED', run: () => void): void {
    const { time, options, role, catchingUp, decisions, sessions, outbox } = this.#needs
    const refuse = (why: string): void => {
      outbox.sendToClient(client.id, { command: failure, ...unavailable(`${why}, try again`) })
      sessions.close(client)
    }
    // That wait has no limit, so the client is better off at another server.
    if (options.peers !== undefined && role.isOrphan) return refuse('this server is waiting for its cluster')
    const { decideWithinMs } = options.timing
    const decision: Decision = {
      deadlineMs: time.nowMs + decideWithinMs,
      onDeadline: () => refuse(`the network did not answer within ${decideWithinMs} ms`),
    }
    decisions.begin(client, decision)
    catchingUp.wait(
      client,
      undefined,
      () => decision,
      () => {
        decisions.end(client)
        run()
        decisions.nextLines(client)
      },
    )
  }
}
