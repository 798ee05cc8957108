/** The state machine of one MQTT connection: CONNECT, the packets of a session, and its end. */
import { anonymous, type RefusalCode } from '@jwp/protocol'
import { heapCosts, isSentAway, textBytes, type PendingEntry } from '../../broker/services.js'
import type { ClientEvent } from '../../broker/common/client-events.js'
import type { ClientState } from '../../broker/common/client-state.js'
import type { ClientView } from '../../broker/common/client-view.js'
import { reasonOf, type Cause, type Departure } from '../../broker/common/session-listener.js'
import { loginCommand } from '../http/http-commands.js'
import { valid } from '../../broker/common/invalid-command.js'
import type { Command } from '../../broker/common/commands.js'
import { Connecting } from './connecting.js'
import type { ConnectionMemory } from './connection-memory.js'
import type { DropLog } from './drop-log.js'
import type { Fifo } from './fifo.js'
import { InputBacklog } from './input-backlog.js'
import { isRequest } from './is-request.js'
import type { MqttNeeds } from './needs.js'
import { costsUs } from './pace.js'
import { reasons, type ClientPacket, type Connect, type ServerPacket } from './packets.js'
import { isBridgeState, Receiving } from './receiving.js'
import { causeOfRejection, classify, mayRetryConnect, reasonFor, type Rejection } from './refusals.js'
import { Requests, type Change, type Publish, type Requester } from './requests.js'
import { minWindow } from './sending.js'
import { Session } from './session.js'
import { StoredFilters } from './stored-filters.js'
import { viewOfSession } from './session-view.js'
import type { Statistics } from './statistics.js'
import { SessionOwnership, takenOver, willPublishedElsewhere } from './session-ownership.js'
import { appended } from '../../base/appended.js'

/**
 * The server's Receive Maximum. Exceeding it closes an MQTT 5 connection only for unreleased QoS 2 messages. At QoS 1,
 * reading pauses instead, since the server itself delays the acknowledgements and common clients ignore the limit.
 */
const receiveMaximum = 1_024
/** The timeout for CONNECT and CONNACK. It is long because both input and logins queue under load. */
const acceptWithinMs = 60_000
/** A client may have given up waiting by then, although the end of its connection has not arrived yet. */
const lateConnackMs = 1_000

const versionNames = { 3: '3.1', 4: '3.1.1', 5: '5.0' } as const

/** A connection passes through these in order, but may skip `queued` and `catching-up`, and may close in any. */
type Phase =
  /** The socket is open, and CONNECT has not arrived. */
  | 'opened'
  /** The broker checks the credentials. */
  | 'logging-in'
  /** Waits until the connection that it takes over has no pending input, or a merge has restored its session. */
  | 'queued'
  /** Its will was denied, so it waits until this server has the current ACLs, and is then queued again. */
  | 'catching-up'
  /** `Connecting` logs the connection, and then the session's filters are indexed. */
  | 'connecting'
  /** CONNACK has been sent. */
  | 'connected'
  | 'closed'

/** When `advance` must be called next, unless the connection has input before. */
export type NextAdvance =
  | 'on-input'
  | 'next-turn'
  /** It sent nothing, because the turn's budget was spent. */
  | 'postponed'
  /** It waits only for the commit of the entry `awaitedNumber`. */
  | 'on-commit'

/** What a client has sent after CONNECT without waiting for the answer. */
interface Pipelined {
  readonly packets: ClientPacket[]
  /** The socket has closed, so the connection closes once the packets are handled. */
  isLast: boolean
}

