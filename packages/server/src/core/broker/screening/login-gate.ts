/** Delays logins, registrations and publishing while this server may lack its cluster's accounts and ACLs. */
import { unavailable } from '@jwp/protocol'
import type { Shared } from '../../base/shared.js'
import type { ReplicationServices } from '../../replication/services.js'
import type { Barrier } from '../common/barrier.js'
import type { Command, CommandOf } from '../common/commands.js'
import type { CatchingUp } from '../logins/catching-up.js'
import { isPlain, type ClientState } from '../common/client-state.js'
import type { Loads } from '../placement/loads.js'
import type { Decision, Decisions } from '../sessions/decisions.js'
import type { Sessions } from '../sessions/sessions.js'

export interface LoginGateNeeds
  extends Pick<Shared, 'options' | 'time'>, Pick<ReplicationServices, 'quarantine' | 'role' | 'mode'> {
  readonly barrier: Pick<Barrier, 'catchUpAfterStall' | 'isBehindAfterStall'>
  readonly decisions: Pick<Decisions, 'begin' | 'end' | 'nextLines'>
  readonly loads: Pick<Loads, 'hasCaughtUp'>
  readonly sessions: Pick<Sessions, 'refuse'>
  readonly catchingUp: Pick<CatchingUp, 'hold' | 'wait'>
}

/** Commands that are never delayed, since they grant no access and only maintain or end a connection. */
const flowCommands: readonly Command['type'][] = ['ping', 'pong', 'confirm', 'credit', 'logout']

/** A client that has just registered may publish at once: the credentials in its message log it in. */
export const logsIn = ({ member, registered }: ClientState, given: CommandOf<'publish'>): boolean =>
  member === undefined &&
  registered !== undefined &&
  given.username === registered.username &&
  given.secret === registered.secret

const grants = (client: ClientState, command: Command): boolean =>
  command.type === 'register' || (command.type === 'publish' && logsIn(client, command))

export class LoginGate {
  constructor(private readonly needs: LoginGateNeeds) {}

  get isOpen(): boolean {
    const { quarantine, loads } = this.needs
    return !quarantine.isOn && (!quarantine.hasStartedEmpty || loads.hasCaughtUp())
  }

  /** Strict mode: messages wait after a stall of this process or its commits, during which their user may have been banned. */
  get holdsMessages(): boolean {
    return this.needs.mode.strict !== undefined && this.needs.barrier.isBehindAfterStall
  }

  /** @param run must check `holdsMessages` again */
  holdMessage(client: ClientState, run: () => void): void {
    this.needs.barrier.catchUpAfterStall()
    this.needs.catchingUp.hold(client, () => !this.holdsMessages, run)
  }

  /**
   * Whether a command must wait until this server has the cluster's accounts and ACLs. A login that resumes a session
   * need not wait for catch-up, since each message is checked against the ACLs at its own log index. That client's
   * further requests do wait.
   */
  holds(client: ClientState, command: Command): boolean {
    if (this.#isStalled && client.member === undefined)
      return command.type === 'login' || grants(client, command)
    if (this.isOpen) return false
    if (command.type === 'login') {
      const { features, resume } = command.request
      const isResuming = features.confirmsDelivery && resume?.lineage !== undefined
      return !isResuming || this.needs.role.isOrphan || this.needs.quarantine.isOn
    }
    if (client.member !== undefined) return !flowCommands.includes(command.type)
    return grants(client, command)
  }

  /** Strict mode: without a committing root, this server may have missed a ban. */
  get #isStalled(): boolean {
    return (this.needs.mode.strict?.availability.service ?? 'on') !== 'on'
  }

  /** Without `--strict`, a login waits for a committing root, unless its client is better off at another server. */
  #waitsForRoot(client: ClientState, command: Command): boolean {
    const { options, mode, role } = this.needs
    const { strict } = mode
    if (strict?.clusterMode.home === undefined || !this.#isStalled) return false
    // An orphan may wait for its configured peers indefinitely.
    if (options.peers !== undefined && strict.clusterMode.isUndecided && role.isOrphan) return false
    const features = command.type === 'login' ? command.request.features : client.features
    return strict.availability.service === 'paused' || isPlain(client, features)
  }

  wait(client: ClientState, command: Command, run: () => void): void {
    const request = command.type === 'register' ? 'registration' : 'login'
    const { time, options, role, catchingUp, decisions, sessions } = this.needs
    const refuse = (why: string): void => sessions.refuse(client, request, unavailable(`${why}, try again`))
    if (this.#waitsForRoot(client, command))
      return catchingUp.hold(client, () => !this.#waitsForRoot(client, command), run)
    if (this.#isStalled) {
      // Clients of release 1e06946f recognise the text "no committing root".
      const stalled = unavailable('this server has no committing root, try again')
      return sessions.refuse(client, request, { ...stalled, subcode: 'no-root' })
    }
    // An orphan may wait for its configured peers indefinitely, so the client should try another server.
    if (options.peers !== undefined && role.isOrphan) return refuse('this server is waiting for its cluster')
    const { decideWithinMs } = options.timing
    const decision: Decision = {
      deadlineMs: time.nowMs + decideWithinMs,
      onDeadline: () => refuse(`the cluster did not answer within ${decideWithinMs} ms`),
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
