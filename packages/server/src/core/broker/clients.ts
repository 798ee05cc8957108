/** The broker's interface for protocol adapters: connections open and close, and their commands run in order. */
import {
  isLoopbackHost,
  type ActivityLines,
  type ClientId,
  type RefusalCode,
  type RefusalSubcode,
} from '@jwp/protocol'
import type { Shared } from '../base/shared.js'
import type { ReplicationServices } from '../replication/services.js'
import type { ClientOutput } from './common/client-outbox.js'
import type { Command, CommandOf, Decoder } from './common/commands.js'
import type { ClientWindows } from './delivery/client-windows.js'
import type { Streams } from './delivery/streams.js'
import type { Subscribing } from './delivery/subscribing.js'
import type { DurableCursors } from './durable/durable-cursors.js'
import type { CatchingUp } from './logins/catching-up.js'
import type { LoginRenewal } from './logins/login-renewal.js'
import type { Login } from './logins/login.js'
import type { Registration } from './logins/registration.js'
import type { SecretChange } from './logins/secret-change.js'
import type { Capacity } from './placement/capacity.js'
import type { PresenceTracker } from './presence/presence-tracker.js'
import type { Backpressure } from './publishing/backpressure.js'
import type { Publishing } from './publishing/publishing.js'
import { heapCosts } from './quotas/heap-costs.js'
import { logsIn, type LoginGate } from './screening/login-gate.js'
import { noFeatures, type Capabilities, type ClientOpening, type ClientState } from './common/client-state.js'
import { InvalidCommand, valid } from './common/invalid-command.js'
import type { Consumers } from './groups/consumers.js'
import type { Pages } from './delivery/pages.js'
import type { SilentClients } from './delivery/silent-clients.js'
import type { RoomMembers } from './rooms/room-members.js'
import type { Logouts } from './presence/logouts.js'
import type { ConnectionUsage } from './sessions/connection-usage.js'
import type { Decisions } from './sessions/decisions.js'
import type { ReadFlow } from './sessions/read-flow.js'
import type { SessionCursors } from './sessions/session-cursors.js'
import type { Sessions } from './sessions/sessions.js'

interface ClientsNeeds extends Pick<Shared, 'time'>, Pick<ReplicationServices, 'commit' | 'log'> {
  readonly backpressure: Pick<Backpressure, 'apply' | 'applyToChanges'>
  readonly capacity: Pick<Capacity, 'ask' | 'ended'>
  readonly catchingUp: Pick<CatchingUp, 'hold'>
  readonly clientWindows: Pick<ClientWindows, 'returned'>
  readonly connectionUsage: Pick<ConnectionUsage, 'loggedIn'>
  readonly cursors: Pick<SessionCursors, 'confirmed'>
  readonly decisions: Pick<Decisions, 'end' | 'keepLine' | 'nextLines' | 'of'>
  readonly durableCursors: Pick<DurableCursors, 'confirmed'>
  readonly login: Pick<Login, 'begin' | 'enqueue' | 'mustQueue'>
  readonly loginRenewal: Pick<LoginRenewal, 'begin'>
  readonly outbox: Pick<ClientOutput, 'adapter' | 'sendToClient'>
  readonly publishing: Pick<Publishing, 'publishLines' | 'receive' | 'store' | 'withdraw'>
  readonly readFlow: Pick<ReadFlow, 'resume' | 'throttle'>
  readonly registration: Pick<Registration, 'begin'>
  readonly secretChange: Pick<SecretChange, 'begin'>
  readonly sessions: Pick<Sessions, 'add' | 'get' | 'refuse' | 'remove'>
  readonly streams: Pick<Streams, 'furthest' | 'isBlocked' | 'join' | 'position'>
  readonly subscribing: Pick<Subscribing, 'isAsking' | 'subscribe' | 'unsubscribe'>
  readonly tracker: Pick<PresenceTracker, 'arrive' | 'confirmed' | 'ended'>
  readonly silence: Pick<SilentClients, 'heard' | 'opened' | 'progressed'>
  readonly loginGate: Pick<LoginGate, 'holdMessage' | 'holds' | 'holdsMessages' | 'isOpen' | 'wait'>
  readonly logouts: Pick<Logouts, 'begin' | 'socketClosed'>
  readonly roomMembers: Pick<RoomMembers, 'leaveAll' | 'request'>
  readonly pages: Pick<Pages, 'request'>
  readonly consumers: Pick<Consumers, 'consume' | 'settle' | 'unconsume'>
}

