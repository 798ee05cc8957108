/**
 * The client's state machine. It numbers its messages, tracks its position in the log, and resumes on another server
 * after a failure, so that no message is published twice, delivered twice or missed.
 *
 * This file dispatches inputs and server commands to the components that handle them.
 */
import { isTemporary, type Machine } from '@jwp/protocol'
import { Closing } from './session/closing.js'
import { Consuming } from './groups/consuming.js'
import type { ClientEffect, ClientStopError } from './common/effects.js'
import type { ClientInput, Ticket } from './common/inputs.js'
import { HistoryPages } from './history/history-pages.js'
import { Liveness } from './connection/liveness.js'
import { Login } from './session/login.js'
import { LogProgress } from './positions/log-progress.js'
import type { ClientOptions } from './common/options.js'
import { Outbox } from './common/outbox.js'
import { OwnMessages } from './publishing/own-messages.js'
import { OwnSecret } from './session/own-secret.js'
import { Presence } from './presence/presence.js'
import { Publishing } from './publishing/publishing.js'
import { ReadFlow } from './connection/read-flow.js'
import { Receiving } from './receiving.js'
import { subcodeOf } from './common/refusal-subcode.js'
import { RemovalWatches } from './history/removal-watches.js'
import { Renewal } from './session/renewal.js'
import { RetryBudget } from './connection/retry-budget.js'
import { WindowCredit } from './connection/window-credit.js'
import { Rooms } from './presence/rooms.js'
import type { SavedSession } from './common/saved-session.js'
import {
  commandOf,
  deniedOf,
  endpointOf,
  endpointsOf,
  epochOf,
  filtersOf,
  infoOf,
  onlineListOf,
  refusalCodeOf,
  type Fields,
} from './common/server-lines.js'
import { ServerSearch } from './connection/server-search.js'
import { Subscribing } from './subscribing/subscribing.js'

export class ClientCore implements Machine<ClientInput, ClientEffect> {
  readonly #time = { nowMs: 0 }
  readonly #outbox = new Outbox(({ command }) => this.#liveness.wrote(command, this.#time.nowMs))
  readonly #retryBudget = new RetryBudget()
  readonly #readFlow = new ReadFlow()
  readonly #windowCredit: WindowCredit
  readonly #liveness: Liveness
  readonly #own: OwnMessages
  readonly #ownSecret: OwnSecret
  readonly #search: ServerSearch
  readonly #progress: LogProgress
  readonly #publishing: Publishing
  readonly #receiving: Receiving
  readonly #subscribing: Subscribing
  readonly #presence: Presence
  readonly #renewal: Renewal
  readonly #history: HistoryPages
  readonly #removals: RemovalWatches
  readonly #consuming: Consuming
  readonly #rooms: Rooms
  readonly #login: Login
  #requestedDeadlineMs: number | undefined
  readonly #closing: Closing

