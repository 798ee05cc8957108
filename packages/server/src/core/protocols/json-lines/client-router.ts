/**
 * Entry point for the lines of clients: chooses the piece that handles a command, and keeps commands in order while a
 * decision is under way.
 */
import {
  isLoopbackHost,
  linesOneByOne,
  type ClientId,
  type ClientLine,
  type RefusalCode,
} from '@jwp/protocol'
import type { ServerInputOf } from '../../inputs.js'
import type { Jobs, JobResult } from '../../broker/accounts/jobs.js'
import type { Login } from '../../broker/accounts/login.js'
import type { LoginRenewal } from '../../broker/accounts/login-renewal.js'
import type { Registration } from '../../broker/accounts/registration.js'
import type { SecretChange } from '../../broker/accounts/secret-change.js'
import type { Log } from '../../replication/log/log.js'
import type { Outbox } from '../../outbox.js'
import type { Capacity } from '../../broker/placement/capacity.js'
import type { DurableCursors } from '../../broker/presence/durable-cursors.js'
import type { PresenceTracker } from '../../broker/presence/presence-tracker.js'
import type { SessionCursors } from '../../broker/sessions/session-cursors.js'
import type { TurnNews } from '../../turn-news.js'
import type { TurnTime } from '../../turn-time.js'
import type { ClientState } from '../../broker/sessions/client-state.js'
import { InvalidCommand } from '../../broker/invalid-command.js'
import { commandOf, cursorsOf, type Fields } from './command-shapes.js'
import type { Decisions } from '../../broker/sessions/decisions.js'
import type { Streams } from '../../broker/delivery/streams.js'
import type { Publishing } from '../../broker/publishing/publishing.js'
import type { ReadFlow } from '../../broker/sessions/read-flow.js'
import type { Sessions } from '../../broker/sessions/sessions.js'
import type { SilentClients } from '../../broker/sessions/silent-clients.js'
import type { Subscribing } from '../../broker/subscriptions/subscribing.js'
import type { ClientWindows } from '../../broker/subscriptions/client-windows.js'

export interface ClientRouterNeeds {
  readonly time: TurnTime
  readonly durableCursors: Pick<DurableCursors, 'confirmed'>
  readonly news: Pick<TurnNews, 'note'>
  readonly sessions: Pick<Sessions, 'add' | 'get' | 'remove' | 'close'>
  readonly decisions: Pick<Decisions, 'of' | 'keepLine'>
  readonly readFlow: Pick<ReadFlow, 'resume'>
  readonly silence: Pick<SilentClients, 'heard' | 'opened'>
  readonly capacity: Pick<Capacity, 'ended'>
  readonly login: Pick<Login, 'begin'>
  readonly loginRenewal: Pick<LoginRenewal, 'begin'>
  readonly registration: Pick<Registration, 'begin'>
  readonly secretChange: Pick<SecretChange, 'begin'>
  readonly jobs: Pick<Jobs, 'finished'>
  readonly publishing: Pick<Publishing, 'publish' | 'publishLines' | 'withdraw'>
  readonly subscribing: Pick<Subscribing, 'subscribe' | 'unsubscribe'>
  readonly clientWindows: Pick<ClientWindows, 'returned'>
  readonly streams: Pick<Streams, 'isBlocked' | 'furthest' | 'position'>
  readonly log: Pick<Log, 'epochAt'>
  readonly tracker: Pick<PresenceTracker, 'confirmed' | 'ended'>
  readonly cursors: Pick<SessionCursors, 'confirmed'>
  readonly outbox: Pick<Outbox, 'sendToClient'>
}

export class ClientRouter {
  readonly #needs: ClientRouterNeeds

  constructor(needs: ClientRouterNeeds) {
    this.#needs = needs
  }

