/** The state machine of one MQTT connection: CONNECT, the packets of a session, and its end. */
import { anonymous, type LogIndex, type RefusalCode, type ServerCommand } from '@jwp/protocol'
import type { Ticket } from '../../broker/persistent/journal.js'
import { textBytes } from '../../broker/quotas/heap-costs.js'
import type { ClientState } from '../../broker/sessions/client-state.js'
import { loginCommand } from '../http/http-commands.js'
import { valid } from '../../broker/invalid-command.js'
import type { Command } from '../../broker/commands.js'
import { Connecting } from './connecting.js'
import type { ConnectionMemory } from './connection-memory.js'
import type { Fifo } from './fifo.js'
import type { LoginQueue, QueuedLogin } from './login-queue.js'
import { reasonFor, type MqttNeeds } from './needs.js'
import { reasons, type ClientPacket, type Connect, type ServerPacket } from './packets.js'
import { Receiving, type Rejection } from './receiving.js'
import { classify } from './refusals.js'
import { hasOverflowed, Session } from './session.js'

/**
 * Only unreleased QoS 2 messages beyond this close the connection. At QoS 1 the backlog is the server's, and common
 * clients ignore the limit, so reading pauses instead.
 */
const receiveMaximum = 1_024
const connectWithinMs = 10_000
/** Logins queue under load. */
const acceptWithinMs = 60_000
const maxDeferred = 64

type SubscriptionChange = Extract<ClientPacket, { type: 'subscribe' | 'unsubscribe' }>

export class Connection {
  #connect: Connect | undefined
  connecting: Connecting | undefined
  session: Session | undefined
  #receiving: Receiving | undefined
  /** Packets that followed CONNECT before it was answered. */
  #early: ClientPacket[] = []
  /** These wait for the client's earlier messages, so that it finds what it has just retained or cleared. */
  #deferred: SubscriptionChange[] = []
  #login: QueuedLogin | undefined
  #keepAliveSeconds = 0
  #expiryMs: number | undefined
  #keepsWill = true
  #isTold = false
  #isOver = false
  #hasWarned = false
  /** Packets written since the socket became full. */
  #unread = 0

  /** @param onRefused a message was dropped */
  constructor(
    private readonly needs: MqttNeeds,
    readonly client: ClientState,
    readonly memory: ConnectionMemory,
    private readonly logins: LoginQueue,
    private readonly onRefused: () => void,
  ) {}

  get isOver(): boolean {
    return this.#isOver
  }

  /** False: packets that all subscribers share may exceed its limit. */
  get takesAnySize(): boolean {
    return this.#connect?.maximumPacketSize === undefined
  }

