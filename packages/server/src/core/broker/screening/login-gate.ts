/** Delays logins, registrations and publishing while this server lacks its cluster's accounts and ACLs. */
import { unavailable } from '@jwp/protocol'
import type { ServerOptions } from '../../options.js'
import type { Outbox } from '../../outbox.js'
import type { Quarantine } from '../../replication/log/quarantine.js'
import type { RoleKeeper } from '../../replication/tree/role.js'
import type { TurnTime } from '../../turn-time.js'
import type { Command } from '../commands.js'
import { logsIn } from '../publishing/login-by-message.js'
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

/** They grant nothing, and keep a reader going. */
const flowCommands: readonly Command['type'][] = ['ping', 'pong', 'confirm', 'credit', 'logout']

export class LoginGate {
  readonly #needs: LoginGateNeeds

  constructor(needs: LoginGateNeeds) {
    this.#needs = needs
  }

  get isOpen(): boolean {
    const { quarantine, loads } = this.#needs
    return !quarantine.isOn && (!quarantine.hasStartedEmpty || loads.hasCaughtUp())
  }

  /**
   * A session may resume at a server that is catching up: it reads under the ACLs of each entry's index. Whatever else it
   * asks for waits.
   */
  holds(client: ClientState, command: Command): boolean {
    if (this.isOpen) return false
    const { role, quarantine } = this.#needs
    if (command.type === 'login') {
      const { features, resume } = command.request
      const isResuming = features.confirmsDelivery && resume?.lineage !== undefined
      return !isResuming || role.isOrphan || quarantine.isOn
    }
    if (client.member !== undefined) return !flowCommands.includes(command.type)
    return command.type === 'register' || (command.type === 'publish' && logsIn(client, command))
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