export class Connection implements Requester {
  #phase: Phase = 'opened'
  #connect: Connect | undefined
  connecting: Connecting | undefined
  ownership: SessionOwnership | undefined
  session: Session | undefined
  #receiving: Receiving | undefined
  #pipelined: Pipelined | undefined
  #requests: Requests | undefined
  /** The client may have missed its CONNACK: none was sent, or it was late and the client has not reacted to it. */
  #isUnanswered = true
  #unknownName: string | undefined
  #keepAliveSeconds = 0
  #expiryMs: number | undefined
  #keepsWill = true
  #hasSentRejection = false
  /** Packets written since the socket became full. */
  #unread = 0
  readonly backlog: InputBacklog
  /** Whether `advance` must run the session: something other than a publish has happened, or the session is waiting. */
  isSessionDue = true
  /** The session's filters, while they are being indexed. */
  #stored: StoredFilters | undefined

  /** @param isSessionBusy whether a connection to this server holds that session, and has input waiting */
  constructor(
    private readonly needs: MqttNeeds,
    readonly client: ClientState,
    readonly memory: ConnectionMemory,
    private readonly drops: DropLog,
    private readonly statistics: Statistics,
    private readonly isSessionBusy: (key: string) => boolean,
  ) {
    this.backlog = new InputBacklog(needs, client)
  }

  get isOver(): boolean {
    return this.#phase === 'closed'
  }

  /** The sequence number of the entry that the next reply waits for. */
  get awaitedNumber(): number {
    return this.#receiving!.replies.first![1].n
  }

  /**
   * Whether a drain may close this connection. One whose client has closed its socket ends by itself, after its last
   * packets.
   */
  get isDrainable(): boolean {
    return this.session !== undefined && !(this.backlog.isEnding && this.backlog.delaysClose())
  }

  /** Whether the client has no Maximum Packet Size, and so can be sent the packets that all subscribers share. */
  get takesAnySize(): boolean {
    return this.#connect?.maximumPacketSize === undefined
  }

  /** When the connection times out unless the client sends something. */
  get timeoutMs(): number {
    const { openedMs, heardMs } = this.client
    if (this.session === undefined) return openedMs + acceptWithinMs
    return this.#keepAliveSeconds === 0 ? Infinity : heardMs + 1_500 * this.#keepAliveSeconds
  }