  /** When it is closed unless the client sends something. */
  get timeoutMs(): number {
    const { openedMs, heardMs } = this.client
    if (this.session === undefined)
      return openedMs + (this.#connect === undefined ? connectWithinMs : acceptWithinMs)
    return this.#keepAliveSeconds === 0 ? Infinity : heardMs + 1_500 * this.#keepAliveSeconds
  }

  timeOut(): void {
    if (this.session !== undefined)
      this.close({ reason: reasons.keepAliveTimeout, info: 'keep-alive timeout' })
    else this.close(this.#connect && { reason: reasons.unavailable, info: 'the cluster did not answer' })
  }

  receive(packet: ClientPacket): void {
    if (this.#isOver) return
    if (this.session !== undefined) return this.#run(packet, this.session)
    const noRoom = this.memory.hold(packet)
    if (noRoom !== undefined) this.close(noRoom)
    else if (this.#connect !== undefined) this.#early.push(packet)
    else if (packet.type === 'connect') this.#logIn(packet)
    else if (packet.type === 'violation') this.close(packet)
    else {
      this.#report({ reason: reasons.protocolError, info: 'the first packet is not CONNECT' })
      this.close()
    }
  }

  /** The broker's answers and notices. */
  command(command: ServerCommand): void {
    if (this.#isOver) return
    if (command.command === 'LOGIN_SUCCESS') {
      this.#leaveQueue()
      // Without a member, a redirect follows.
      if (this.client.member !== undefined) this.#loggedIn()
    } else if (command.command === 'UNSUBSCRIBED')
      // The ACLs filter each message, and may allow it again later.
      this.needs.topicReaders.add(this.client.id, command.filters)
    else if (command.command === 'GAP') this.#gap(command.from - 1, command.to)
    else if (command.command === 'REDIRECT')
      this.#tell({
        reason: this.session ? reasons.shuttingDown : reasons.unavailable,
        info: 'use another server',
      })
    else if ('code' in command && 'info' in command) {
      const isBadLogin = command.code === 'malformed' && this.session === undefined
      this.#tell(
        {
          reason: isBadLogin ? reasons.badCredentials : reasonFor(command.code),
          info: command.info,
        },
        command.code,
      )
    }
  }

  /** Sends what is due. @returns whether it must be called again after the next turn */
  advance(): boolean {
    const { sessionJournal, readFlow, streams, outbox } = this.needs
    if (!this.#isOver && this.session === undefined && this.connecting?.advance() === true)
      this.#accept(this.connecting)
    const { session, client } = this
    const noRoom = this.#isOver || session === undefined ? undefined : this.memory.countAliases()
    if (noRoom !== undefined) this.close(noRoom)
    if (this.#isOver || session === undefined) return !this.#isOver && this.connecting !== undefined
    if (this.#receiving!.published.n <= sessionJournal.committed) this.#runDeferred(session)
    const isWaiting = session.advance() || this.#deferred.length > 0
    const { replies } = this.#receiving!
    const packets: ServerPacket[] = []
    const { committed } = sessionJournal
    const take = (queue: Fifo<readonly [ServerPacket, Ticket]>): void => {
      while (queue.length > 0 && queue.first![1].n <= committed) packets.push(queue.shift()![0])
    }
    take(session.outgoing)
    take(replies)
    if (packets.length > 0) outbox.push({ type: 'mqtt-send', client: client.id, packets })
    // Answers must not pile up, in the log's queue or for a client that does not read them.
    if (replies.length + session.outgoing.length > 2 * receiveMaximum) readFlow.pause(client, 'subscribing')
    else readFlow.resume(client, 'subscribing')
    this.#unread = streams.isBlocked(client.id) ? this.#unread + packets.length : 0
    if (this.#unread > 4 * receiveMaximum) readFlow.pause(client, 'not-reading')
    return isWaiting || replies.length + session.outgoing.length > 0
  }

  /** Closes the connection if the log says that another one holds its session, or that it has ended. */
  checkHolder(isAfterSnapshot: boolean): void {
    const { connecting } = this
    if (this.#isOver || connecting?.isLogged !== true) return
    const row = this.needs.persistent.sessions.get(connecting.key)
    // A lower stamp is from before a truncation; this connection's entry will be applied again.
    if (!isAfterSnapshot && row !== undefined && row.stamp < connecting.stamp) return
    if (row?.stamp === connecting.stamp && row.endedAt === undefined) return
    const isTakenOver = row !== undefined && row.stamp > connecting.stamp
    this.close(
      isTakenOver
        ? { reason: reasons.takenOver, info: 'another connection has this client id' }
        : {
            reason: reasons.unspecified,
            info: 'an operator has deleted the session, or the cluster has ended it while this server was cut off',
          },
    )
  }

  close(why?: Rejection): void {
    if (why !== undefined) this.#tell(why)
    this.#isTold = true
    this.needs.sessions.close(this.client)
  }

  /** The connection is over, whoever has ended it. Its stream still exists. */
  left(isClosedByServer: boolean): void {
    const { sessionJournal } = this.needs
    if (isClosedByServer)
      this.#tell({
        reason: this.session ? reasons.shuttingDown : reasons.unavailable,
        info: 'the server is shutting down',
      })
    this.#isOver = true
    this.memory.release()
    this.#leaveQueue()
    const { connecting } = this
    if (connecting === undefined || connecting.stamp === 0) return
    const { key, stamp, will } = connecting
    const expiryMs = this.#expiryMs ?? connecting.expiryMs
    // A client that never got CONNACK has no will yet.
    const keepsWill = this.#keepsWill && this.session !== undefined
    this.session?.end()
    if (keepsWill && will !== undefined && Math.min(will.delayMs, expiryMs) === 0)
      sessionJournal.publishWill(will)
    sessionJournal.add({ does: 'end', key, stamp, expiryMs, keepsWill })
  }

  #tell({ reason, info }: Rejection, code?: RefusalCode): void {
    if (this.#isTold) return
    this.#isTold = true
    this.#report({ reason, info }, code)
    this.#send({ type: this.session === undefined ? 'connack' : 'disconnect', reason, info })
  }

  #report({ reason, info }: Rejection, code?: RefusalCode): void {
    const refusal = classify(reason, this.session !== undefined, code)
    if (refusal === undefined) return
    const { id: client, member } = this.client
    const who = { username: member?.username ?? this.#connect?.username, clientId: this.#connect?.clientId }
    this.needs.outbox.push({ type: 'client-refused', client, ...refusal, info, ...who })
  }

  #send(packet: ServerPacket): void {
    this.needs.outbox.push({ type: 'mqtt-send', client: this.client.id, packets: [packet] })
  }

  #logIn(packet: Connect): void {
    const { clients, readFlow, options } = this.needs
    const { version, clientId, cleanStart, username = '', password } = packet
    this.#connect = { ...packet, password: undefined }
    this.client.heldBytes = textBytes(username)
    if (packet.hasAuthenticationMethod === true)
      return this.close({
        reason: reasons.badAuthenticationMethod,
        info: 'enhanced authentication is not supported',
      })
    if (version === 4 && clientId === '' && !cleanStart)
      return this.close({ reason: reasons.badClientId, info: 'a persistent session needs a client id' })
    const isToken = options.outsideAccounts === true && /^eyJ[\w-]+\.[\w-]+\.[\w-]+$/.test(password ?? '')
    const credentials = isToken
      ? { token: password! }
      : username === '' || username === anonymous
        ? { username: anonymous }
        : { username, ...(password !== undefined && { secret: password }) }
    readFlow.pause(this.client, 'subscribing')
    const features = { isNegotiated: false, acceptsGaps: true }
    const start = (): void =>
      clients.receive(
        this.client.id,
        loginCommand({ credentials, features, resume: undefined, clientId: this.#clientId }),
        valid<Command>,
      )
    if ('username' in credentials && credentials.username === anonymous) return start()
    this.#login = { address: this.client.addressGroup ?? '', start }
    this.logins.add(this.#login)
  }

  /** The client's own, or an assigned one. */
  get #clientId(): string {
    return this.#connect!.clientId || `jwp-${this.client.freshToken.slice(0, 19)}`
  }

  #leaveQueue(): void {
    if (this.#login === undefined) return
    this.logins.remove(this.#login)
    this.#login = undefined
    // The next login starts at the end of this turn.
    this.needs.news.note()
  }

  #loggedIn(): void {
    const { client } = this
    this.connecting = new Connecting(this.needs, client.member!, this.#connect!, this.#clientId)
    const rejection = this.connecting.begin()
    if (rejection !== undefined) this.close(rejection)
  }

  #accept(connecting: Connecting): void {
    const packet = this.#connect!
    const { expiryMs, clientId, isPresent } = connecting
    // Other sessions may have brought their stored subscriptions since this one logged in.
    const isTakeover = this.needs.connectionUsage.hasTakenOver(this.client.id)
    const info =
      isPresent && !isTakeover
        ? this.needs.quotas.connectionMemory.whyNot(this.client.member!.username, 1)
        : undefined
    if (info !== undefined) return this.close({ reason: reasons.unavailable, info })
    const { maxKeepAliveMs } = this.needs.options.limits
    const asked = packet.keepAliveSeconds
    // Version 3.1.1 cannot be told.
    const most = packet.version === 5 ? Math.ceil(maxKeepAliveMs / 1_000) : 0
    this.#keepAliveSeconds = most > 0 && (asked === 0 || asked > most) ? most : asked
    this.#send({
      type: 'connack',
      reason: reasons.success,
      sessionPresent: isPresent,
      receiveMaximum,
      keepAliveSeconds: this.#keepAliveSeconds === asked ? undefined : this.#keepAliveSeconds,
      assignedClientId: packet.clientId === '' ? clientId : undefined,
      sessionExpirySeconds:
        expiryMs < 1_000 * packet.sessionExpirySeconds ? Math.floor(expiryMs / 1_000) : undefined,
    })
    this.client.heardMs = this.needs.time.nowMs
    this.client.holds = connecting
    this.#receiving = new Receiving(this.needs, connecting, this.client.id)
    this.session = new Session(this.needs, this.client, connecting, packet)
    this.memory.release()
    for (const early of this.#early.splice(0)) this.receive(early)
  }

  #run(packet: ClientPacket, session: Session): void {
    switch (packet.type) {
      case 'publish':
        this.#runDeferred(session)
        return this.#publish(packet, session)
      case 'pubrel':
        return this.#receiving!.release(packet.id)
      case 'puback':
      case 'pubrec':
      case 'pubcomp':
        session.hasAdvanced = true
        return session.sending.acknowledged(packet)
      case 'subscribe':
      case 'unsubscribe':
        this.#deferred.push(packet)
        if (
          this.#deferred.length > maxDeferred ||
          this.#receiving!.published.n <= this.needs.sessionJournal.committed
        )
          this.#runDeferred(session)
        return
      case 'pingreq':
        this.#unread++
        return this.#send({ type: 'pingresp' })
      case 'disconnect':
        this.#runDeferred(session)
        return this.#disconnect(packet)
      case 'connect':
        return this.close({ reason: reasons.protocolError, info: 'a second CONNECT' })
      case 'violation':
        return this.close(packet)
    }
  }

  #runDeferred(session: Session): void {
    if (this.#deferred.length === 0) return
    for (const packet of this.#deferred.splice(0))
      if (packet.type === 'subscribe') session.subscribe(packet)
      else session.unsubscribe(packet)
    this.needs.backpressure.applyToChanges(this.client)
  }

  #publish(packet: Extract<ClientPacket, { type: 'publish' }>, { subscriptions }: Session): void {
    const { outbox, backpressure } = this.needs
    if (
      packet.qos === 2 &&
      this.#connect!.version === 5 &&
      this.#receiving!.openWith(packet.id) > receiveMaximum
    )
      return this.close({
        reason: reasons.receiveMaximumExceeded,
        info: `more than ${receiveMaximum} messages are in flight`,
      })
    const info = packet.qos === 2 ? this.#receiving!.whyNoReceipt(this.client.member!, packet.id) : undefined
    // The client keeps the message, and sends it again.
    if (info !== undefined) return this.close({ reason: reasons.quotaExceeded, info })
    const rejection = this.#receiving!.publish(this.client.member!, packet, subscriptions.noLocal > 0)
    if (rejection === undefined) return backpressure.apply(this.client)
    this.onRefused()
    if (this.#hasWarned) return
    this.#hasWarned = true
    const who = JSON.stringify(this.connecting!.clientId.slice(0, 64))
    outbox.report({
      event: 'warning',
      info: `dropped a message of the MQTT client ${who}: ${rejection.info}`,
    })
  }

  #disconnect({ reason, sessionExpirySeconds }: Extract<ClientPacket, { type: 'disconnect' }>): void {
    if (sessionExpirySeconds !== undefined) {
      if (sessionExpirySeconds > 0 && !this.connecting!.isPersistent)
        return this.close({ reason: reasons.protocolError, info: 'the session expiry was 0 in CONNECT' })
      this.#expiryMs = Math.min(1_000 * sessionExpirySeconds, this.needs.options.limits.backlogMs)
    }
    this.#keepsWill = reason !== reasons.success
    this.close()
  }

  /** Ends the session, so that Session Present = 0 reveals the loss. Lost QoS 0 messages do not count. */
  #gap(after: LogIndex, upTo: LogIndex): void {
    if (!hasOverflowed(this.needs, this.session?.subscriptions.reliable() ?? [], after, upTo)) return
    this.needs.overflows.add(this.client.member!.username, this.connecting!.clientId)
    this.#expiryMs = 0
    this.close({ reason: reasons.quotaExceeded, info: 'messages for this session are past their retention' })
  }
}