/** The commands, besides `publish`, that can add log entries as fast as a client sends them. */
const changesTables = new Set<Command['type']>(['login', 'subscribe', 'unsubscribe', 'consume', 'unconsume'])

const notAServer = {
  info: 'only servers authenticate, over net-ipc: a client logs in',
  code: 'forbidden',
} as const

export class Clients {
  constructor(private readonly needs: ClientsNeeds) {}

  opened(opening: ClientOpening, capabilities: Capabilities): void {
    const {
      client: id,
      freshToken,
      remoteHost,
      addressGroup,
      isTrusted = false,
      certificate,
      heldBytes,
      protocol,
    } = opening
    const reachedAt = remoteHost === undefined || isLoopbackHost(remoteHost) ? undefined : opening.reachedAt
    this.needs.sessions.add({
      id,
      freshToken,
      capabilities,
      addressGroup,
      isTrusted,
      certificate,
      heldBytes,
      reachedAt,
      protocol,
      remoteHost,
      isRemote: opening.isRemote,
      openedMs: this.needs.time.nowMs,
      heardMs: this.needs.time.nowMs,
      isAsked: false,
      member: undefined,
      registered: undefined,
      features: noFeatures,
      session: undefined,
      hasEnded: false,
    })
    this.needs.silence.opened(id)
  }

  /** The input waits while a login, a registration or a password change of this client is pending. */
  receive<Input>(id: ClientId, input: Input, decode: Decoder<Input>): void {
    const { sessions, silence, decisions } = this.needs
    const client = sessions.get(id)
    if (client === undefined) return
    silence.heard(client)
    if (decisions.of(client) === undefined) this.#run(client, input, decode)
    else if (!decisions.keepLine(client, () => this.#run(client, input, decode)))
      this.#invalid(client, 'too many messages sent before the first was answered')
  }

  /**
   * The fast path for publishing several messages. If it returns false, the adapter must pass them to `receive` one by
   * one.
   */
  publishBatch(id: ClientId, lines: ActivityLines): boolean {
    const { sessions, silence, decisions, loginGate, publishing } = this.needs
    const client = sessions.get(id)
    if (client === undefined) return true
    silence.heard(client)
    if (!loginGate.isOpen || loginGate.holdsMessages) return false
    return decisions.of(client) === undefined && publishing.publishLines(client, lines)
  }

  /** More of an incomplete message has arrived: `bytes` in all, within `forMs`. */
  progressed(id: ClientId, bytes: number, forMs: number): void {
    const client = this.needs.sessions.get(id)
    if (client !== undefined) this.needs.silence.progressed(client, bytes, forMs)
  }

  /** Reports a protocol violation to the client and closes its connection. */
  reject(id: ClientId, info: string): void {
    const client = this.needs.sessions.get(id)
    if (client !== undefined) this.#invalid(client, info)
  }

  /** A half-closed client does not count as load. */
  ended(client: ClientId): void {
    const state = this.needs.sessions.get(client)
    if (state === undefined) return
    state.hasEnded = true
    this.needs.capacity.ended(state)
  }

  /** Resumes reading from a client whose send buffer has drained. It is alive, although it could not be pinged. */
  drained(client: ClientId): void {
    const { sessions, readFlow, silence } = this.needs
    const state = sessions.get(client)
    if (state === undefined) return
    if (state.features.isNegotiated) silence.heard(state)
    readFlow.resume(state, 'not-reading')
  }

  /** While a client is throttled, the server causes its silence, so neither its connection nor its leases time out. */
  throttled(client: ClientId, isOn: boolean): void {
    const { sessions, readFlow } = this.needs
    const state = sessions.get(client)
    if (state !== undefined) readFlow.throttle(state, isOn)
  }

  closed(client: ClientId, isReset = false): void {
    const { outbox, sessions, tracker, logouts } = this.needs
    logouts.socketClosed(client)
    tracker.ended(client, isReset)
    if (outbox.adapter?.lingers(client, { isReset }) !== true) sessions.remove(client, { isReset })
  }

  #run<Input>(client: ClientState, input: Input, decode: Decoder<Input>, wasHeld = false): void {
    const { sessions, backpressure, loginGate, subscribing, catchingUp } = this.needs
    try {
      const command = decode(input, client)
      if (command.type === 'login' && !wasHeld && this.needs.login.mustQueue(client, command.request))
        return this.needs.login.enqueue(client, command.request, () =>
          this.#run(client, command, () => command, true),
        )
      if (loginGate.holds(client, command))
        return loginGate.wait(client, command, () =>
          this.#run(client, command, () => command, command.type === 'login'),
        )
      if (command.type === 'publish' && loginGate.holdsMessages)
        return loginGate.holdMessage(client, () => this.#run(client, command, () => command))
      if (command.type === 'subscribe' && !wasHeld && subscribing.isAsking(client, command))
        return catchingUp.hold(
          client,
          () => !subscribing.isAsking(client, command),
          () => this.#run(client, command, () => command, true),
        )
      this.#dispatch(client, command)
      if (changesTables.has(command.type) && sessions.get(client.id) === client)
        backpressure.applyToChanges(client)
    } catch (error) {
      if (!(error instanceof InvalidCommand)) throw error
      this.#invalid(client, error.message, error.code, error.subcode)
    }
  }

  #dispatch(client: ClientState, command: Command): void {
    const needs = this.needs
    switch (command.type) {
      case 'publish':
        if (logsIn(client, command)) return this.#logInAndPublish(client, command)
        return needs.publishing.receive(client, command)
      case 'withdraw':
        return needs.publishing.withdraw(client, command.id)
      case 'login':
        needs.roomMembers.leaveAll(client)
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
      case 'retained':
        return needs.pages.request(client, command)
      case 'consume':
        return needs.consumers.consume(client, command)
      case 'settle':
        return needs.consumers.settle(client, command)
      case 'unconsume':
        return needs.consumers.unconsume(client, command.id)
      case 'room':
        needs.roomMembers.request(client, command)
        return needs.backpressure.apply(client)
      case 'confirm':
        return this.#confirm(client, command)
      case 'credit':
        return needs.clientWindows.returned(client.id, command.count)
      case 'ping':
        return this.#pong(client, command)
      case 'pong':
        return
      case 'logout':
        needs.roomMembers.leaveAll(client)
        return needs.logouts.begin(client)
      case 'impersonate':
        return needs.sessions.refuse(client, 'identity', notAServer, { kind: 'protocol' })
    }
  }

  /** @throws InvalidCommand */
  #logInAndPublish(client: ClientState, command: CommandOf<'publish'>): void {
    const { publishing, capacity, decisions, streams, tracker, commit, sessions } = this.needs
    const member = client.registered!
    // Validate the message now, so that an invalid one is rejected without waiting for a connection slot.
    publishing.store(member, valid(command.message))
    capacity.ask({
      client,
      replaces: undefined,
      admit: () => {
        decisions.end(client)
        const bytes = heapCosts.connection + heapCosts.login(member)
        this.needs.connectionUsage.loggedIn(client.id, member.username, bytes)
        client.member = member
        client.registered = undefined
        streams.join(client.id, { format: 'plain', after: commit.applied })
        tracker.arrive(client, member.username)
        publishing.receive(client, command)
        decisions.nextLines(client)
      },
      // Publish before redirecting, since a client without JWP's protocol extensions would not resend the message.
      sendOn: () => {
        client.member = member
        publishing.receive(client, command)
      },
      refuse: (why) => {
        const reason = { info: `${why}; the message was not sent`, code: 'unavailable' } as const
        sessions.refuse(client, 'identity', reason, { kind: 'login', username: member.username })
      },
    })
  }

