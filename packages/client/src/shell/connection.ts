/** What programs hold: a connection to the network that outlives its servers. */
import {
  anonymous,
  answerTopicOf,
  inboxKindOf,
  visibleText,
  type Activity,
  type Endpoint,
} from '@jwp/protocol'
import { defaultClientLimits, textOfSession, type ClientEffect, type ClientEvent } from '@jwp/client/core'
import { endpointsFrom } from './addresses.js'
import { shownBroadcast, type Broadcast } from './broadcast.js'
import {
  checkCloseOptions,
  checkConsume,
  checkFilters,
  checkHistory,
  checkRawOptions,
  checkSecrets,
  checkRequestOptions,
  checkSendOptions,
  checkSubscribeOptions,
} from './check-options.js'
import { ClientDriver } from './client-driver.js'
import { emitReport, type ConnectionEvents, type Emit } from './connection-events.js'
import type { ConsumeOptions, Consumer, Job } from './consume-options.js'
import { Consumers } from './consumers.js'
import { inTime } from './deadline.js'
import { closeDefaults, connectDefaults, requestDefaults } from './defaults.js'
import {
  credentialsFrom,
  dialTlsFrom,
  savedSessionFrom,
  whyNotSaved,
  type ConnectOptions,
} from './connect-options.js'
import { OpenPages, type HistoryPage } from './history.js'
import type { HistoryOptions } from './history-options.js'
import { emitGuarded, watchNewListeners } from './listeners.js'
import { BadOption, LoginFailed, Refused, SecretNotChanged, SessionTakenOver } from './errors.js'
import { afterThisTurn, EventEmitter, randomSeed, randomText } from './platform.js'
import { OpenSends, type Receipt } from './open-sends.js'
import { rawActivityOf } from './raw-payload.js'
import { Readers } from './readers.js'
import { ReadingBrake } from './reading-brake.js'
import { Requests } from './requests.js'
import { replayStartFrom, type SubscribeOptions } from './subscribe-options.js'
import type { Subscription } from './subscription.js'

/**
 * Publishes and receives activities, reconnecting to another server when one dies: nothing is lost, doubled or out of
 * order over a change of servers.
 *
 * Broadcasts come as `'broadcast'` events, and by `for await (const broadcast of connection)`. Iterating slowly is fine:
 * the socket is paused, and the server keeps what is not read.
 */
