/** The adapter for MQTT 3.1.1 and 5: routes packets and deliveries to connections, and runs their timers. */
import type { ClientId, LogIndex } from '@jwp/protocol'
import type { Adapter, Reliable } from '../../broker/common/adapter.js'
import type { ClientEvent } from '../../broker/common/client-events.js'
import type { MessageBatch, StreamItem } from '../../broker/common/stream-event.js'
import { Usage } from '../../broker/services.js'
import type { ClientState } from '../../broker/common/client-state.js'
import type { Departure } from '../../broker/common/session-listener.js'
import { ConnectionMemory } from './connection-memory.js'
import { Connection } from './connection.js'
import { DropLog } from './drop-log.js'
import { LoginQueue } from './login-queue.js'
import type { MqttNeeds } from './needs.js'
import { reasons, type ClientPacket } from './packets.js'
import { overflowWarning, SessionWarnings, stallWarning } from './session-warnings.js'
import { StaleInput } from './stale-input.js'
import { Statistics } from './statistics.js'
import type { ClientInputOf } from '../inputs.js'

/** Timers have this resolution. It is also the longest delay before acknowledged QoS 1 messages are logged. */
const sweepEveryMs = 250
/** How often the marks of sessions without traffic of their own follow the log, and stalls are looked for. */
const idleMarksEveryMs = 30_000

export class Mqtt implements Adapter {
  readonly #needs: MqttNeeds
  readonly #connections = new Map<ClientId, Connection>()
  readonly #byKey = new Map<string, Set<Connection>>()
  /** Those with something to send or to wait for. */
  readonly #active = new Set<Connection>()
  /** Those that wait only for the commit of the entry with this number. A fleet has thousands, in every turn. */
  readonly #parked = new Map<Connection, number>()
  /** No parked connection waits for an earlier one. */
  #firstAwaited = Infinity
  readonly #changedKeys = new Set<string>()
  readonly #logins = new LoginQueue()
  readonly #beforeConnack = new Usage()
  #isAfterSnapshot = false
  #sweptMs = 0
  #sweepMs = Infinity
  #idleMarksMs = 0
  /** A stream was started or released after this turn's delivery. */
  hasMore = false
  readonly statistics: Statistics
  readonly drops: DropLog
  readonly #stalls: SessionWarnings
  readonly #staleInput: StaleInput

