/** The public connection to a cluster, which survives the loss of its server. */
import type { ClientTls } from './client-tls.js'
import { anonymous, inboxKindOf, visibleText, type Activity, type Endpoint } from '@jwp/protocol'
import { isMemberTopic } from '@jwp/protocol/internal'
import { textOfSession, type ClientEffect, type ClientEvent } from '@jwp/client/core'
import { endpointsFrom } from './addresses.js'
import { toPublicBroadcast, type Broadcast, type Payload } from './broadcast.js'
import {
  checkCloseOptions,
  checkConsume,
  checkFilters,
  checkHistory,
  checkRawOptions,
  checkRetainedRead,
  checkRoom,
  checkSecrets,
  checkRequestOptions,
  checkSendOptions,
  checkSubscribeOptions,
} from './check-options.js'
import { ClientDriver } from './client-driver.js'
import { emitReport, warnOfUnheard, type ConnectionEvents, type Emit } from './connection-events.js'
import type { ConsumeOptions, Consumer, Job } from './consume-options.js'
import { Consumers } from './consumers.js'
import { startTimeout, timeLeftAfter } from './deadline.js'
import { closeDefaults, connectDefaults, requestDefaults } from './defaults.js'
import { dialTlsFrom } from './dial-tls.js'
import { EventEmitter } from './emitter.js'
import { credentialsFrom, savedSessionFrom, whyNotSaved, type ConnectOptions } from './connect-options.js'
import { OpenPages, type HistoryPage } from './history.js'
import type { HistoryOptions } from './history-options.js'
import { emitGuarded, watchNewListeners } from './listeners.js'
import { BadOption, LoginFailed, Refused, SecretNotChanged, SessionTakenOver } from './errors.js'
import { afterThisTurn, isPage, randomSeed, randomText } from './platform.js'
import { tuningOf } from './tuning.js'
import { OpenSends, type Receipt } from './open-sends.js'
import { wirePropertiesOf, type MessageProperties } from './properties.js'
import { isRawPayload, rawActivityOf } from './raw-payload.js'
import { Readers } from './readers.js'
import { Backpressure } from './backpressure.js'
import { replyAddressOf } from './reply-address.js'
import { Requests } from './requests.js'
import type { Room, RoomOptions } from './room.js'
import { OpenRooms } from './rooms.js'
import { replayStartFrom, type SubscribeOptions } from './subscribe-options.js'
import type { Subscription } from './subscription.js'

/** A request or reply is an activity, or raw as for `sendRaw`. */
type AnyPayload = Payload | string | Uint8Array

interface SendOptions extends MessageProperties {
  topic?: string
  retain?: boolean
  ifLast?: string | null
  expirySeconds?: number
  withinMs?: number
}

/**
 * Publishes and receives activities, and fails over to another server without losing, duplicating or reordering
 * messages.
 *
 * Read messages as `'broadcast'` events, or with `for await (const broadcast of connection)`. A slow loop applies
 * backpressure: the socket is paused, and the server keeps the unread messages.
 */
