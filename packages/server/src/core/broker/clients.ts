/** The broker's interface for protocol adapters: connections open and close, and their commands run in order. */
import type { ActivityLines, ClientId, RefusalCode } from '@jwp/protocol'
import type { Command, CommandOf } from './commands.js'
import { loginByMessage, logsIn, type LoginByMessageNeeds } from './publishing/login-by-message.js'
import type { Login } from './accounts/login.js'
import type { LoginRenewal } from './accounts/login-renewal.js'
import type { Registration } from './accounts/registration.js'
import type { SecretChange } from './accounts/secret-change.js'
import type { Log } from '../replication/log/log.js'
import type { Capacity } from './placement/capacity.js'
import type { DurableCursors } from './presence/durable-cursors.js'
import type { PresenceTracker } from './presence/presence-tracker.js'
import type { LoginGate } from './screening/login-gate.js'
import type { SessionCursors } from './sessions/session-cursors.js'
import type { TurnTime } from '../turn-time.js'
import { noFeatures, type ClientState } from './sessions/client-state.js'
import { InvalidCommand, valid } from './invalid-command.js'
import type { Decisions } from './sessions/decisions.js'
import type { Streams } from './delivery/streams.js'
import type { Consumers } from './groups/consumers.js'
import type { Pages } from './history/pages.js'
import type { Backpressure } from './publishing/backpressure.js'
import type { Publishing } from './publishing/publishing.js'
import type { ReadFlow } from './sessions/read-flow.js'
import type { Sessions } from './sessions/sessions.js'
import type { SilentClients } from './sessions/silent-clients.js'
import type { Subscribing } from './subscriptions/subscribing.js'
import type { ClientWindows } from './subscriptions/client-windows.js'

export interface ClientsNeeds extends LoginByMessageNeeds {
  readonly time: TurnTime
  readonly durableCursors: Pick<DurableCursors, 'confirmed'>
  readonly sessions: Pick<Sessions, 'add' | 'get' | 'remove' | 'close'>
  readonly decisions: Pick<Decisions, 'of' | 'keepLine' | 'end' | 'nextLines'>
  readonly readFlow: Pick<ReadFlow, 'resume'>
  readonly silence: Pick<SilentClients, 'heard' | 'opened'>
  readonly capacity: Pick<Capacity, 'ask' | 'ended'>
  readonly loginGate: Pick<LoginGate, 'holds' | 'isOpen' | 'wait'>
  readonly login: Pick<Login, 'begin'>
  readonly loginRenewal: Pick<LoginRenewal, 'begin'>
  readonly registration: Pick<Registration, 'begin'>
  readonly secretChange: Pick<SecretChange, 'begin'>
  readonly publishing: Pick<Publishing, 'finish' | 'publish' | 'publishLines' | 'withdraw'>
  readonly subscribing: Pick<Subscribing, 'subscribe' | 'unsubscribe'>
  readonly backpressure: Pick<Backpressure, 'applyToChanges'>
  readonly pages: Pick<Pages, 'request'>
  readonly consumers: Pick<Consumers, 'consume' | 'settle' | 'unconsume'>
  readonly clientWindows: Pick<ClientWindows, 'returned'>
  readonly streams: Pick<Streams, 'isBlocked' | 'furthest' | 'join' | 'position'>
  readonly log: Pick<Log, 'epochAt'>
  readonly tracker: Pick<PresenceTracker, 'arrive' | 'confirmed' | 'ended'>
  readonly cursors: Pick<SessionCursors, 'confirmed'>
}

/**
 * Called just before the input runs, since an earlier login decides the features.
 * @throws InvalidCommand
 */
export type Decoder<Input> = (input: Input, client: Pick<ClientState, 'certificate' | 'features'>) => Command

/** Besides `publish`, these can add log entries as fast as a client sends them. */
const changesTables = new Set<Command['type']>(['login', 'subscribe', 'unsubscribe', 'consume', 'unconsume'])

export class Clients {
  readonly #needs: ClientsNeeds

  constructor(needs: ClientsNeeds) {
    this.#needs = needs
  }

