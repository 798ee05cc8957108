/** The adapter for MQTT 3.1.1 and 5: routes packets and deliveries to connections, and runs their timers. */
import { isLoopbackHost, type ClientId, type LogIndex, type ServerCommand } from '@jwp/protocol'
import type { Adapter } from '../../broker/adapter.js'
import type { MessageBatch, StreamEvent } from '../../broker/delivery/stream-event.js'
import { Usage } from '../../broker/quotas/usage.js'
import type { ClientState } from '../../broker/sessions/client-state.js'
import type { Departure } from '../../broker/sessions/session-listener.js'
import type { ServerInputOf } from '../../inputs.js'
import { ConnectionMemory } from './connection-memory.js'
import { Connection } from './connection.js'
import { LoginQueue } from './login-queue.js'
import type { MqttNeeds } from './needs.js'
import { OverflowLog } from './overflow-log.js'
import { reasons } from './packets.js'

/** Timers have this resolution. It is also the longest delay before acknowledged QoS 1 messages are logged. */
const sweepEveryMs = 250
/** How often the marks of sessions without traffic of their own follow the log. */
const idleMarksEveryMs = 30_000
/** Connections closed per sweep while draining, since they all reconnect at once. */
const drainedPerSweep = 500

export class Mqtt implements Adapter {
  readonly #needs: MqttNeeds
  readonly #connections = new Map<ClientId, Connection>()
  readonly #byKey = new Map<string, Set<Connection>>()
  /** Those with something to send or to wait for. */
  readonly #active = new Set<Connection>()
  readonly #changedKeys = new Set<string>()
  readonly #logins = new LoginQueue()
  readonly #beforeConnack = new Usage()
  #isAfterSnapshot = false
  #sweptMs = 0
  #sweepMs = Infinity
  #idleMarksMs = 0
  /** A stream was started or released after this turn's delivery. */
  hasMore = false
  /** Messages dropped because of an ACL, a quota or their topic. */
  refused = 0