  constructor(needs: Omit<MqttNeeds, 'overflows'>) {
    this.#needs = { ...needs, overflows: new SessionWarnings(needs, overflowWarning) }
    this.#stalls = new SessionWarnings(needs, stallWarning)
    this.statistics = new Statistics(needs, this)
    this.drops = new DropLog(needs)
    this.#staleInput = new StaleInput(this.#needs, this.drops, (connection, packets) =>
      this.#handle(connection, packets),
    )
    needs.persistent.onChanged = (key) => {
      if (key === undefined) this.#isAfterSnapshot = true
      else if (this.#byKey.has(key)) this.#changedKeys.add(key)
    }
    needs.persistent.onLost = (key, stamp) => {
      for (const { connecting, tenure } of this.#byKey.get(key) ?? [])
        if (connecting!.stamp === stamp) tenure!.isLost = true
    }
  }

  get count(): number {
    return this.#connections.size
  }

  /** Messages and wills dropped because of an ACL, their size or their topic. */
  get refused(): number {
    return this.drops.dropped
  }

  countSubscriptions(): number {
    let count = 0
    for (const { session } of this.#connections.values()) count += session?.subscriptions.all.size ?? 0
    return count
  }

  opened(input: ClientInputOf<'client-opened'>): void {
    const { clients, sessions, time } = this.#needs
    // The session joins its stream itself, from its own position.
    clients.opened(input, { receivesMessages: false, followsRedirects: false })
    const client = sessions.get(input.client)!
    const memory = new ConnectionMemory(this.#needs, client, this.#beforeConnack)
    this.#connections.set(
      client.id,
      new Connection(
        this.#needs,
        client,
        memory,
        this.#logins,
        this.drops,
        this.statistics,
        this.#isSessionBusy,
      ),
    )
    this.#sweepBy(time.nowMs + 1_000)
  }

  packets({ client, packets, aliasBytes = 0 }: ClientInputOf<'mqtt-packets'>): void {
    const connection = this.#connections.get(client)
    if (connection === undefined) return
    connection.client.heardMs = this.#needs.time.nowMs
    connection.memory.aliasBytes = aliasBytes
    this.#staleInput.receive(connection, packets)
  }

  ending(client: ClientId): void {
    const connection = this.#connections.get(client)
    if (connection !== undefined) connection.backlog.isEnding = true
  }

  readonly #isSessionBusy = (key: string): boolean =>
    [...(this.#byKey.get(key) ?? [])].some(
      ({ session, backlog }) => session !== undefined && backlog.delaysClose(),
    )

  #handle(connection: Connection, packets: readonly ClientPacket[]): void {
    const { time, turnChanges } = this.#needs
    if (connection.session === undefined) turnChanges.note()
    this.#active.add(connection)
    for (const packet of packets) connection.receive(packet)
    if (connection.session?.hasAdvanced === true && connection.connecting!.isPersistent)
      this.#sweepBy(time.nowMs + sweepEveryMs)
  }

  wake(client: ClientId): void {
    const connection = this.#connections.get(client)
    if (connection !== undefined) this.#active.add(connection)
  }

  lingers(client: ClientId): boolean {
    const connection = this.#connections.get(client)
    if (connection === undefined) return false
    this.#staleInput.release(connection, true)
    return !connection.isOver && connection.socketClosed()
  }

  owns(client: ClientId): boolean {
    return this.#connections.has(client)
  }

  reliableAfter(client: ClientId, index: LogIndex): Reliable | undefined {
    return this.#connections.get(client)?.session?.reliableAfter(index)
  }

  send(client: ClientId, event: ClientEvent): void {
    const connection = this.#connections.get(client)!
    connection.handle(event)
    const key = connection.connecting?.key
    if (key === undefined || connection.isOver) return
    this.#byKey.set(key, (this.#byKey.get(key) ?? new Set<Connection>()).add(connection))
    this.#active.add(connection)
  }

  deliver(clients: readonly ClientId[], events: readonly StreamItem[]): void {
    const { outbox, wallClock } = this.#needs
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
      outbox.push({ type: 'mqtt-deliver', clients: sharing, batches, unixMs: wallClock.hybridMs })
  }

  clientLeft({ id }: ClientState, { isEnding = false }: Departure): void {
    const connection = this.#connections.get(id)
    if (connection === undefined) return
    this.#staleInput.discard(connection)
    connection.left(isEnding)
    this.statistics.clientLeft(id)
    this.#connections.delete(id)
    this.#active.delete(connection)
    this.#parked.delete(connection)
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
    if (this.#isAfterSnapshot || this.#changedKeys.size > 0) this.#checkHolders()
    this.#staleInput.flush()
    const isIsolated = this.#needs.isolation.holdsAcknowledgements
    if (isIsolated) this.#sweepBy(0)
    this.#wakeParked()
    for (const connection of this.#active) {
      const wasConnecting = connection.session === undefined
      const awaited = connection.advance(isIsolated)
      const session = connection.isOver ? undefined : connection.session
      const canContinue = session !== undefined && (session.queueing.regulate() || wasConnecting)
      if (session !== undefined) this.#sweepBy(connection.keepAliveIfPaused())
      if (typeof awaited === 'object') this.#park(connection, awaited.n)
      else if (!awaited) this.#active.delete(connection)
      this.hasMore ||= canContinue
      if (wasConnecting) this.#sweepBy(connection.connecting?.deadlineMs ?? connection.timeoutMs)
    }
    this.#logins.advance()
  }

  tick(): void {
    const { time, draining } = this.#needs
    const { nowMs } = time
    this.statistics.tick()
    if (nowMs < this.#nextSweepMs) return
    // After a stall, their input may be unread in the sockets.
    const wasLate = nowMs - this.#nextSweepMs > 2 * sweepEveryMs
    const areIdleMarksDue = nowMs >= this.#idleMarksMs
    if (areIdleMarksDue) this.#idleMarksMs = nowMs + idleMarksEveryMs
    this.#sweptMs = nowMs
    this.#sweepMs = this.#idleMarksMs
    let toDrain = draining.takeSpareSlots()
    for (const connection of [...this.#connections.values()]) {
      const { session, connecting } = connection
      this.#sweepBy(connection.keepAliveIfPaused())
      if (areIdleMarksDue && session?.checkStall() === true)
        this.#stalls.add(connecting!.identity.username, connecting!.clientId)
      if (!wasLate && nowMs >= connection.timeoutMs) connection.timeOut()
      else if (toDrain > 0 && connection.isDrainable && toDrain-- > 0)
        connection.close({ reason: reasons.shuttingDown, info: 'the server is draining' })
      else if (session !== undefined && (session.hasAdvanced || (areIdleMarksDue && session.isMarkStale)))
        session.logProgress()
      connection.checkName()
      if (!connection.isOver)
        this.#sweepBy(Math.min(connection.timeoutMs, connecting?.deadlineMs ?? Infinity))
    }
  }

  nextDeadlineMs(): number | undefined {
    if (this.#connections.size === 0) return undefined
    return Math.min(this.#nextSweepMs, this.statistics.nextDeadlineMs(), this.#staleInput.nextDeadlineMs())
  }

  get #nextSweepMs(): number {
    if (this.#connections.size === 0) return Infinity
    const earliestMs = this.#sweptMs + sweepEveryMs
    return this.#needs.role.isDraining ? earliestMs : Math.max(earliestMs, this.#sweepMs)
  }

  #park(connection: Connection, n: number): void {
    this.#active.delete(connection)
    this.#parked.set(connection, n)
    this.#firstAwaited = Math.min(this.#firstAwaited, n)
  }

  #wakeParked(): void {
    const { committed } = this.#needs.sessionOperations
    if (committed < this.#firstAwaited) return
    this.#firstAwaited = Infinity
    this.#parked.forEach((n, connection) => {
      if (n > committed) this.#firstAwaited = Math.min(this.#firstAwaited, n)
      else if (this.#parked.delete(connection)) this.#active.add(connection)
    })
  }

  #checkHolders(): void {
    const isAfterSnapshot = this.#isAfterSnapshot
    const keys = [...(isAfterSnapshot ? this.#byKey.keys() : this.#changedKeys)]
    this.#isAfterSnapshot = false
    this.#changedKeys.clear()
    for (const key of keys)
      for (const connection of [...(this.#byKey.get(key) ?? [])])
        if (connection.checkHolder(isAfterSnapshot)) this.#changedKeys.add(key)
  }

  #sweepBy(atMs: number): void {
    this.#sweepMs = Math.min(this.#sweepMs, Math.max(atMs, this.#needs.time.nowMs))
  }
}