  constructor(options: ClientOptions) {
    this.#windowCredit = new WindowCredit(options.window)
    this.#liveness = new Liveness(options)
    this.#own = new OwnMessages(options.limits)
    const ownSecret = (this.#ownSecret = new OwnSecret({
      options,
      outbox: this.#outbox,
      isOnline: () => this.isOnline,
    }))
    const shared = {
      options,
      time: this.#time,
      outbox: this.#outbox,
      retryBudget: this.#retryBudget,
      readFlow: this.#readFlow,
      windowCredit: this.#windowCredit,
      liveness: this.#liveness,
      own: this.#own,
      publisher: () => this.#login.session?.publisher,
    }
    const search = (this.#search = new ServerSearch({ ...shared, onLost: () => this.#onConnectionEnded() }))
    const progress = (this.#progress = new LogProgress({
      ...shared,
      search,
      onRewound: (position): void => this.#subscribing.rewound(position),
    }))
    this.#closing = new Closing({ ...shared, search, progress, stop: () => this.#stop(undefined) })
    const publishing = (this.#publishing = new Publishing({
      ...shared,
      search,
      beginAnew: () => this.#login.beginAnew(),
      onSettled: () => this.#closing.advance(),
    }))
    const subscribing = (this.#subscribing = new Subscribing({ ...shared, search, progress }))
    const rooms = (this.#rooms = new Rooms({ ...shared, subscribing }))
    const history = (this.#history = new HistoryPages(shared))
    const removals = (this.#removals = new RemovalWatches({ ...shared, history, subscribing }))
    this.#receiving = new Receiving({ ...shared, search, progress, publishing, subscribing, rooms, removals })
    const presence = (this.#presence = new Presence({ ...shared, search, progress }))
    const renewal = (this.#renewal = new Renewal({
      ...shared,
      isOnline: () => this.isOnline,
      logInAgain: (why) => search.reconnect(why),
    }))
    const consuming = (this.#consuming = new Consuming(shared))
    this.#login = new Login({
      ...shared,
      consuming,
      rooms,
      history,
      renewal,
      search,
      ownSecret,
      progress,
      publishing,
      subscribing,
      presence,
      stop: (error) => this.#stop(error),
    })
  }

  get isOnline(): boolean {
    return this.#search.isOnline
  }

  /** The state that another process needs to resume this session; undefined before the first login. */
  get session(): Omit<SavedSession, 'filters'> | undefined {
    const { session } = this.#login
    return session && { ...session, lineage: this.#progress.handledLineage }
  }

  /** Durable filters, or those of a resumed session, that the program has not subscribed to. */
  get unopened(): readonly string[] {
    return this.#progress.cursors.unopened
  }

  /** The ticket of the outgoing message with this id, or undefined if the message is no longer stored. */
  ticketOf(id: number): Ticket | undefined {
    return this.#own.ticketOf(id)
  }

  /** The users that the servers have reported as online. */
  get online(): ReadonlySet<string> {
    return this.#presence.names
  }

  /** Whether the `online` list is truncated. */
  get onlineMore(): boolean {
    return this.#presence.isCut
  }

  handle(input: ClientInput, nowMs: number): readonly ClientEffect[] {
    this.#time.nowMs = nowMs
    this.#liveness.wake(this.#requestedDeadlineMs, nowMs)
    if (this.#search.phase.is !== 'stopped') this.#dispatch(input)
    else if (input.type === 'publish') this.#outbox.failed(input.ticket, false, 'the connection is closed')
    else if (input.type === 'change-secret') this.#ownSecret.isOver()
    else if (input.type === 'renew') {
      this.#renewal.request(input.call)
      this.#renewal.stop('the connection is closed')
    } else if (input.type === 'history' || input.type === 'retained') {
      const outcome = { info: 'the connection is closed', code: undefined }
      this.#outbox.push({
        type: 'history',
        id: input.type === 'history' ? input.request.id : input.id,
        outcome,
      })
    }
    if (!this.#closing.hasLoggedOut && this.#search.phase.is !== 'stopped') this.#rooms.flush()
    this.#removals.flush(this.isOnline && !this.#closing.hasLoggedOut)
    this.#adjustReading()
    this.#returnCredit()
    this.#showLife()
    this.#requestedDeadlineMs = this.nextDeadlineMs()
    return this.#outbox.take()
  }

  nextDeadlineMs(): number | undefined {
    const closeMs = this.#search.phase.is === 'stopped' ? undefined : this.#closing.deadlineMs
    if (this.#closing.hasLoggedOut) return closeMs
    const consumingMs =
      this.#search.phase.is === 'stopped' ? Infinity : (this.#consuming.nextDeadlineMs() ?? Infinity)
    const deadlineMs = !this.#search.isOnline
      ? Math.min(this.#search.nextDeadlineMs() ?? Infinity, closeMs ?? Infinity, consumingMs)
      : Math.min(
          this.#liveness.nextDeadlineMs(),
          this.#progress.nextDeadlineMs(),
          this.#renewal.nextDeadlineMs(),
          this.#removals.nextDeadlineMs(),
          consumingMs,
        )
    return deadlineMs === Infinity ? undefined : deadlineMs
  }

  #dispatch(input: ClientInput): void {
    switch (input.type) {
      case 'start':
        return this.#search.start()
      case 'tick':
        if (!this.#closing.hasLoggedOut) this.#consuming.tick()
        this.#closing.advance()
        if (this.#closing.hasLoggedOut) return
        return this.#search.isOnline ? this.#tickOnline() : this.#search.tick()
      case 'resolving':
        return this.#search.resolving()
      case 'resolved':
        return this.#search.resolved()
      case 'connected':
        return this.#search.connected() ? this.#login.begin() : undefined
      case 'connect-failed':
        return this.#search.connectFailed(input.info)
      case 'disconnected':
        return this.#search.closed(input.info ?? 'the server closed the connection')
      case 'way-back':
        return this.#onReconnectHint()
      case 'offline':
        return this.#onOfflineHint()
      case 'leaving':
        return this.isOnline && !this.#closing.hasLoggedOut ? this.#progress.confirm() : undefined
      case 'progress':
        return this.#liveness.heard(this.#time.nowMs)
      case 'command':
        return this.#command(input.value, input.bytes ?? 0)
      case 'consumer':
        return this.#consuming.handle(input)
      case 'room':
        return this.#rooms.handle(input)
      case 'unreadable':
        if (this.#closing.hasLoggedOut) return
        if (this.#consuming.expectsJob) return this.#consuming.job(undefined)
        return input.isHistory === true ? this.#history.unreadable() : this.#receiving.unreadable(input)
      case 'history':
        return this.#history.request({ command: 'HISTORY', ...input.request })
      case 'retained':
        return this.#history.request({ command: 'READ_RETAINED', id: input.id, topic: input.topic })
      case 'watch-removals':
        return this.#removals.watch(input.subscription, input.filters)
      case 'cancel-history':
        return this.#history.cancel(input.id)
      case 'publish':
        return this.#closing.isOn
          ? this.#outbox.failed(input.ticket, false, 'the connection is closing')
          : this.#publishing.publish(input)
      case 'subscribe':
        return this.#subscribing.choose(input)
      case 'unsubscribe':
        if (input.subscription !== undefined) this.#removals.end(input.subscription)
        return this.#subscribing.choose(input)
      case 'suspend':
        this.#removals.suspend(input.subscription)
        return this.#subscribing.suspend(input.subscription)
      case 'resume':
        return this.#subscribing.resume(input.subscription)
      case 'secret-fetched':
        return this.#ownSecret.fetched(input.secret)
      case 'credentials-failed':
        return this.#login.lacksCredentials(input.info)
      case 'renewals-withdrawn':
        return this.#renewal.withdrawn(input.count)
      case 'change-secret':
        return this.#ownSecret.change(input.secret, input.newSecret)
      case 'renew':
        return this.#renewal.request(input.call)
      case 'give-up':
        return this.#publishing.giveUp(input.ticket, input.info)
      case 'handled':
        return this.#progress.handled(input)
      case 'reading':
        this.#readFlow.hasReserve = input.hasReserve === true
        return this.#reading(input.paused)
      case 'answers':
        this.#readFlow.areAnswersAwaited = input.areAwaited
        return
      case 'close':
        this.#closing.isOn = true
        return input.gracefully ? this.#closing.advance() : this.#stop(undefined)
    }
  }

  #command(value: unknown, bytes: number): void {
    if (!this.#search.isConnected) return
    const command = commandOf(value)
    this.#liveness.heard(this.#time.nowMs, command?.name)
    if (command === undefined) return this.#search.leave('it does not speak the protocol')
    const { name, fields } = command
    if (this.#closing.hasLoggedOut && name !== 'REDIRECT')
      return this.#closing.answered(name, refusalCodeOf(fields))
    switch (name) {
      case 'ACTIVITY_BROADCAST':
        if (fields['job'] === true) return this.#consuming.job(fields)
        return fields['history'] === true
          ? this.#history.message(fields)
          : this.#receiving.broadcast(fields, bytes)
      case 'CONSUMING':
      case 'UNCONSUMED':
      case 'CONSUME_FAILED':
      case 'JOBS':
      case 'JOBS_MISSED':
        return this.#consuming.command(name, fields)
      case 'ROOM_UPDATED':
      case 'ROOM_FAILED':
        return this.#rooms.answered(name, fields)
      case 'ROOMS_RESET':
        return this.#rooms.reset()
      case 'RETAINED_REMOVED':
        return this.#removals.removed(fields)
      case 'RETAINED_STALE':
        return fields['cause'] === 'purged'
          ? this.#removals.checkAll('purged')
          : this.#removals.resynchronise()
      case 'HISTORY_END':
      case 'RETAINED_END':
        return this.#history.ended(fields)
      case 'HISTORY_FAILED':
        return this.#history.failed(fields)
      case 'ACTIVITY_ACK':
        return this.#publishing.acknowledged(fields)
      case 'NOT_PUBLISHED':
        return this.#publishing.refused(fields)
      case 'EPOCH':
        return this.#receiving.epoch(fields)
      case 'GAP':
        return this.#receiving.gap(fields)
      case 'AT':
        return this.#progress.advanceTo(epochOf(fields))
      case 'SUBSCRIBED':
        this.#progress.advanceTo(epochOf(fields))
        this.#rooms.subscribed(fields['id'])
        this.#rooms.denied(deniedOf(fields), fields)
        return this.#subscribing.subscribed(fields)
      case 'UNSUBSCRIBED':
        this.#progress.advanceTo(epochOf(fields))
        if (fields['why'] !== undefined) this.#rooms.denied(filtersOf(fields), fields)
        return this.#subscribing.unsubscribed(fields)
      case 'REPLAYED':
        this.#rooms.replayed(fields['id'])
        return this.#subscribing.replayed(fields)
      case 'PRESENCE':
        return this.#presence.changed(fields)
      case 'ONLINE':
        return this.#presence.listed(onlineListOf(fields))
      case 'PING':
        return this.#pong(fields)
      case 'PONG':
        this.#renewal.ponged(fields['nonce'])
        return this.#liveness.answered(fields['nonce'], this.#time.nowMs)
      case 'PROGRESS':
        return this.#publishing.uploading(fields)
      case 'LOGIN_SUCCESS':
        this.#login.succeeded(fields)
        return this.#closing.advance()
      case 'LOGIN_FAILED':
        return this.#login.failed(infoOf(fields), refusalCodeOf(fields), subcodeOf(fields))
      case 'RENEW_SUCCESS':
        // The new login may allow more topics.
        this.#removals.resynchronise()
        return this.#renewal.granted(fields)
      case 'RENEW_FAILED':
        return this.#renewal.failed(fields)
      case 'PASSWD_SUCCESS':
        return this.#ownSecret.changed(fields)
      case 'PASSWD_FAILED':
        return this.#ownSecret.refused(infoOf(fields), refusalCodeOf(fields))
      case 'SERVERS':
        return this.#search.learned(endpointsOf(fields['servers']))
      case 'REDIRECT':
        return this.#search.redirected(endpointOf(fields))
      case 'INVALID_MESSAGE':
      case 'AUTHENTICATION_FAIL':
      case 'REGISTER_FAILED':
        return this.#refused(name, fields)
      default:
        return
    }
  }

  #tickOnline(): void {
    this.#progress.confirmIfDue()
    this.#renewal.tick()
    if (!this.#search.isOnline) return
    const verdict = this.#liveness.verdict(this.#time.nowMs)
    if (verdict?.is === 'ping')
      this.#outbox.send({ command: 'PING', ...(verdict.nonce && { nonce: verdict.nonce }) })
    else if (verdict?.is === 'leave') this.#search.leave(verdict.why)
    else if (verdict?.is === 'redial') {
      // As after a close, a proxy's URL comes before the servers' own addresses, which may be out of reach.
      this.#outbox.push({ type: 'disconnect' })
      this.#search.closed(verdict.why)
    }
  }

  /** The server's PING may be queued behind a long download, so it is answered in advance. */
  #showLife(): void {
    if (this.#liveness.owesLife && this.isOnline && !this.#closing.hasLoggedOut) this.#pong({})
  }

  /** Skips the current wait: tries the next server if offline, or pings the current one if online. */
  #onReconnectHint(): void {
    if (!this.#search.isOnline) this.#search.skipBackoff()
    else if (this.#liveness.shouldPingNow(this.#time.nowMs)) this.#outbox.send({ command: 'PING' })
  }

  #onOfflineHint(): void {
    if (this.isOnline && !this.#closing.hasLoggedOut)
      this.#outbox.send({ command: 'PING', nonce: this.#liveness.doubt(this.#time.nowMs) })
  }

  /** Answers the server's PING. */
  #pong({ nonce }: Fields): void {
    this.#outbox.send({ command: 'PONG', ...(typeof nonce === 'number' ? { nonce } : {}) })
  }

  /**
   * A single refusal may be caused by a failover, so the client retries. It stops after repeated refusals with no
   * message committed in between, unless the cause can pass: a full quota, or a login that has worked before.
   */
  #refused(name: string, fields: Fields): void {
    const info = infoOf(fields)
    const code = refusalCodeOf(fields)
    if (subcodeOf(fields) === 'publisher-quota' && this.#publishing.sessionRefused(info)) return
    const mayPass = isTemporary(code) || code === 'no-room' || (this.#login.wasOnline && !this.isOnline)
    // Stop instead of resuming, or two programs would keep taking the session from each other.
    if (code === 'session-taken-over') this.#stop({ kind: 'taken-over', info, code })
    else if (name === 'REGISTER_FAILED' || !(mayPass || this.#retryBudget.spendOnRefusal(this.#time.nowMs)))
      this.#stop({ kind: 'refused', info: `${name}: ${info}`, code })
    else this.#search.leave(`${name}: ${info}`)
  }

  /** Resets per-connection state. The next connection starts unpaused, with a fresh heartbeat timeout. */
  #onConnectionEnded(): void {
    this.#closing.hasLoggedOut = false
    this.#history.disconnected()
    this.#consuming.disconnected()
    this.#rooms.disconnected()
    this.#readFlow.begin()
    this.#liveness.resume(this.#time.nowMs)
  }

  #reading(paused: boolean): void {
    this.#readFlow.isFull = paused
    if (!paused && this.#readFlow.hasSkipped)
      this.#search.reconnect('reconnecting to fetch messages that overflowed the queue')
  }

  #adjustReading(): void {
    if (!this.#search.isOnline) return
    const isAwaiting =
      !this.#own.isSettled ||
      this.#closing.hasLoggedOut ||
      this.#history.isAwaiting ||
      this.#renewal.isAwaiting ||
      this.#consuming.isAwaiting ||
      this.#rooms.isAwaiting ||
      (this.#readFlow.isFull && this.#subscribing.awaitsAnswers)
    const change = this.#readFlow.adjust(isAwaiting)
    if (change === undefined) return
    if (change === 'pause') this.#liveness.pause(this.#time.nowMs)
    else this.#liveness.resume(this.#time.nowMs)
    this.#outbox.push({ type: change })
  }

  #returnCredit(): void {
    if (!this.#search.isOnline || this.#closing.hasLoggedOut) return
    const count = this.#windowCredit.take(this.#readFlow.mustReturn)
    if (count > 0) this.#outbox.send({ command: 'RECEIVED', count })
  }

  #stop(error: ClientStopError | undefined): void {
    if (this.#search.phase.is === 'stopped') return
    if (this.#search.isOnline && error === undefined) this.#closing.logOut()
    this.#search.stop()
    this.#history.fail(error?.info ?? 'the connection was closed')
    this.#ownSecret.stop(error?.info ?? 'the connection was closed')
    this.#renewal.stop(error?.info ?? 'the connection was closed', error?.code)
    this.#publishing.fail(this.#own.abandon(), error?.info ?? 'the connection was closed', error?.code)
    this.#outbox.push({ type: 'stop', error })
  }
}