export class Connection extends EventEmitter<ConnectionEvents> implements AsyncIterable<Broadcast> {
  readonly #driver: ClientDriver
  readonly #sends = new OpenSends()
  readonly #brake = new ReadingBrake((paused, hasBytesLeft) =>
    this.#driver.handle({
      type: 'reading',
      paused,
      hasReserve:
        hasBytesLeft &&
        (this.#renewalCount > 0 || this.#requests.isUsed || this.#pages.isUsed || this.#consumers.isUsed),
    }),
  )
  readonly #readers: Readers
  readonly #forgetSignal: () => void
  readonly #requests = new Requests({
    publisher: () => this.#driver.session?.publisher,
    subscribe: (filter) => {
      this.#brake.report()
      return this.#readers.subscribe([filter], false)
    },
    publish: (activity, topic) => ({
      ticket: this.#sends.nextTicket,
      receipt: this.send(activity, { topic }),
    }),
    awaitAnswers: (areAwaited) => this.#driver.handle({ type: 'answers', areAwaited }),
    ticketOf: (id) => this.#driver.ticketOf(id),
    giveUp: (ticket, info) => this.#driver.handle({ type: 'give-up', ticket, info }),
  })
  readonly #pages: OpenPages = new OpenPages((input) => {
    this.#brake.report()
    this.#driver.handle(input)
  })
  readonly #consumers: Consumers = new Consumers({
    handle: (input) => this.#driver.handle(input),
    warn: (info) => this.#emit('warning', visibleText(info)),
  })
  #secretAnswered: ((failure: SecretNotChanged | undefined) => void) | undefined
  readonly #renewals = new Map<number, (failure: LoginFailed | undefined) => void>()
  #renewalCount = 0
  #username: string
  readonly #device: string | undefined
  #server: Endpoint | undefined
  #ended = false
  #error: Error | undefined
  /** Calls of `close` that wait for the end. */
  readonly #closers: (() => void)[] = []
  readonly #onNewListener = (event: unknown): void => {
    if (event === 'broadcast') this.#readers.listenerComes()
  }
  readonly #emit: Emit = (event, ...args) => emitGuarded(this, event, args)

  /** Use `connect`. */
  constructor(options: ConnectOptions) {
    super()
    const { username, secret, token } = credentialsFrom(options)
    this.#username = username
    this.#device = options.device
    const resumes = savedSessionFrom(options, username)
    this.#readers = new Readers({
      limits: {
        maxWaiting: options.maxBuffered ?? connectDefaults.maxBuffered,
        maxBytes: options.maxBufferedBytes ?? connectDefaults.maxBufferedBytes,
      },
      resumedFilters: resumes?.filters,
      brake: this.#brake,
      handle: (input) => this.#driver.handle(input),
      emit: this.#emit,
      hasListeners: () => this.listenerCount('broadcast') > 0,
    })
    this.#driver = new ClientDriver(
      {
        seeds: endpointsFrom(options),
        username,
        secret,
        token,
        ackLevel: options.ackLevel ?? connectDefaults.ackLevel,
        presence: options.presence ?? connectDefaults.presence,
        broadcasts: options.broadcasts ?? connectDefaults.broadcasts,
        device: options.device,
        window: options.window,
        holder: randomText(),
        resumes,
        cursors: true,
        seed: randomSeed(),
        limits: { ...defaultClientLimits, ...options.limits },
      },
      dialTlsFrom(options.tls),
      (effect) => {
        this.#observe(effect)
      },
    )
    const abort = (): void => {
      this.#stopReading()
      this.#driver.handle({ type: 'close', gracefully: false })
    }
    options.signal?.addEventListener('abort', abort)
    // A program may use one signal for all connections that it ever has.
    this.#forgetSignal = () => options.signal?.removeEventListener('abort', abort)
    watchNewListeners(this, this.#onNewListener)
  }

  /** Removes the program's listeners. */
  override removeAllListeners(...event: [event?: unknown]): this {
    EventEmitter.prototype.removeAllListeners.apply(this, event as [])
    watchNewListeners(this, this.#onNewListener)
    return this
  }

  /** Who this is; with a `token` alone, as the network says. */
  get username(): string {
    return this.#username
  }

  /** The server that this client is connected to right now. */
  get server(): Endpoint | undefined {
    return this.#driver.isOnline ? this.#server : undefined
  }

  /**
   * Users that are connected somewhere right now, with `presence: true`; 4,096 of them at most. One that has several
   * connections is in it once.
   */
  get online(): ReadonlySet<string> {
    return this.#driver.online
  }

  /** More users are connected than `online` holds. */
  get onlineMore(): boolean {
    return this.#driver.onlineMore
  }

  /**
   * Durable filters of this device that this program has not subscribed to. Their messages wait at the servers.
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
    this.#pauseOneTurn()
  }

  /**
   * Delivers no broadcast until the next turn of the event loop.
   * @deprecated `connect` does this itself, and buffers broadcasts for the first reader.
   */
  holdForOneTurn(): void {
    this.#pauseOneTurn()
  }

  #pauseOneTurn(): void {
    const holder = {}
    this.#brake.set(holder, true)
    afterThisTurn(() => this.#brake.set(holder, false))
  }

  /**
   * Publishes an activity: a JSON object. Resolves when it is as safe as `ackLevel` asks for, however many servers die
   * meanwhile.
   *
   * @param options.topic only clients that have subscribed to it get the activity (default: all do)
   * @param options.retain the network keeps it as the last one of its topic, for who subscribes later; `{}` clears it
   * (default: false)
   * @param options.withinMs how long to wait for that, in milliseconds. Then it throws: NotPublished if the message has not left
   * yet, and it never will; MaybePublished if it has, and it may still arrive. Default: as long as it takes.
   * @throws BadOption when an option makes no sense, NotPublished if it surely was not published (MessageRefused if the
   * servers refuse it, such as without a permission), MaybePublished if that is unknown. The connection goes on.
   * @example await connection.send({ text: 'hello' })
   * @example await connection.send({ text: 'hello' }, { topic: 'team/red' })
   * @example await connection.send({ is: 'on' }, { topic: 'lamp/kitchen', retain: true })
   */
  send(
    activity: Activity,
    options: { topic?: string; retain?: boolean; withinMs?: number } = {},
  ): Promise<Receipt> {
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
    options: { retain?: boolean; withinMs?: number } = {},
  ): Promise<Receipt> {
    return new Promise((resolve, reject) => {
      checkRawOptions(topic, options)
      this.#publish({ resolve, reject }, rawActivityOf(payload), { ...options, topic }, true)
    })
  }

  #publish(
    promise: Parameters<OpenSends['add']>[0],
    activity: Activity,
    { topic, retain = false, withinMs = Infinity }: { topic?: string; retain?: boolean; withinMs?: number },
    isRaw: boolean,
  ): void {
    const ticket = this.#sends.add(promise, withinMs, (ticket) => {
      const info = `not acknowledged within ${withinMs} ms`
      this.#driver.handle({ type: 'give-up', ticket, info })
    })
    this.#driver.handle({ type: 'publish', ticket, activity, topic, retain, isRaw })
  }

  /**
   * The activities whose topics match, from now on and over all changes of servers. Each comes once, however many of the
   * filters match. `+` stands for one level, `#` at the end for all that follow.
   *
   * First come those that were published with `retain`, the last one of each topic, with `past: 'retained'`.
   *
   * If a filter matches nothing that this user may read, now or later, the loop ends with NotAllowed.
   *
   * @param options.durable the network keeps it for this user's device until `unsubscribe`, also beyond the end of this program:
   * what matches while the device is away comes when it subscribes again. Needs `username` and `device`
   * (default: false)
   * @param options.from first also what was said before, with `past: 'replayed'`, as far as servers keep it: the `{ last }` so
   * many that match; since a `{ time }`, a Date or Unix milliseconds; or after a place, `{ epoch, index }`, such as a
   * broadcast that you have. What a device has subscribed to for good already, and what `resume` goes on with, comes
   * from where it was, whatever `from` says
   * @throws BadOption for what is no filter, or more than 1,024 of them
   * @example for await (const { topic, activity } of connection.subscribe('team/#')) console.log(topic, activity)
   * @example connection.subscribe('chat/lobby', { durable: true })
   */
  subscribe(filters: string | readonly string[], options: SubscribeOptions = {}): Subscription {
    const durable = checkSubscribeOptions(options, this.username, this.#device)
    const from = replayStartFrom(options.from)
    const chosen = checkFilters(filters, this.#readers.filters)
    const subscription = this.#readers.subscribe(chosen, durable, from)
    // A program that reads topics need not read the rest, and must not wait for it.
    this.#readers.endWait()
    return subscription
  }

  /**
   * One page of past messages, oldest first: by default the newest 50. The request is repeated after a failover, and
   * does not affect subscriptions.
   *
   * @throws BadOption for invalid arguments or a forged cursor, NotAllowed without permission, Refused if the server does
   * not support history, NotConnected if the connection ends first
   * @example const page = await connection.history('chat/lobby', { limit: 20 })
   * @example if (page.more) await connection.history('chat/lobby', { before: page.cursor })
   */
  async history(filters: string | readonly string[], options: HistoryOptions = {}): Promise<HistoryPage> {
    return this.#pages.read(checkHistory(filters, options), options)
  }

  /**
   * Joins a consumer group, whose members share the messages that match: each is handled at least once. Returning
   * acknowledges a job, and throwing retries it. The group keeps its jobs while it has no members.
   *
   * @returns once it has joined: no message that is published from then on is missed
   * @throws BadOption, NotAllowed without permission, Refused (`code`: `group-conflict` for another filter, `no-room`,
   * `unknown-command` for an old server), NotConnected if the connection is closed first
   * @example await connection.consume('jobs/#', { group: 'mailer', concurrency: 4 }, (job) => mail(job.activity))
   */
  async consume(filter: string, options: ConsumeOptions, handler: (job: Job) => unknown): Promise<Consumer> {
    checkConsume('consume', filter, options, handler)
    return this.#join(filter, options, handler, false)
  }

  #join(...member: Parameters<Consumers['start']>): Promise<Consumer> {
    const consumer = this.#consumers.start(...member)
    this.#brake.report()
    // As in `subscribe`: unread broadcasts must not hold up the jobs.
    this.#readers.endWait()
    return consumer
  }

  /**
   * Publishes an activity to a topic, and resolves with the first answer to it: a broadcast that one of the topic's
   * readers has published with `respond`. Anybody who may publish can answer: look at its `user` if that matters.
   *
   * @param options.withinMs how long to wait for the answer, in milliseconds (default: `requestDefaults`)
   * @throws NotAnswered when the request was published and no answer has come; else as `send`
   * @example const { activity } = await connection.request('kitchen/kettle', { ask: 'temperature' })
   */
  async request(topic: string, activity: Activity, options: { withinMs?: number } = {}): Promise<Broadcast> {
    checkRequestOptions({ ...options, topic })
    return this.#requests.ask(topic, activity, options.withinMs ?? requestDefaults.withinMs)
  }

  /**
   * Answers an activity. Only the program that has published it gets the answer, and it does if it waits for one.
   * @throws BadOption for an activity whose program has no session: one that speaks the public protocol
   * @example for await (const request of kettle) await connection.respond(request, { celsius: 96 })
   */
  respond(
    request: Pick<Broadcast, 'publisher' | 'n'>,
    activity: Activity,
    options?: { withinMs?: number },
  ): Promise<Receipt>
  /**
   * Answers requests as one of a group of responders, with what the handler returns; `undefined` sends no answer.
   * Otherwise as `consume`, except that the group ends 10 s after its last member has left.
   * @example await connection.respond('kitchen/kettle', { group: 'kettles' }, () => ({ celsius: 96 }))
   */
  respond(
    filter: string,
    options: ConsumeOptions,
    handler: (request: Job) => Activity | undefined | Promise<Activity | undefined>,
  ): Promise<Consumer>
  async respond(
    request: Pick<Broadcast, 'publisher' | 'n'> | string,
    second: Activity | ConsumeOptions,
    third: object = {},
  ): Promise<Receipt | Consumer> {
    if (typeof request === 'string') {
      checkConsume('respond', request, second, third)
      const answer = async (job: Job): Promise<void> => {
        const activity = await (third as (job: Job) => Promise<Activity | undefined>)(job)
        const topic = answerTopicOf(job.publisher, job.n)
        if (activity !== undefined && topic !== undefined) await this.send(activity, { topic })
      }
      return this.#join(request, second as ConsumeOptions, answer, true)
    }
    const topic = answerTopicOf(request.publisher, request.n)
    if (topic === undefined) throw new BadOption('respond: this message is not a request')
    return this.send(second as Activity, { ...third, topic })
  }

  /**
   * A text with which a later program goes on where this one is: `connect({ resume })`. Keep it where only that program
   * finds it, since it proves who this client is. What a loop or a listener has in its hands comes again there. It does
   * not hold what was sent and is not acknowledged.
   * @throws BadOption for a connection with a name: a user has devices
   * @example addEventListener('pagehide', () => sessionStorage.setItem('chat', connection.save()))
   */
  save(): string {
    if (this.username !== anonymous) throw new BadOption(`save: ${whyNotSaved}`)
    if (this.#driver.session === undefined)
      throw new BadOption('save: a new session is starting; save after the `connected` event')
    this.#readers.confirm()
    // Another program has questions of its own.
    const filters = this.#readers.allFilters.filter((filter) => inboxKindOf(filter) !== 'session')
    return textOfSession({ ...this.#driver.session, filters })
  }

  /**
   * Gives this user another secret. Other programs that came with the old one are logged out; this one goes on.
   * @throws SecretNotChanged: the message tells why, such as a wrong old secret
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
   * @throws LoginFailed: the login stays as it was, unless the connection has closed
   * @example await connection.renew()
   */
  async renew(): Promise<void> {
    const call = ++this.#renewalCount
    const failure = await new Promise<LoginFailed | undefined>((resolve) => {
      this.#renewals.set(call, resolve)
      this.#brake.report()
      this.#driver.handle({ type: 'renew', call })
    })
    if (failure !== undefined) throw failure
  }

  /**
   * Ends the connection. First stops its consumers and waits until everything that was sent is safe, unless `now` is
   * set. Resolves when it has ended.
   * @param options.withinMs how long to wait, in milliseconds; what has not settled then fails as `send` tells. Default: `closeDefaults`.
   */
  async close(options: { now?: boolean; withinMs?: number } = {}): Promise<void> {
    checkCloseOptions(options)
    const { now = closeDefaults.now, withinMs = closeDefaults.withinMs } = options
    this.#consumers.close()
    if (now || this.#consumers.isEmpty) return this.#close(now, withinMs)
    // Running handlers may still publish.
    const leftMs = await this.#consumers.stopAll(withinMs)
    return this.#close(false, leftMs)
  }

  async #close(now: boolean, withinMs: number): Promise<void> {
    if (this.#ended) return
    if (!now) this.#readers.settle()
    this.#stopReading()
    await new Promise<void>((resolve) => {
      const met = inTime(withinMs, () => {
        this.#driver.handle({ type: 'close', gracefully: false })
      })
      this.#closers.push(() => {
        met()
        resolve()
      })
      this.#driver.handle({ type: 'close', gracefully: !now })
    })
  }

  /**
   * The broadcasts from now on; those since `connect`, if none was read yet. One reader at a time gets each; a second
   * one shares them.
   */
  [Symbol.asyncIterator](): AsyncIterator<Broadcast> {
    return this.#readers.iterator()
  }

  #stopReading(): void {
    this.#readers.stop(this.#username !== anonymous)
  }

  #observe(effect: ClientEffect): void {
    switch (effect.type) {
      case 'answer':
        return this.#requests.cameEarly(shownBroadcast(effect.broadcast))
      case 'history':
        return this.#pages.answered(effect)
      case 'consuming':
      case 'job':
      case 'consumed':
        return this.#consumers.observe(effect)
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
    this.#stopReading()
    this.#requests.end(error)
    this.#consumers.end(error)
    this.#readers.end(error)
    this.#forgetSignal()
    for (const resolve of this.#closers.splice(0)) resolve()
    this.#emit('closed', error)
  }

  /** Why the connection ended, if it was not asked to. */
  get error(): Error | undefined {
    return this.#error
  }
}