  #pong({ id }: ClientState, { nonce }: CommandOf<'ping'>): void {
    if (this.needs.streams.isBlocked(id)) return
    this.needs.outbox.sendToClient(id, { type: 'pong', ...(nonce !== undefined && { nonce }) })
  }

  #confirm(client: ClientState, { index, epoch, cursors = [] }: CommandOf<'confirm'>): void {
    const { streams, log } = this.needs
    if (index > streams.furthest(client.id))
      throw new InvalidCommand('the confirmation names an index that was never sent')
    const position = streams.position(client.id) ?? 0
    // The log was truncated meanwhile: the entry at this index is not the one that the client has handled.
    if (index > position || (epoch !== undefined && log.epochAt(index) !== epoch)) return
    const listed = valid(cursors).map(([filter, at, itsEpoch]) => {
      const isInLog = at <= index || (at <= position && log.epochAt(at) === itsEpoch)
      return [filter, isInLog ? at : index] as const
    })
    this.needs.durableCursors.confirmed(client, index, listed)
    this.needs.tracker.confirmed(client.id, index)
    if (client.session !== undefined) this.needs.cursors.confirmed(client.session.publisher, index)
  }

  #invalid(
    client: ClientState,
    info: string,
    code: RefusalCode = 'malformed',
    subcode?: RefusalSubcode,
  ): void {
    const why = { info, code, ...(subcode !== undefined && { subcode }) }
    this.needs.sessions.refuse(client, 'connection', why, { kind: 'protocol' })
  }
}