  /**
   * While the server does not read the client, its PINGREQ may be waiting in the socket, so it must not time out.
   * @returns when to call again
   */
  keepAliveIfPaused(): number {
    const { time, readFlow } = this.needs
    if (!readFlow.isAnyPaused) return Infinity
    if (this.session === undefined || !this.backlog.checkPause() || this.#keepAliveSeconds === 0)
      return Infinity
    this.client.heardMs = time.nowMs
    return time.nowMs + 500 * this.#keepAliveSeconds
  }

  timeOut(): void {
    if (this.session !== undefined)
      this.close({ reason: reasons.keepAliveTimeout, info: 'keep-alive timeout' })
    else this.close(this.#connect && { reason: reasons.unavailable, info: 'the cluster did not answer' })
  }

  /** The connection's details for operators; undefined before CONNACK. */
  get view(): ClientView | undefined {
    const { session, connecting } = this
    if (session === undefined) return undefined
    const version = versionNames[this.#connect!.version]
    const mqtt = {
      version,
      keepAliveSeconds: this.#keepAliveSeconds,
      expiryMs: connecting!.expiryMs,
      maximumPacketSize: this.#connect!.maximumPacketSize,
    } as const
    return {
      ...viewOfSession(session, this.needs.commit.applied, this.needs.wallClock.hybridMs),
      mqtt,
      will: connecting!.will,
    }
  }

  get hasUnknownName(): boolean {
    return this.#unknownName !== undefined
  }

  /**
   * Disconnects a client that was admitted as `anonymous` under an unregistered name, if that name now has an account,
   * for example after a partition has healed.
   */
  checkName(): void {
    const name = this.#unknownName
    if (name === undefined || this.isOver || this.needs.directory.find(name) === undefined) return
    const reason = this.session === undefined ? reasons.unavailable : reasons.notAuthorized
    this.close({ reason, info: 'this user name is registered now: log in again', cause: 'login-ended' })
  }

  /** @param bytes the heap that the client's topic aliases take */
  countAliases(bytes: number): void {
    this.isSessionDue ||= bytes !== this.memory.aliasBytes
    this.memory.aliasBytes = bytes
  }

  receive(packet: ClientPacket): void {
    this.isSessionDue ||= packet.type !== 'publish'
    this.checkName()
    if (this.#phase === 'closed') return
    if (this.#phase === 'connected') return this.#run(packet, this.session!)
    const overLimit = this.memory.hold(packet)
    if (overLimit !== undefined) this.close(overLimit)
    else if (this.#phase !== 'opened')
      (this.#pipelined ??= { packets: [], isLast: false }).packets.push(packet)
    else if (packet.type === 'connect') this.#logIn(packet)
    else if (packet.type === 'violation') this.close(packet)
    else {
      this.#report({ reason: reasons.protocolError, info: 'the first packet is not CONNECT' })
      this.close()
    }
  }

  /** Handles the broker's answers and notices. */
  handle(event: ClientEvent): void {
    if (this.isOver) return
    if (event.type === 'logged-in') {
      // If `member` is unset, the credentials were accepted but the client is about to be redirected to another server.
      if (this.client.member !== undefined) this.#loggedIn()
    } else if (event.type === 'unsubscribed')
      // Keep the denied filters: the ACLs are checked for each message, and may allow them again later.
      this.needs.topicReaders.add(this.client.id, event.filters)
    else if (event.type === 'jobs-missed' || (event.type === 'gap' && this.session?.misses(event) === true))
      this.#endForLoss()
    else if (event.type === 'redirected') this.#sendUnavailable('use another server')
    else if (event.type === 'refused') {
      const { code, info } = event
      // Drop the will, because its user may no longer publish.
      if (code === 'banned' || code === 'account-deleted' || code === 'name-taken') this.#keepsWill = false
      const isBadLogin = code === 'malformed' && this.session === undefined
      this.#sendRejection({ reason: isBadLogin ? reasons.badCredentials : reasonFor(code), info }, code)
    }
  }

  /**
   * Sends the packets that are due.
   * @param isIsolated this server is cut off from the cluster, so a persistent session gets no acknowledgements
   */
  advance(isIsolated: boolean): NextAdvance {
    if (this.isSessionDue) {
      if (this.#phase === 'queued') this.#begin(this.connecting!)
      if (this.#phase === 'connecting' && this.#continueConnecting(this.connecting!) === 'postponed')
        return 'postponed'
      if (this.#phase === 'connected') this.#runDeferred()
    }
    switch (this.#phase) {
      case 'opened':
      case 'logging-in':
      case 'closed':
        return 'on-input'
      case 'queued':
      case 'catching-up':
      case 'connecting':
        return 'next-turn'
      case 'connected':
        return this.#sendDue(this.session!, isIsolated)
    }
  }

  #sendDue(session: Session, isIsolated: boolean): NextAdvance {
    const { sessionOperations, readFlow, streams, outbox, pace } = this.needs
    const { client } = this
    const { committed } = sessionOperations
    let packets: ServerPacket[] | undefined
    const isPostponed = !pace.mayWork
    if (isPostponed) session.sending.endTurn()
    else if (this.isSessionDue) {
      const isWaiting = session.advance() || !this.#requests!.isEmpty
      packets = takeCommitted(session.outgoing, committed, undefined)
      // Sent packets stay in memory until the end of this event-loop turn, so a large batch counts against the user's
      // quota until the next turn.
      const leaving = packets !== undefined && packets.length > minWindow ? packets.length : 0
      session.queueing.account(leaving)
      this.isSessionDue = isWaiting || session.outgoing.length + leaving > 0
    }
    const isWaiting = this.isSessionDue
    const { replies } = this.#receiving!
    if (!isPostponed && (!isIsolated || !session.isPersistent))
      packets = takeCommitted(replies, committed, packets)
    if (packets !== undefined) {
      outbox.push({ type: 'mqtt-send', client: client.id, packets })
      pace.spend(costsUs.writing(packets.length, packets.reduce(addPayloadBytes, 0)))
    }
    // Stop reading from the client while too many replies wait for their log entries to commit, or for the client to
    // read them.
    const isPiledUp = replies.length + (isWaiting ? session.outgoing.length : 0) > 2 * receiveMaximum
    if (isPiledUp || (isWaiting && this.#requests!.isFull)) readFlow.pause(client, 'subscribing')
    else readFlow.resume(client, 'subscribing')
    const unread = this.#unread + (packets?.length ?? 0)
    if (unread > 0) this.#unread = streams.isBlocked(client.id) ? unread : 0
    if (this.#unread > 4 * receiveMaximum) readFlow.pause(client, 'not-reading')
    const awaited = replies.first?.[1]
    if (isPostponed) return 'postponed'
    if (isWaiting) return 'next-turn'
    if (awaited === undefined) return 'on-input'
    // An entry that is still being collected has no number yet.
    return isIsolated || awaited.n === Infinity ? 'next-turn' : 'on-commit'
  }

  /**
   * Closes the connection if the log says that another one holds its session, or that it has ended.
   * @returns whether it must be called again after the next turn
   */
  checkHolder(isAfterSnapshot: boolean): boolean {
    if (this.isOver || this.connecting?.isLogged !== true) return false
    const verdict = this.ownership!.check(this.session, isAfterSnapshot)
    if (verdict === willPublishedElsewhere) this.#keepsWill = false
    if (typeof verdict === 'object') this.close(verdict)
    return verdict === 'open'
  }

  /** Call instead of `checkHolder` if the connection must stay open: a strict root may discard its messages. */
  dropUncertainReplies(): void {
    if (this.needs.options.strict !== undefined) this.#receiving?.replies.retain(() => false)
  }

  close(why?: Rejection, cause: Cause = why === undefined ? {} : causeOfRejection(why)): void {
    if (why !== undefined) this.#sendRejection(why)
    this.#hasSentRejection = true
    this.needs.sessions.close(this.client, cause)
  }

  /**
   * Handles the socket closing. A client need not wait for CONNACK (MQTT section 3.1.4), so one that only publishes may
   * disconnect before it.
   * @returns true if the client's packets are still to be handled, after which the connection closes itself
   */
  socketClosed(): boolean {
    this.#requests?.run(true)
    const pipelined = this.#pipelined
    if (pipelined === undefined) return false
    pipelined.isLast = pipelined.packets.some(isRequest) && this.memory.linger()
    return pipelined.isLast
  }

  /** The connection has been closed by either side. Its stream still exists. */
  left(departure: Departure): void {
    const { sessionOperations } = this.needs
    if (departure.isEnding === true) this.#sendUnavailable('the server is shutting down')
    this.#phase = 'closed'
    this.memory.release()
    const { connecting } = this
    if (connecting === undefined || connecting.stamp === 0) return
    const { key, stamp, will } = connecting
    const expiryMs = this.#expiryMs ?? connecting.expiryMs
    // A client that never got CONNACK has no will yet.
    const keepsWill = this.#keepsWill && this.session !== undefined
    this.session?.end()
    const reason = reasonOf(departure)
    // The root publishes a delayed will, and that of a client which is sent away and does not return.
    if (keepsWill && will !== undefined && Math.min(will.delayMs, expiryMs) === 0 && !isSentAway(reason))
      this.needs.publishing.publishWill(will)
    sessionOperations.add({
      does: 'end',
      key,
      stamp,
      expiryMs,
      keepsWill,
      reason,
      ...(this.#isUnanswered && { isUnanswered: true }),
    })
  }

  /** Any call of the broker may have closed the connection, which is final. */
  #enter(phase: Phase): void {
    if (this.#phase !== 'closed') this.#phase = phase
  }

  /** Counts new topic aliases, and runs the deferred requests that are ready. */
  #runDeferred(): void {
    const overLimit = this.memory.countAliases()
    if (overLimit !== undefined) this.close(overLimit)
    this.#requests!.run()
  }

  #sendUnavailable(info: string): void {
    this.#sendRejection({ reason: this.session ? reasons.shuttingDown : reasons.unavailable, info })
  }

  #sendRejection({ reason, info, isLasting = false }: Rejection, code?: RefusalCode): void {
    if (this.#hasSentRejection) return
    this.#hasSentRejection = true
    this.#report({ reason, info }, code)
    if (this.session !== undefined) this.#send({ type: 'disconnect', reason, info })
    else if (isLasting || !mayRetryConnect(reason, code)) this.#send({ type: 'connack', reason, info })
  }

  #report({ reason, info }: Rejection, code?: RefusalCode): void {
    const refusal = classify(reason, this.session !== undefined, code)
    if (refusal === undefined) return
    const { id: client, member } = this.client
    const identity = {
      username: member?.username ?? this.#connect?.username,
      clientId: this.#connect?.clientId,
    }
    this.needs.outbox.push({ type: 'client-refused', client, ...refusal, info, ...identity })
  }

  #send(packet: ServerPacket): void {
    this.needs.outbox.push({ type: 'mqtt-send', client: this.client.id, packets: [packet] })
  }

  #logIn(packet: Connect): void {
    const { clients, readFlow, options } = this.needs
    const { version, clientId, cleanStart, username = '', password } = packet
    // In MQTT 5, a bridge can be recognised only by its will's topic.
    const isBridge = packet.isBridge ?? isBridgeState(packet.will?.topic ?? '')
    this.#enter('logging-in')
    this.#connect = { ...packet, password: undefined, isBridge }
    this.client.heldBytes = heapCosts.mqttConnection + textBytes(username)
    if (packet.hasAuthenticationMethod === true)
      return this.close({
        reason: reasons.badAuthenticationMethod,
        info: 'enhanced authentication is not supported',
      })
    if (version < 5 && clientId === '' && !cleanStart)
      return this.close({ reason: reasons.badClientId, info: 'a persistent session needs a client id' })
    const isToken = options.outsideAccounts === true && /^eyJ[\w-]+\.[\w-]+\.[\w-]+$/.test(password ?? '')
    const credentials = isToken
      ? { token: password! }
      : username === '' || username === anonymous
        ? { username: anonymous }
        : { username, ...(password !== undefined && { secret: password }) }
    readFlow.pause(this.client, 'subscribing')
    const features = {
      isNegotiated: false,
      acceptsGaps: true,
      fallsBackToAnonymous: options.limits.admitsUnknownUsers,
    }
    clients.receive(
      this.client.id,
      loginCommand({ credentials, features, resume: undefined, clientId: this.#clientId }),
      valid<Command>,
    )
  }

  /** The client id from CONNECT, or a generated one if that was empty. */
  get #clientId(): string {
    return this.#connect!.clientId || `jwp-${this.client.freshToken.slice(0, 19)}`
  }

  #loggedIn(): void {
    const { client } = this
    this.connecting = new Connecting(this.needs, client, this.#connect!, this.#clientId)
    const { username = '' } = this.#connect!
    if (client.member!.username === anonymous && username !== '' && username !== anonymous)
      this.#unknownName = username
    this.ownership = new SessionOwnership(this.needs, client, this.connecting)
    this.#begin(this.connecting)
  }

  #begin(connecting: Connecting): void {
    const isQueued = this.isSessionBusy(connecting.key) || connecting.awaitsMerge
    this.#enter(isQueued ? 'queued' : 'connecting')
    // Poll, because no event signals that the other connection's input has run out.
    connecting.deadlineMs = isQueued ? this.needs.time.nowMs : undefined
    const rejection = isQueued ? undefined : connecting.begin()
    if (rejection === undefined) return
    // A refusal is final for the client, and the rule that allows its will may not have reached this server yet.
    const mayRecheck = rejection.reason === reasons.notAuthorized && !connecting.hasRecheckedWill
    if (!mayRecheck || !this.#catchUp()) return this.close(rejection)
    this.#enter('catching-up')
    connecting.hasRecheckedWill = true
  }

  /** Holds the CONNECT until this server has applied what the cluster has acknowledged. @returns whether it must wait */
  #catchUp(): boolean {
    const passed = (): void => this.#enter('queued')
    return this.needs.barrier.catchUp({ isAlive: () => !this.isOver, passed })
  }

  #continueConnecting(connecting: Connecting): 'postponed' | undefined {
    if (connecting.isSuperseded) this.close(takenOver)
    else if (connecting.advance()) {
      this.#stored ??= this.#beginLoading(connecting)
      if (this.#stored === undefined) return undefined
      if (!this.#stored.load()) return 'postponed'
      this.#accept(connecting, this.#stored)
    }
    return undefined
  }

  /** @returns undefined if the connection was closed instead */
  #beginLoading(connecting: Connecting): StoredFilters | undefined {
    // Check the quota again: the user's other sessions may have loaded their stored subscriptions since this login.
    const isTakeover = this.needs.connectionUsage.hasTakenOver(this.client.id)
    const info =
      connecting.isPresent && !isTakeover
        ? this.needs.quotas.connectionMemory.whyNot(this.client.member!.username, 1)
        : undefined
    if (info === undefined) return new StoredFilters(this.needs, this.client.id, connecting.key)
    this.close({ reason: reasons.unavailable, info })
    return undefined
  }

  #accept(connecting: Connecting, stored: StoredFilters): void {
    this.#stored = undefined
    const packet = this.#connect!
    const { expiryMs, clientId, isPresent, willDenial, willRejection } = connecting
    const { maxKeepAliveMs } = this.needs.options.limits
    const asked = packet.keepAliveSeconds
    // MQTT 3.1.1 has no Server Keep Alive, so the limit applies only to version 5.
    const most = packet.version === 5 ? Math.ceil(maxKeepAliveMs / 1_000) : 0
    this.#keepAliveSeconds = most > 0 && (asked === 0 || asked > most) ? most : asked
    this.#send({
      type: 'connack',
      reason: reasons.success,
      ...(willRejection && { info: `the will is dropped: ${willRejection.info}` }),
      sessionPresent: isPresent,
      receiveMaximum,
      keepAliveSeconds: this.#keepAliveSeconds === asked ? undefined : this.#keepAliveSeconds,
      assignedClientId: packet.clientId === '' ? clientId : undefined,
      sessionExpirySeconds:
        expiryMs < 1_000 * packet.sessionExpirySeconds ? Math.floor(expiryMs / 1_000) : undefined,
    })
    this.#isUnanswered = this.needs.time.nowMs - this.client.openedMs >= lateConnackMs
    this.client.heardMs = this.needs.time.nowMs
    this.client.holds = connecting
    this.needs.connectionLog.accepted(this.client)
    this.ownership!.accepted()
    connecting.accepted()
    this.#receiving = new Receiving(this.needs, connecting, this.client, packet.version)
    this.session = new Session(this.needs, this.client, connecting, packet, stored)
    this.#enter('connected')
    this.#requests = new Requests(this.needs, this, this.session, this.#receiving)
    this.statistics.accepted(this.client.id, this.session)
    if (willRejection !== undefined) this.drops.add(connecting, 'the will', packet.will!.topic, willRejection)
    if (willDenial !== undefined) this.drops.addDeniedWill(connecting, packet.will!.topic, willDenial)
    this.memory.release()
    const pipelined = this.#pipelined
    if (pipelined === undefined) return
    this.#pipelined = undefined
    for (const each of pipelined.packets) this.receive(each)
    if (!pipelined.isLast || this.isOver) return
    this.#requests.run(true)
    if (!this.isOver) this.close()
  }

  #run(packet: ClientPacket, session: Session): void {
    if (packet.type !== 'disconnect') this.#isUnanswered = false
    switch (packet.type) {
      case 'puback':
      case 'pubrec':
      case 'pubcomp':
        // Ignore a stray PUBREC while the output is backed up. Acknowledgements are read even during a pause, so
        // PUBRELs could pile up.
        if (
          packet.type === 'pubrec' &&
          session.outgoing.length > 2 * receiveMaximum &&
          !session.sending.awaitsPubrec(packet.id)
        )
          return
        session.hasAdvanced = true
        return session.sending.acknowledged(packet)
      case 'publish':
      case 'pubrel':
      case 'subscribe':
      case 'unsubscribe':
        this.#requests!.add(packet)
        this.isSessionDue ||= !this.#requests!.isEmpty
        if (this.#requests!.isFull) this.needs.readFlow.pause(this.client, 'subscribing')
        return
      case 'pingreq':
        this.#unread++
        return this.#send({ type: 'pingresp' })
      case 'disconnect':
      case 'connect':
      case 'violation':
        this.#requests!.run(true)
        if (this.isOver) return
        if (packet.type === 'disconnect') return this.#disconnect(packet)
        return this.close(
          packet.type === 'violation' ? packet : { reason: reasons.protocolError, info: 'a second CONNECT' },
        )
    }
  }

  changed(packet: Change): void {
    this.isSessionDue = true
    this.statistics.changed(this.client.id, this.session!, packet)
    this.needs.backpressure.applyToChanges(this.client)
  }

  publish(packet: Publish): void {
    const most = this.#connect!.version === 5 ? receiveMaximum : Infinity
    const noReceipt = packet.qos === 2 ? this.#receiving!.whyNoReceipt(packet.id, most) : undefined
    if (noReceipt !== undefined) return this.close(noReceipt)
    // Tag the message with its session for No Local. A bridge always needs the tag, since it may publish before it
    // subscribes.
    const isNamed =
      this.session!.subscriptions.noLocal > 0 ||
      this.#requests!.expectsNoLocal ||
      this.#connect!.isBridge === true
    const rejection = this.#receiving!.publish(packet, isNamed)
    if (rejection?.endsConnection === true) this.close(rejection)
    else if (rejection !== undefined) this.drops.add(this.connecting!, 'a message', packet.topic, rejection)
  }

  #disconnect({ reason, sessionExpirySeconds }: Extract<ClientPacket, { type: 'disconnect' }>): void {
    if (sessionExpirySeconds !== undefined) {
      if (sessionExpirySeconds > 0 && !this.connecting!.isPersistent)
        return this.close({ reason: reasons.protocolError, info: 'the session expiry was 0 in CONNECT' })
      this.#expiryMs = Math.min(1_000 * sessionExpirySeconds, this.needs.options.limits.backlogMs)
    }
    this.#keepsWill = reason !== reasons.success
    if (reason === reasons.success) this.session!.shares.returnJobs()
    const info = `the client sent DISCONNECT with the reason code 0x${reason.toString(16)}`
    this.close(
      undefined,
      reason < reasons.unspecified ? { reason: 'normal' } : { reason: 'client-error', info },
    )
  }

  /** Ends the session, so that Session Present = 0 reveals the loss. */
  #endForLoss(): void {
    this.needs.overflows.add(this.client.member!.username, this.connecting!.clientId)
    this.#expiryMs = 0
    const info = 'messages for this session are past their retention'
    this.close({ reason: reasons.quotaExceeded, info, cause: 'messages-missed' })
  }
}

const addPayloadBytes = (sum: number, packet: ServerPacket): number =>
  packet.type === 'publish' ? sum + packet.payload.length + (packet.properties?.length ?? 0) : sum

function takeCommitted(
  queue: Fifo<readonly [ServerPacket | undefined, PendingEntry]>,
  committed: number,
  earlier: ServerPacket[] | undefined,
): ServerPacket[] | undefined {
  let packets = earlier
  while (queue.length > 0 && queue.first![1].n <= committed) {
    const [packet] = queue.shift()!
    if (packet !== undefined) packets = appended(packets, packet)
  }
  return packets
}