export class Connection extends EventEmitter<ConnectionEvents> implements AsyncIterable<Broadcast> {
  readonly #driver: ClientDriver
  readonly #sends = new OpenSends()
  readonly #backpressure = new Backpressure((paused, hasBytesLeft) =>
    this.#driver.handle({
      type: 'reading',
      paused,
      hasReserve:
        hasBytesLeft &&
        (this.#renewalCount > 0 ||
          this.#requests.isUsed ||
          this.#pages.isUsed ||
          this.#consumers.isUsed ||
          this.#rooms.isUsed),
    }),
  )
  readonly #readers: Readers
  readonly #forgetSignal: () => void
  readonly #requests = new Requests({
    publisher: () => this.#driver.session?.publisher,
    subscribe: (filter) => {
      this.#backpressure.report()
      return this.#readers.subscribe([filter], false)
    },
    awaitAnswers: (areAwaited) => this.#driver.handle({ type: 'answers', areAwaited }),
    ticketOf: (id) => this.#driver.ticketOf(id),
    giveUp: (ticket, info) => this.#driver.handle({ type: 'give-up', ticket, info }),
  })
  readonly #pages: OpenPages = new OpenPages((input) => {
    this.#backpressure.report()
    this.#driver.handle(input)
  })
  readonly #consumers: Consumers = new Consumers({
    handle: (input) => this.#driver.handle(input),
    warn: (info) => this.#emit('warning', visibleText(info)),
  })
  readonly #rooms: OpenRooms = new OpenRooms({
    handle: (input) => this.#driver.handle(input),
    publisher: () => this.#driver.session?.publisher,
  })
  #secretAnswered: ((failure: SecretNotChanged | undefined) => void) | undefined
  readonly #renewals = new Map<number, (failure: LoginFailed | undefined) => void>()
  #renewalCount = 0
  #username: string
  readonly #device: string | undefined
  #server: Endpoint | undefined
  #ended = false
  #error: Error | undefined
  /** Pending `close` calls, resolved when the connection has ended. */
  readonly #closers: (() => void)[] = []
  readonly #onNewListener = (event: unknown): void => {
    if (event === 'broadcast') this.#readers.listenerAdded()
  }
  readonly #emit: Emit = (event, ...args) => {
    const isHeard = emitGuarded(this, event, args)
    if (!isHeard) warnOfUnheard(event, args)
    return isHeard
  }

  /** Use `connect`. @param firstTls what a `tls` function has returned first */
  constructor(options: ConnectOptions, firstTls: ClientTls = {}) {
    super()
    const tls = typeof options.tls === 'function' ? firstTls : options.tls
    const { username, secret, token } = credentialsFrom(options, tls)
    this.#username = username
    this.#device = options.device
    const resumes = savedSessionFrom(options, username)
    this.#readers = new Readers({
      limits: {
        maxWaiting: options.maxBuffered ?? connectDefaults.maxBuffered,
        maxBytes: options.maxBufferedBytes ?? connectDefaults.maxBufferedBytes,
      },
      resumedFilters: resumes?.filters,
      backpressure: this.#backpressure,
      handle: (input) => this.#driver.handle(input),
      emit: this.#emit,
      hasListeners: () => this.listenerCount('broadcast') > 0,
      hasBacklog: () => this.#username !== anonymous,
    })
    this.#driver = new ClientDriver(
      {
        seeds: endpointsFrom(options),
        discovers: options.discover ?? true,
        username,
        secret,
        token,
        tls: options.tls,
        ackLevel: options.ackLevel ?? connectDefaults.ackLevel,
        presence: options.presence ?? connectDefaults.presence,
        broadcasts: options.broadcasts ?? connectDefaults.broadcasts,
        device: options.device,
        window: options.window,
        holder: randomText(),
        resumes,
        cursors: true,
        waitsForLogin: options.withinMs === Infinity,
        seed: randomSeed(),
        ...tuningOf(isPage, options.limits),
      },
      dialTlsFrom(tls),
      (effect) => {
        this.#observe(effect)
      },
    )
    const abort = (): void => {
      this.#readers.stop()
      this.#driver.handle({ type: 'close', gracefully: false })
    }
    options.signal?.addEventListener('abort', abort)
    // The listener must be removed on close, since a program may share one signal between all its connections.
    this.#forgetSignal = () => options.signal?.removeEventListener('abort', abort)
    watchNewListeners(this, this.#onNewListener)
  }

  /** Removes the application's listeners. */
  override removeAllListeners(...event: [event?: unknown]): this {
    EventEmitter.prototype.removeAllListeners.apply(this, event as [])
    watchNewListeners(this, this.#onNewListener)
    return this
  }

  /** The user name. With only a `token`, it is the name that the cluster assigned. */
  get username(): string {
    return this.#username
  }

  /** The server that this client is currently connected to. */
  get server(): Endpoint | undefined {
    return this.#driver.isOnline ? this.#server : undefined
  }

  /** The users that are online, up to 4,096. Needs `presence: true`. A user with several connections appears once. */
  get online(): ReadonlySet<string> {
    return this.#driver.online
  }

  /** More users are online than `online` lists. */
  get onlineMore(): boolean {
    return this.#driver.onlineMore
  }

  /**
   * This device's durable filters that this connection has not subscribed to yet. The cluster keeps their messages.
   * @example for (const room of connection.durable) open(connection.subscribe(room, { durable: true }))
   */
  get durable(): readonly string[] {
    return this.#driver.unopened
  }

  /** @internal */
  start(): void {
    this.#readers.start()
    this.#driver.handle({ type: 'start' })
  }

  /** @internal Code that awaits the connection gets a turn to listen before the first broadcast is handed out. */
  pauseForOneTurn(): void {
    this.#readers.awaitFirst()
    const holder = {}
    this.#backpressure.set(holder, true)
    afterThisTurn(() => this.#backpressure.set(holder, false))
  }

  /**
   * Publishes an activity (a JSON object). Resolves when it is acknowledged at `ackLevel`, and resends it after a
   * failover.
   *
   * @param options.topic only subscribers of this topic receive the activity. Leave it out to broadcast to all
   * clients: `undefined` is an error
   * @param options.retain store it as the topic's retained message, for later subscribers; `{}` clears it (default:
   * false)
   * @param options.ifLast in strict mode, with `retain`: publish only if this is the cursor of the topic's retained
   * message, or with null if there is none. Otherwise it throws MessageRefused with the reason `conflict`, and the
   * current `cursor`
   * @param options.expirySeconds with `topic`: after this time the message is no longer retained, replayed or delivered
   * from a backlog, as with MQTT's Message Expiry Interval (default: never)
   * @param options.contentType with `topic`: describes the payload, as in MQTT 5
   * @param options.userProperties with `topic`: application headers, as in MQTT 5
   * @param options.withinMs the timeout in milliseconds (default: none). On expiry it throws NotPublished if the
   * message was not sent yet, and then it never is; otherwise MaybePublished, and it may still be delivered
   * @throws BadOption for an invalid option, NotPublished if it definitely was not published (MessageRefused if the
   * cluster rejects it, such as for lack of permission), MaybePublished if the outcome is unknown. The connection stays
   * open.
   * @example await connection.send({ text: 'hello' })
   * @example await connection.send({ text: 'hello' }, { topic: 'team/red' })
   * @example await connection.send({ is: 'on' }, { topic: 'lamp/kitchen', retain: true })
   */
  send<T extends Payload = Activity>(activity: T, options: SendOptions = {}): Promise<Receipt> {
    return new Promise((resolve, reject) => {
      checkSendOptions(options)
      this.#publish({ resolve, reject }, activity, options, false)
    })
  }

  /**
   * Publishes up to 750 KiB of bytes, or a string as UTF-8. MQTT subscribers get exactly these; others use `payloadOf`.
   * Order, options and errors are those of `send`, except that only an empty payload clears a retained message.
   * @example await connection.sendRaw('lamp/kitchen/set', 'ON')
   */
  sendRaw(
    topic: string,
    payload: string | Uint8Array,
    options: Omit<SendOptions, 'topic'> = {},
  ): Promise<Receipt> {
    return new Promise((resolve, reject) => {
      checkRawOptions(topic, options)
      this.#publish({ resolve, reject }, payload, { ...options, topic }, true)
    })
  }

  #publish(
    promise: Parameters<OpenSends['add']>[0],
    payload: AnyPayload,
    options: SendOptions & { timeoutMs?: number; correlationData?: string | undefined },
    isRaw: boolean,
  ): void {
    const { topic, retain = false, ifLast, expirySeconds, withinMs = Infinity, timeoutMs } = options
    const activity = isRaw ? rawActivityOf(payload) : (payload as Activity)
    const properties = wirePropertiesOf(options, options.correlationData)
    if (properties !== undefined && topic === undefined)
      throw new BadOption('contentType and userProperties require a topic')
    const ticket = this.#sends.add(promise, withinMs, (ticket) => {
      const info = `not acknowledged within ${withinMs} ms`
      this.#driver.handle({ type: 'give-up', ticket, info })
    })
    this.#driver.handle({
      type: 'publish',
      ticket,
      activity,
      topic,
      retain,
      ifLast,
      expirySeconds,
      isRaw,
      timeoutMs,
      properties,
    })
  }

  /**
   * Subscribes to topic filters, across failovers. A message is delivered once, however many of the filters match. `+`
   * matches one level, and a final `#` matches all remaining levels.
   *
   * The retained message of each matching topic comes first, with `past: 'retained'`.
   *
   * If a filter matches nothing that this user may read, at the start or later, the loop throws NotAllowed.
   *
   * @param options.durable the cluster keeps the subscription for this user's device until `unsubscribe`, even after
   * this process exits. Messages published while the device is offline are delivered when it subscribes again. Needs
   * `username` and `device` (default: false)
   * @param options.from first replay stored messages, with `past: 'replayed'`: the `{ last }` N that match; those since
   * a `{ time }`, a Date or Unix milliseconds; or those after a `{ cursor }` or a log position, `{ epoch, index }`,
   * such as a received broadcast. An existing durable subscription, or one restored by `resume`, ignores `from` and
   * continues from its own position
   * @param options.removals also deliver a notice, with `removed` set, when a retained message that this subscription
   * has received expires or is purged (default: false)
   * @param options.signal ends the subscription's loop when aborted, and discards its buffered messages. A durable
   * subscription is not deleted, and keeps them for the next `subscribe`
   * @throws BadOption for an invalid filter, or more than 1,024 filters
   * @example for await (const { topic, activity } of connection.subscribe('team/#')) console.log(topic, activity)
   * @example await connection.subscribe('orders/#', { durable: true }).forEach(({ activity }) => charge(activity))
   */
  subscribe<T = Activity>(
    filters: string | readonly string[],
    options: SubscribeOptions = {},
  ): Subscription<T> {
    const durable = checkSubscribeOptions(options, this.username, this.#device)
    const from = replayStartFrom(options.from)
    const chosen = checkFilters(filters, this.#readers.filters, 'subscribe', this.#rooms.size)
    if (durable && chosen.some(isMemberTopic)) throw new BadOption('subscribe: presence cannot be durable')
    const subscription = this.#readers.subscribe(chosen, durable, from, options)
    // A program that subscribes to topics may never read broadcasts, so unread ones must not block it.
    this.#readers.endWait()
    return subscription as Subscription<T>
  }

  /**
   * Watches who is in the room of a topic, and lets this connection join it. A call with a `signal` gets a handle
   * of its own. Calls without one share one handle per topic, until it is closed. Watching needs permission to subscribe
   * to the topic, and joining to publish to it.
   *
   * @throws BadOption for an invalid topic, or more than 1,024 filters and rooms
   * @example const room = connection.presence<{ typing: boolean }>('chat/lobby')
   * @example room.on('change', () => draw(room.members))
   * @example await room.set({ typing: false })
   */
  presence<State = Activity>(topic: string, options: RoomOptions = {}): Room<State> {
    checkRoom(topic, options, this.#rooms.has(topic) ? 0 : this.#rooms.size + this.#readers.filters.size)
    const room = this.#rooms.open(topic, options)
    this.#backpressure.report()
    // As in `subscribe`: unread broadcasts must not block updates of the room's members.
    this.#readers.endWait()
    return room as Room<State>
  }

  /**
   * One page of past messages, oldest first: by default the newest 50. The request is repeated after a failover, and
   * does not affect subscriptions.
   *
   * @throws BadOption for invalid arguments or a forged cursor, NotAllowed without permission, NotConnected if the
   * connection ends first
   * @example const page = await connection.history('chat/lobby', { limit: 20 })
   * @example if (page.more) await connection.history('chat/lobby', { before: page.cursor })
   */
  async history<T = Activity>(
    filters: string | readonly string[],
    options: HistoryOptions = {},
  ): Promise<HistoryPage<T>> {
    return this.#pages.read(checkHistory(filters, options), options) as Promise<HistoryPage<T>>
  }

  /**
   * The topic's retained message, or undefined if it has none. Its `cursor` is the value for `ifLast`. The read sees this
   * connection's acknowledged writes, and is linearizable in strict mode. It waits while the cluster cannot commit, and
   * is repeated after a failover.
   *
   * @param options.signal cancels the read, which then rejects with the signal's reason
   * @throws BadOption for an invalid topic, NotAllowed without permission to subscribe to it, NotConnected if the
   * connection ends first
   * @example const lamp = await connection.retained('lamp/kitchen')
   */
  async retained<T = Activity>(
    topic: string,
    options: Pick<HistoryOptions, 'signal'> = {},
  ): Promise<Broadcast<T> | undefined> {
    checkRetainedRead(topic, options)
    return this.#pages.readRetained(topic, options.signal) as Promise<Broadcast<T> | undefined>
  }

  /**
   * Joins a consumer group, whose members share the messages that match: each is handled at least once. Returning
   * acknowledges a job, and throwing retries it. The group keeps its jobs while it has no members.
   *
   * @returns once it has joined: no message that is published from then on is missed
   * @throws BadOption, NotAllowed without permission, Refused (`code`: `group-conflict` for another filter, `no-room`),
   * NotConnected if the connection is closed first
   * @example await connection.consume('jobs/#', { group: 'mailer', concurrency: 4 }, (job) => mail(job.activity))
   */
  async consume<T = Activity>(
    filter: string,
    options: ConsumeOptions,
    handler: (job: Job<T>) => unknown,
  ): Promise<Consumer> {
    checkConsume('consume', filter, options, handler)
    return this.#join(filter, options, handler as (job: Job) => unknown, false)
  }

  #join(...member: Parameters<Consumers['start']>): Promise<Consumer> {
    const consumer = this.#consumers.start(...member)
    this.#backpressure.report()
    // As in `subscribe`: unread broadcasts must not hold up the jobs.
    this.#readers.endWait()
    return consumer
  }

  /**
   * Publishes an activity to a topic, and resolves with the first response that a subscriber sends with `respond`. Any
   * client with permission to publish can respond, so check the response's `user` if that matters. MQTT 5 subscribers
   * get a Response Topic and Correlation Data.
   *
   * @param activity a JSON object, or a string or bytes as for `sendRaw`
   * @param options.withinMs the response timeout in milliseconds (default: `requestDefaults`)
   * @throws NotAnswered if the request was published and no response arrived; otherwise as `send`
   * @example const { activity } = await connection.request('kitchen/kettle', { ask: 'temperature' })
   */
  async request<T = Activity>(
    topic: string,
    activity: AnyPayload,
    options: MessageProperties & { withinMs?: number } = {},
  ): Promise<Broadcast<T>> {
    checkRequestOptions(topic, options)
    const { withinMs = requestDefaults.withinMs, ...properties } = options
    return this.#requests.ask(topic, withinMs, (timeoutMs) => {
      const ticket = this.#sends.nextTicket
      let promise!: Parameters<OpenSends['add']>[0]
      const receipt = new Promise<Receipt>((resolve, reject) => (promise = { resolve, reject }))
      // Publish outside the promise's executor, so that an invalid message throws. Otherwise the request would be
      // tracked under an unused ticket, which the next message then gets.
      this.#publish(promise, activity, { ...properties, topic, timeoutMs }, isRawPayload(activity))
      return { ticket, receipt }
    }) as Promise<Broadcast<T>>
  }

  /**
   * Responds to a request. The response goes to the connection that published it, or to the Response Topic of an MQTT 5
   * client, with its Correlation Data.
   * @param activity a JSON object, or a string or bytes as for `sendRaw`
   * @throws BadOption if the message has neither a session nor a Response Topic, MessageRefused if the ACLs deny that
   * topic to the requester, NotPublished if it was stored without that check; otherwise as `send`
   * @example for await (const request of kettle) await connection.respond(request, { celsius: 96 })
   */
  respond(
    request: Pick<Broadcast, 'publisher' | 'n' | 'replyTo'>,
    activity: AnyPayload,
    options?: MessageProperties & { withinMs?: number },
  ): Promise<Receipt>
  /**
   * Answers requests as one of a group of responders, with what the handler returns; `undefined` sends no answer.
   * Otherwise as `consume`, except that requests whose callers have timed out are skipped, and that the group ends
   * 10 s after its last member has left. If a requester cannot be reached, the connection emits a `'warning'`.
   * @example await connection.respond('kitchen/kettle', { group: 'kettles' }, () => ({ celsius: 96 }))
   */
  respond<T = Activity>(
    filter: string,
    options: ConsumeOptions,
    handler: (request: Job<T>) => AnyPayload | undefined | Promise<AnyPayload | undefined>,
  ): Promise<Consumer>
  async respond(
    request: Pick<Broadcast, 'publisher' | 'n' | 'replyTo'> | string,
    second: AnyPayload | ConsumeOptions,
    third: object = {},
  ): Promise<Receipt | Consumer> {
    if (typeof request === 'string') {
      checkConsume('respond', request, second, third)
      const answer = async (job: Job): Promise<void> => {
        const reply = await (third as (job: Job) => Promise<AnyPayload | undefined>)(job)
        if (reply === undefined) return
        const address = replyAddressOf(job)
        // A retry would repeat the handler's side effects, and still not reach the requester.
        if (address instanceof Error)
          this.#emit(
            'warning',
            visibleText(`a reply to ${job.user} on ${job.topic} was dropped: ${address.message}`),
          )
        else await this.respond(job, reply)
      }
      return this.#join(request, second as ConsumeOptions, answer, true)
    }
    const address = replyAddressOf(request)
    if (address instanceof Error) throw address
    const { topic, correlationData } = address
    const isRaw = isRawPayload(second)
    if (isRaw) checkRawOptions(topic, third)
    else checkSendOptions({ ...third, topic })
    return new Promise<Receipt>((resolve, reject) =>
      this.#publish({ resolve, reject }, second, { ...third, topic, correlationData }, isRaw),
    )
  }

  /**
   * Serialises the session, so that a later process can continue it with `connect({ resume })`. The result is a
   * credential: store it privately. Messages that a loop or listener is still handling are delivered again.
   * Unacknowledged sends are not saved.
   * @throws BadOption for a named user, who resumes with `device` instead
   * @example addEventListener('pagehide', () => sessionStorage.setItem('chat', connection.save()))
   */
  save(): string {
    if (this.username !== anonymous) throw new BadOption(`save: ${whyNotSaved}`)
    if (this.#driver.session === undefined)
      throw new BadOption('save: a new session is starting; save after the `connected` event')
    this.#readers.confirm()
    // Omit the session's inbox: replies to this process's requests are of no use to the next one.
    const filters = this.#readers.allFilters.filter((filter) => inboxKindOf(filter) !== 'session')
    return textOfSession({ ...this.#driver.session, filters })
  }

  /**
   * Changes this user's password. Other connections that logged in with the old one are logged out; this one stays
   * open.
   * @throws SecretNotChanged with the reason in its message, such as a wrong old password
   * @example await connection.changeSecret('old', 'new')
   */
  async changeSecret(oldSecret: string, newSecret: string): Promise<void> {
    checkSecrets(oldSecret, newSecret)
    if (this.#secretAnswered !== undefined)
      throw new SecretNotChanged('another password change is in progress', false)
    const failure = await new Promise<SecretNotChanged | undefined>((resolve) => {
      this.#secretAnswered = resolve
      this.#driver.handle({ type: 'change-secret', secret: oldSecret, newSecret })
    })
    if (failure !== undefined) throw failure
  }

  /**
   * Calls the `token` or `secret` function now, and resolves once the permissions that it grants apply. While
   * reconnecting, it waits for the next login.
   * @throws LoginFailed: the login is unchanged, unless the connection has closed
   * @example await connection.renew()
   */
  async renew(): Promise<void> {
    const call = ++this.#renewalCount
    const failure = await new Promise<LoginFailed | undefined>((resolve) => {
      this.#renewals.set(call, resolve)
      this.#backpressure.report()
      this.#driver.handle({ type: 'renew', call })
    })
    if (failure !== undefined) throw failure
  }

  /**
   * Closes the connection, and resolves when it is closed. Unless `now` is set, it first waits for running handlers, up
   * to 1 s for a durable loop to ask for its next message, and until all sends are acknowledged.
   * It then waits up to 5 s until the cluster has committed what a named user has
   * handled, and emits a `'warning'` if that fails.
   * @param options.withinMs the timeout in milliseconds, after which pending sends fail as described for `send`
   * (default: `closeDefaults`)
   */
  async close(options: { now?: boolean; withinMs?: number } = {}): Promise<void> {
    checkCloseOptions(options)
    const { now = closeDefaults.now, withinMs = closeDefaults.withinMs } = options
    this.#consumers.close()
    if (now || (this.#consumers.isEmpty && !this.#readers.isBusy)) return this.#close(now, withinMs)
    // Running handlers may still publish.
    const leftMs = await timeLeftAfter(
      Promise.all([this.#consumers.stopAll(), this.#readers.finish()]),
      withinMs,
    )
    return this.#close(false, leftMs)
  }

  async #close(now: boolean, withinMs: number): Promise<void> {
    if (this.#ended) return
    if (!now) this.#readers.settle()
    this.#readers.stop()
    await new Promise<void>((resolve) => {
      const cancelTimeout = startTimeout(withinMs, () => {
        this.#driver.handle({ type: 'close', gracefully: false })
      })
      this.#closers.push(() => {
        cancelTimeout()
        resolve()
      })
      this.#driver.handle({ type: 'close', gracefully: !now })
    })
  }

  /**
   * Iterates over new broadcasts; the first iterator also gets those buffered since `connect`. Concurrent iterators
   * share the stream: each broadcast goes to one of them. A named user's next loop or run starts with the broadcast at
   * which a loop has left.
   */
  [Symbol.asyncIterator](): AsyncIterator<Broadcast> {
    return this.#readers.iterator()
  }

  #observe(effect: ClientEffect): void {
    switch (effect.type) {
      case 'answer':
        return this.#requests.cameEarly(toPublicBroadcast(effect.broadcast))
      case 'history':
        return this.#pages.answered(effect)
      case 'consuming':
      case 'job':
      case 'consumed':
        return this.#consumers.observe(effect)
      case 'room-changed':
      case 'room-unwatched':
      case 'room-answered':
        return this.#rooms.observe(effect)
      case 'settled':
        return this.#sends.settled(effect)
      case 'failed':
        return this.#sends.failed(effect)
      case 'secret-answered': {
        const { failure } = effect
        const answered = this.#secretAnswered
        this.#secretAnswered = undefined
        return answered?.(failure && new SecretNotChanged(failure.info, failure.mayHaveHappened))
      }
      case 'renewed': {
        const { call, failure } = effect
        const answered = this.#renewals.get(call)
        this.#renewals.delete(call)
        return answered?.(failure && new LoginFailed(failure.info, { code: failure.code }))
      }
      case 'report':
        return this.#report(effect.event)
      case 'stop': {
        const { error } = effect
        if (error === undefined) return this.#end(undefined)
        if (error.kind === 'taken-over') return this.#end(new SessionTakenOver(error.info))
        const Failure = error.kind === 'login-failed' ? LoginFailed : Refused
        return this.#end(new Failure(error.info, { code: error.code }))
      }
      default:
        return this.#readers.observe(effect)
    }
  }

  #report(event: ClientEvent): void {
    if (event.event === 'online') {
      this.#server = event.server
      this.#username = event.username ?? this.#username
      this.#requests.loggedIn()
    }
    emitReport(event, this.#emit)
  }

  #end(error: Error | undefined): void {
    this.#ended = true
    this.#error = error
    this.#readers.stop()
    this.#requests.end(error)
    this.#consumers.end(error)
    this.#rooms.end(error)
    this.#readers.end(error)
    this.#forgetSignal()
    for (const resolve of this.#closers.splice(0)) resolve()
    this.#emit('closed', error)
  }

  /** The error that closed the connection. Undefined while it is open, and after a requested close. */
  get error(): Error | undefined {
    return this.#error
  }
}