  opened({
    client,
    freshToken,
    dialect,
    remoteHost,
    addressGroup,
    isTrusted = false,
    reachedAt,
    isVisitor = false,
    isPinned = false,
  }: ServerInputOf<'client-opened'>): void {
    this.#needs.sessions.add({
      id: client,
      freshToken,
      dialect,
      isVisitor,
      isPinned,
      addressGroup,
      isTrusted,
      reachedAt: remoteHost === undefined || isLoopbackHost(remoteHost) ? undefined : reachedAt,
      openedMs: this.#needs.time.nowMs,
      heardMs: this.#needs.time.nowMs,
      isAsked: false,
      member: undefined,
      registered: undefined,
      features: new Set(),
      session: undefined,
      hasEnded: false,
    })
    this.#needs.silence.opened()
  }

  line({ client, value, activity }: ServerInputOf<'client-line'>): void {
    const { sessions, silence, decisions } = this.#needs
    const state = sessions.get(client)
    if (state === undefined) return
    silence.heard(state)
    if (decisions.of(state) === undefined) this.handle(state, { value, activity })
    else if (!decisions.keepLine(state, { value, activity }))
      this.#invalid(state, 'too many messages sent before the first was answered')
  }

  /** Lines that nothing speaks against are published in one piece. */
  activities({ client, lines }: ServerInputOf<'client-activities'>): void {
    const { sessions, silence, decisions, publishing } = this.#needs
    const state = sessions.get(client)
    if (state === undefined) return
    silence.heard(state)
    if (decisions.of(state) === undefined && publishing.publishLines(state, lines)) return
    this.#needs.news.note()
    for (const line of linesOneByOne(lines)) this.line({ type: 'client-line', client, ...line })
  }

  garbled({ client, info }: ServerInputOf<'client-garbled'>): void {
    const state = this.#needs.sessions.get(client)
    if (state !== undefined) this.#invalid(state, info)
  }

  /** A client that sends no more is as good as gone: it does not count as load. */
  ended(client: ClientId): void {
    const state = this.#needs.sessions.get(client)
    if (state === undefined) return
    state.hasEnded = true
    this.#needs.capacity.ended(state)
  }

  /** It reads again: what it asks is answered again. */
  drained(client: ClientId): void {
    const { sessions, readFlow } = this.#needs
    const state = sessions.get(client)
    if (state !== undefined) readFlow.resume(state, 'not-reading')
  }

  closed({ client, isReset = false }: ServerInputOf<'client-closed'>): void {
    const { sessions, tracker } = this.#needs
    tracker.ended(client, isReset)
    sessions.remove(client, { isReset })
  }

  jobFinished(result: JobResult): void {
    this.#needs.jobs.finished(result)
  }

  /** A line has its turn. */
  handle(client: ClientState, { value, activity }: ClientLine): void {
    try {
      const { name, fields } = commandOf(value)
      if (name === 'ACTIVITY_MESSAGE') this.#needs.publishing.publish(client, fields, activity)
      else this.#dispatch(client, name, fields)
    } catch (error) {
      if (!(error instanceof InvalidCommand)) throw error
      this.#invalid(client, error.message, error.code)
    }
  }

  #dispatch(client: ClientState, name: string, fields: Fields): void {
    switch (name) {
      case 'LOGIN':
        return this.#needs.login.begin(client, fields)
      case 'REGISTER':
        return this.#needs.registration.begin(client, fields)
      case 'PASSWD':
        return this.#needs.secretChange.begin(client, fields)
      case 'AUTHENTICATE':
        return this.#deny(client, 'AUTHENTICATE is for servers, which speak net-ipc: log in with LOGIN')
      case 'LOGOUT':
      case 'INVALID_MESSAGE':
        // The client ends the connection itself: it does not want what it has not read.
        return this.#needs.sessions.close(client, { isEnding: false })
      case 'PING':
        if (client.features.size > 0) return this.#pong(client, fields)
        break
      case 'PONG':
        if (client.features.size > 0) return
        break
      case 'RENEW':
        if (client.features.has('renewal')) return this.#needs.loginRenewal.begin(client, fields)
        break
      case 'DELIVERED':
        if (client.features.has('resume')) return this.#delivered(client, fields)
        break
      case 'WITHDRAW':
        if (client.features.has('refusals')) return this.#needs.publishing.withdraw(client, fields)
        break
      case 'SUBSCRIBE':
        if (client.features.has('topics')) return this.#needs.subscribing.subscribe(client, fields)
        break
      case 'UNSUBSCRIBE':
        if (client.features.has('topics')) return this.#needs.subscribing.unsubscribe(client, fields)
        break
      case 'RECEIVED':
        if (client.features.has('topics'))
          return this.#needs.clientWindows.returned(client.id, fields['count'])
        break
    }
    throw new InvalidCommand(`unknown command ${JSON.stringify(name.slice(0, 64))}`, 'unknown-command')
  }

  #pong(client: ClientState, fields: Fields): void {
    const { nonce } = fields
    if (this.#needs.streams.isBlocked(client.id)) return
    this.#needs.outbox.sendToClient(client.id, {
      command: 'PONG',
      ...(typeof nonce === 'number' ? { nonce } : {}),
    })
  }

  /** Confirms what the client has handled. A client cannot have handled what was never sent. */
  #delivered(client: ClientState, fields: Fields): void {
    const { index, epoch } = fields
    const { streams, log } = this.#needs
    if (
      typeof index !== 'number' ||
      !Number.isSafeInteger(index) ||
      index < 0 ||
      index > streams.furthest(client.id)
    ) {
      throw new InvalidCommand('DELIVERED names an index that was never sent')
    }
    // Said of a log that was cut meanwhile: what has this place now is not what the client has handled.
    if (index > (streams.position(client.id) ?? 0)) return
    if (typeof epoch === 'string' && log.epochAt(index) !== epoch) return
    const position = streams.position(client.id) ?? 0
    const listed = (client.features.has('cursors') ? cursorsOf(fields) : []).map(([filter, at, itsEpoch]) => {
      const isInLog = at <= index || (at <= position && log.epochAt(at) === itsEpoch)
      return [filter, isInLog ? at : index] as const
    })
    const confirmed = this.#needs.durableCursors.confirmed(client, index, listed)
    this.#needs.tracker.confirmed(client.id, confirmed)
    if (client.session !== undefined) this.#needs.cursors.confirmed(client.session.publisher, confirmed)
  }

  #invalid(client: ClientState, info: string, code: RefusalCode = 'malformed'): void {
    this.#needs.outbox.sendToClient(client.id, { command: 'INVALID_MESSAGE', info, code })
    this.#needs.sessions.close(client)
  }

  /** It asks for what only servers may ask, in whatever shape. */
  #deny(client: ClientState, info: string): void {
    this.#needs.outbox.sendToClient(client.id, { command: 'AUTHENTICATION_FAIL', info, code: 'forbidden' })
    this.#needs.sessions.close(client)
  }
}