  opened(
    connection: Pick<
      ClientState,
      | 'id'
      | 'freshToken'
      | 'capabilities'
      | 'addressGroup'
      | 'isTrusted'
      | 'reachedAt'
      | 'certificate'
      | 'heldBytes'
    >,
  ): void {
    this.#needs.sessions.add({
      ...connection,
      openedMs: this.#needs.time.nowMs,
      heardMs: this.#needs.time.nowMs,
      isAsked: false,
      member: undefined,
      registered: undefined,
      features: noFeatures,
      session: undefined,
      hasEnded: false,
    })
    this.#needs.silence.opened()
  }

  /** The input waits while a login, a registration or a password change of this client is pending. */
  receive<Input>(id: ClientId, input: Input, decode: Decoder<Input>): void {
    const { sessions, silence, decisions } = this.#needs
    const client = sessions.get(id)
    if (client === undefined) return
    silence.heard(client)
    if (decisions.of(client) === undefined) this.#run(client, input, decode)
    else if (!decisions.keepLine(client, () => this.#run(client, input, decode)))
      this.#invalid(client, 'too many messages sent before the first was answered')
  }

  /** Fast path. False: the adapter must pass these messages to `receive` one by one. */
  publishBatch(id: ClientId, lines: ActivityLines): boolean {
    const { sessions, silence, decisions, publishing } = this.#needs
    const client = sessions.get(id)
    if (client === undefined) return true
    silence.heard(client)
    if (!this.#needs.loginGate.isOpen) return false
    return decisions.of(client) === undefined && publishing.publishLines(client, lines)
  }

  /** Reports a protocol violation to the client and closes its connection. */
  reject(id: ClientId, info: string): void {
    const client = this.#needs.sessions.get(id)
    if (client !== undefined) this.#invalid(client, info)
  }

  /** A half-closed client does not count as load. */
  ended(client: ClientId): void {
    const state = this.#needs.sessions.get(client)
    if (state === undefined) return
    state.hasEnded = true
    this.#needs.capacity.ended(state)
  }

  /** Resumes reading from a client whose send buffer has drained. */
  drained(client: ClientId): void {
    const { sessions, readFlow } = this.#needs
    const state = sessions.get(client)
    if (state !== undefined) readFlow.resume(state, 'not-reading')
  }

  closed(client: ClientId, isReset = false): void {
    const { sessions, tracker } = this.#needs
    tracker.ended(client, isReset)
    sessions.remove(client, { isReset })
  }

  #run<Input>(client: ClientState, input: Input, decode: Decoder<Input>): void {
    const { sessions, backpressure, loginGate } = this.#needs
    try {
      const command = decode(input, client)
      if (loginGate.holds(client, command)) {
        const failure = command.type === 'register' ? 'REGISTER_FAILED' : 'LOGIN_FAILED'
        return loginGate.wait(client, failure, () => this.#run(client, command, () => command))
      }
      this.#dispatch(client, command)
      if (changesTables.has(command.type) && sessions.get(client.id) === client)
        backpressure.applyToChanges(client)
    } catch (error) {
      if (!(error instanceof InvalidCommand)) throw error
      this.#invalid(client, error.message, error.code)
    }
  }

  #dispatch(client: ClientState, command: Command): void {
    const needs = this.#needs
    switch (command.type) {
      case 'publish':
        if (logsIn(client, command)) return loginByMessage(needs, client, command)
        return needs.publishing.publish(client, command)
      case 'withdraw':
        return needs.publishing.withdraw(client, command.id)
      case 'login':
        return needs.login.begin(client, command.request)
      case 'renew':
        return needs.loginRenewal.begin(client, command.credentials)
      case 'register':
        return needs.registration.begin(client, command)
      case 'change-password':
        return needs.secretChange.begin(client, command)
      case 'subscribe':
        return needs.subscribing.subscribe(client, command)
      case 'unsubscribe':
        return needs.subscribing.unsubscribe(client, command.filters)
      case 'history':
        return needs.pages.request(client, command)
      case 'consume':
        return needs.consumers.consume(client, command)
      case 'settle':
        return needs.consumers.settle(client, command)
      case 'unconsume':
        return needs.consumers.unconsume(client, command.id)
      case 'confirm':
        return this.#confirm(client, command)
      case 'credit':
        return needs.clientWindows.returned(client.id, command.count)
      case 'ping':
        return this.#pong(client, command)
      case 'pong':
        return
      case 'logout':
        // The client is closing the connection itself, so it does not want unread output.
        return needs.sessions.close(client, { isEnding: false })
      case 'impersonate':
        return this.#deny(client, 'AUTHENTICATE is for servers, which speak net-ipc: log in with LOGIN')
    }
  }

  #pong({ id }: ClientState, { nonce }: CommandOf<'ping'>): void {
    if (this.#needs.streams.isBlocked(id)) return
    this.#needs.outbox.sendToClient(id, { command: 'PONG', ...(nonce !== undefined && { nonce }) })
  }

  #confirm(client: ClientState, { index, epoch, cursors = [] }: CommandOf<'confirm'>): void {
    const { streams, log } = this.#needs
    if (index > streams.furthest(client.id))
      throw new InvalidCommand('DELIVERED names an index that was never sent')
    const position = streams.position(client.id) ?? 0
    // The log was truncated meanwhile: the entry at this index is not the one that the client has handled.
    if (index > position || (epoch !== undefined && log.epochAt(index) !== epoch)) return
    const listed = valid(cursors).map(([filter, at, itsEpoch]) => {
      const isInLog = at <= index || (at <= position && log.epochAt(at) === itsEpoch)
      return [filter, isInLog ? at : index] as const
    })
    const confirmed = this.#needs.durableCursors.confirmed(client, index, listed)
    this.#needs.tracker.confirmed(client.id, confirmed)
    if (client.session !== undefined) this.#needs.cursors.confirmed(client.session.publisher, confirmed)
  }

  #invalid(client: ClientState, info: string, code: RefusalCode = 'malformed'): void {
    this.#needs.outbox.sendToClient(client.id, { command: 'INVALID_MESSAGE', info, code })
    this.#needs.outbox.refused(client, { kind: 'protocol', code, info })
    this.#needs.sessions.close(client)
  }

  /** Rejects a command that only servers may send. */
  #deny(client: ClientState, info: string): void {
    this.#needs.outbox.sendToClient(client.id, { command: 'AUTHENTICATION_FAIL', info, code: 'forbidden' })
    this.#needs.outbox.refused(client, { kind: 'protocol', code: 'forbidden', info })
    this.#needs.sessions.close(client)
  }
}