  constructor(needs: Omit<MqttNeeds, 'overflows'>) {
    this.#needs = { ...needs, overflows: new OverflowLog(needs) }
    needs.persistent.onChanged = (key) => {
      if (key === undefined) this.#isAfterSnapshot = true
      else if (this.#byKey.has(key)) this.#changedKeys.add(key)
    }
  }

  get count(): number {
    return this.#connections.size
  }

  opened(input: ServerInputOf<'client-opened'>): void {
    const { clients, sessions, time } = this.#needs
    const { client: id, freshToken, remoteHost, addressGroup, isTrusted = false, reachedAt } = input
    // The session joins its stream itself, from its own position.
    const capabilities = { receivesMessages: false, followsRedirects: false, readsNumericPorts: true }
    const isLocal = remoteHost === undefined || isLoopbackHost(remoteHost)
    clients.opened({
      id,
      freshToken,
      capabilities,
      addressGroup,
      isTrusted,
      certificate: input.certificate,
      reachedAt: isLocal ? undefined : reachedAt,
    })
    const client = sessions.get(id)!
    const memory = new ConnectionMemory(this.#needs, client, this.#beforeConnack)
    this.#connections.set(id, new Connection(this.#needs, client, memory, this.#logins, () => this.refused++))
    this.#sweepBy(time.nowMs + 1_000)
  }

  packets({ client, packets, aliasBytes = 0 }: ServerInputOf<'mqtt-packets'>): void {
    const { time, news } = this.#needs
    const connection = this.#connections.get(client)
    if (connection === undefined) return
    connection.client.heardMs = time.nowMs
    if (connection.session === undefined) news.note()
    this.#active.add(connection)
    connection.memory.aliasBytes = aliasBytes
    for (const packet of packets) connection.receive(packet)
    if (connection.session?.hasAdvanced === true && connection.connecting!.isPersistent)
      this.#sweepBy(time.nowMs + sweepEveryMs)
  }

  wake(client: ClientId): void {
    const connection = this.#connections.get(client)
    if (connection !== undefined) this.#active.add(connection)
  }

  owns(client: ClientId): boolean {
    return this.#connections.has(client)
  }

  command(client: ClientId, command: ServerCommand): void {
    const connection = this.#connections.get(client)!
    connection.command(command)
    const key = connection.connecting?.key
    if (key === undefined || connection.isOver) return
    this.#byKey.set(key, (this.#byKey.get(key) ?? new Set<Connection>()).add(connection))
    this.#active.add(connection)
  }

  deliver(clients: readonly ClientId[], events: readonly StreamEvent[]): void {
    const { outbox, calendar } = this.#needs
    const batches = events.filter((event): event is MessageBatch => event.run !== undefined)
    if (batches.length === 0) return
    const sharing: ClientId[] = []
    for (const client of clients) {
      const connection = this.#connections.get(client)!
      const session = connection.session!
      if (connection.takesAnySize && session.takesShared(batches[0]!.first)) sharing.push(client)
      else {
        session.deliver(batches)
        this.#active.add(connection)
      }
    }
    if (sharing.length > 0)
      outbox.push({ type: 'mqtt-deliver', clients: sharing, batches, unixMs: calendar.hybridMs })
  }

  clientLeft({ id }: ClientState, { isEnding = false }: Departure): void {
    const connection = this.#connections.get(id)
    if (connection === undefined) return
    connection.left(isEnding)
    this.#connections.delete(id)
    this.#active.delete(connection)
    const key = connection.connecting?.key ?? ''
    if (this.#byKey.get(key)?.delete(connection) === true && this.#byKey.get(key)!.size === 0)
      this.#byKey.delete(key)
  }

  truncateTo(end: LogIndex): void {
    for (const connection of this.#connections.values()) {
      connection.session?.truncateTo(end)
      this.#active.add(connection)
    }
  }

  /** After each turn's delivery. */
  flush(): void {
    this.hasMore = false
    if (this.#connections.size === 0) return
    if (this.#isAfterSnapshot)
      for (const connection of [...this.#connections.values()]) connection.checkHolder(true)
    this.#isAfterSnapshot = false
    for (const key of this.#changedKeys)
      for (const connection of [...(this.#byKey.get(key) ?? [])]) connection.checkHolder(false)
    this.#changedKeys.clear()
    for (const connection of this.#active) {
      const wasConnecting = connection.session === undefined
      const isWaiting = connection.advance()
      const session = connection.isOver ? undefined : connection.session
      const canContinue = session !== undefined && (session.queueing.regulate() || wasConnecting)
      if (!isWaiting) this.#active.delete(connection)
      this.hasMore ||= canContinue
      if (wasConnecting) this.#sweepBy(connection.connecting?.deadlineMs ?? connection.timeoutMs)
    }
    this.#logins.advance()
  }

  tick(): void {
    const { time, role, children, readFlow } = this.#needs
    const { nowMs } = time
    if (nowMs < (this.nextDeadlineMs() ?? Infinity)) return
    // After a stall, their input may be unread in the sockets.
    const wasLate = nowMs - this.nextDeadlineMs()! > 2 * sweepEveryMs
    const areIdleMarksDue = nowMs >= this.#idleMarksMs
    if (areIdleMarksDue) this.#idleMarksMs = nowMs + idleMarksEveryMs
    this.#sweptMs = nowMs
    this.#sweepMs = this.#idleMarksMs
    // The last server keeps its clients: they could only come back, and each return would publish a will.
    const isLast = role.isRoot && children.count === 0
    let toDrain = role.isDraining && !isLast ? drainedPerSweep : 0
    for (const connection of [...this.#connections.values()]) {
      const { client, session, connecting } = connection
      if (session !== undefined && readFlow.isPausedByServer(client)) client.heardMs = nowMs
      if (!wasLate && nowMs >= connection.timeoutMs) connection.timeOut()
      else if (session !== undefined && toDrain-- > 0)
        connection.close({ reason: reasons.shuttingDown, info: 'the server is draining' })
      else if (session !== undefined && (session.hasAdvanced || (areIdleMarksDue && session.isMarkStale)))
        session.logProgress()
      if (!connection.isOver)
        this.#sweepBy(Math.min(connection.timeoutMs, connecting?.deadlineMs ?? Infinity))
    }
  }

  nextDeadlineMs(): number | undefined {
    if (this.#connections.size === 0) return undefined
    const earliestMs = this.#sweptMs + sweepEveryMs
    return this.#needs.role.isDraining ? earliestMs : Math.max(earliestMs, this.#sweepMs)
  }

  #sweepBy(atMs: number): void {
    this.#sweepMs = Math.min(this.#sweepMs, Math.max(atMs, this.#needs.time.nowMs))
  }
}
