/** The adapter for MQTT 3.1, 3.1.1 and 5: routes packets and deliveries to connections, and runs their timers. */
import type { ClientId, LogIndex } from '@jwp/protocol'
import { DeadlineQueue } from '../../base/deadline-queue.js'
import type { Adapter, Reliable } from '../../broker/common/adapter.js'
import type { ClientEvent } from '../../broker/common/client-events.js'
import type { MessageBatch, StreamItem } from '../../broker/common/stream-event.js'
import { closeInSteps, Usage } from '../../broker/services.js'
import type { ClientState } from '../../broker/common/client-state.js'
import type { ClientView } from '../../broker/common/client-view.js'
import type { Departure } from '../../broker/common/session-listener.js'
import { ConnectionMemory } from './connection-memory.js'
import { Connection } from './connection.js'
import { Decoding } from './decoding.js'
import { DropLog } from './drop-log.js'
import { largeBytes, storedMessagesOf } from './messages.js'
import type { MqttNeeds, MqttServices } from './needs.js'
import { costsUs, Pace } from './pace.js'
import { reasons, type ClientPacket } from './packets.js'
import { ProgressLog, sweepEveryMs } from './progress-log.js'
import { overflowWarning, SessionWarnings, unfitWarning } from './session-warnings.js'
import { StaleInput } from './stale-input.js'
import { Statistics } from './statistics.js'
import { Watermark } from './watermark.js'
import type { ClientInputOf } from '../inputs.js'
import { appended } from '../../base/appended.js'

/** If the periodic timer check runs this much too late, the process is assumed to have stalled. */
const stallMs = 500

/**
 * Limits CONNACKs per turn, since each session then reads its backlog. After a failover thousands are ready at once,
 * and one turn for all would miss heartbeats.
 */
const maxAcceptedPerTurn = 128

/** Queueing fewer messages than this for a session costs less than reading them again in a later turn. */
const leastPostponed = 16

const isBatch = (event: StreamItem): event is MessageBatch => event.run !== undefined

export class Mqtt implements Adapter {
  readonly #needs: MqttNeeds
  readonly #connections = new Map<ClientId, Connection>()
  /** Connections by session key, nearly always one each. The arrays are replaced, never modified. */
  readonly #byKey = new Map<string, readonly Connection[]>()
  /** The connections that have something to send or to wait for. */
  readonly #active = new Set<Connection>()
  /**
   * The connections that wait only for a commit, with the awaited entry's number. They are not visited in each turn,
   * since a fleet has thousands.
   */
  readonly #parked = new Map<Connection, number>()
  /** No connection in `#parked` waits for an entry with a lower sequence number than this. */
  #firstAwaited = Infinity
  /** The connections for which the budget did not suffice, in the order in which they are served. */
  readonly #postponed = new Set<Connection>()
  readonly #changedKeys = new Set<string>()
  readonly #beforeConnack = new Usage()
  #isAfterSnapshot = false
  /**
   * This server is cut off and withholds acknowledgements. No input signals the end of that, so the periodic timer
   * check polls for it.
   */
  #isIsolated = false
  #sweptMs = 0
  /** How many more connections the current round of a drain may close. */
  #drainSlots = 0
  /** The connections' deadlines. Input does not update them: each is checked and rescheduled when it is due. */
  readonly #timeouts = new DeadlineQueue<Connection>()
  /** The connections that were admitted as `anonymous` under an unregistered name. */
  readonly #guests = new Set<Connection>()
  #knownNames = 0
  /** The applied index at the end of the last turn. */
  #applied: LogIndex = 0
  /** Another turn is needed at once, because work was postponed, or a stream was started or unpaused after delivery. */
  hasMore = false
  readonly statistics: Statistics
  readonly drops: DropLog
  readonly #progress: ProgressLog
  readonly #staleInput: StaleInput

  constructor(needs: MqttServices) {
    const pace = new Pace(needs.turnBudget)
    this.#needs = {
      ...needs,
      pace,
      decoding: new Decoding(needs, pace),
      overflows: new SessionWarnings(needs, overflowWarning),
      unfitMessages: new SessionWarnings(needs, unfitWarning),
      watermark: new Watermark(needs),
    }
    this.#progress = new ProgressLog(this.#needs, this.#connections)
    this.statistics = new Statistics(this.#needs, this)
    this.drops = new DropLog(needs)
    this.#staleInput = new StaleInput(this.#needs, this.drops, (connection, packets) =>
      this.#handle(connection, packets),
    )
    needs.persistent.onChanged = (key) => {
      if (key === undefined) {
        this.#isAfterSnapshot = true
        for (const connection of this.#connections.values()) this.#progress.renew(connection)
      } else if (this.#byKey.has(key)) this.#changedKeys.add(key)
    }
    needs.progressMerge.openSession = (key, stamp) =>
      this.#byKey.get(key)?.find(({ connecting }) => connecting!.stamp === stamp)?.session
    needs.persistent.onDeleted = (key, stamp) => {
      for (const { connecting, ownership } of this.#byKey.get(key) ?? [])
        if (connecting!.stamp === stamp) ownership!.isDeleted = true
    }
    needs.persistent.onLost = (key, stamp) => {
      for (const { connecting, ownership } of this.#byKey.get(key) ?? [])
        if (connecting!.stamp === stamp) ownership!.isLost = true
    }
    needs.persistent.onFalseWill = (key) => {
      for (const { ownership, session, timeoutMs } of this.#byKey.get(key) ?? []) {
        if (session === undefined) continue
        ownership!.willWasPublished()
        // A client without a keep-alive may never send another packet.
        if (timeoutMs === Infinity && ownership!.heard()) this.#changedKeys.add(key)
      }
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
    const { clients, sessions } = this.#needs
    // Open the client without a delivery stream. The MQTT session starts one itself, from its own log position.
    clients.opened({ ...input, protocol: 'mqtt' }, { receivesMessages: false, followsRedirects: false })
    const client = sessions.get(input.client)!
    const memory = new ConnectionMemory(this.#needs, client, this.#beforeConnack)
    const connection = new Connection(
      this.#needs,
      client,
      memory,
      this.drops,
      this.statistics,
      this.#isSessionBusy,
    )
    this.#connections.set(client.id, connection)
    this.#timeouts.set(connection, connection.timeoutMs)
  }

  packets({ client, packets, aliasBytes = 0 }: ClientInputOf<'mqtt-packets'>): void {
    const connection = this.#connections.get(client)
    if (connection === undefined) return
    connection.client.heardMs = this.#needs.time.nowMs
    if (connection.ownership?.heard() === true) this.#changedKeys.add(connection.connecting!.key)
    if (aliasBytes > 0) connection.countAliases(aliasBytes)
    this.#staleInput.receive(connection, packets)
  }

  ending(client: ClientId): void {
    const connection = this.#connections.get(client)
    if (connection !== undefined) connection.backlog.isEnding = true
  }

  readonly #isSessionBusy = (key: string): boolean =>
    (this.#byKey.get(key) ?? []).some(
      ({ session, backlog }) => session !== undefined && backlog.delaysClose(),
    )

  #handle(connection: Connection, packets: readonly ClientPacket[]): void {
    if (connection.session === undefined) this.#needs.turnChanges.note()
    this.#active.add(connection)
    for (const packet of packets) connection.receive(packet)
  }

  wake(client: ClientId): void {
    const connection = this.#connections.get(client)
    if (connection !== undefined) this.#wake(connection)
  }

  #wake(connection: Connection): void {
    connection.isSessionDue = true
    this.#active.add(connection)
  }

  lingers(client: ClientId, departure: Departure): boolean {
    const connection = this.#connections.get(client)
    if (connection === undefined) return false
    if (this.#staleInput.socketClosed(connection, departure)) return true
    return !connection.isOver && connection.socketClosed()
  }

  owns(client: ClientId): boolean {
    return this.#connections.has(client)
  }

  viewOf(client: ClientId): ClientView | undefined {
    return this.#connections.get(client)?.view
  }

  *backlogged(): Generator<ClientId> {
    for (const [client, { session }] of this.#connections)
      if (session?.queueing.isIdle === false) yield client
  }

  reliableAfter(client: ClientId, index: LogIndex): Reliable | undefined {
    return this.#connections.get(client)?.session?.reliableAfter(index)
  }

  send(client: ClientId, event: ClientEvent): void {
    const connection = this.#connections.get(client)!
    connection.handle(event)
    const key = connection.connecting?.key
    if (key === undefined || connection.isOver) return
    if (connection.hasUnknownName) this.#guests.add(connection)
    const same = this.#byKey.get(key) ?? []
    if (!same.includes(connection)) this.#byKey.set(key, same.concat(connection))
    this.#wake(connection)
  }

  deliver(clients: readonly ClientId[], events: readonly StreamItem[]): void {
    const batches = events.every(isBatch) ? events : events.filter(isBatch)
    if (batches.length === 0) return
    const { pace } = this.#needs
    const { first } = batches[0]!
    let count = 0
    let bytes = 0
    for (const { run } of batches) {
      count = count + run.count
      bytes = bytes + run.byteLength
    }
    // For reading them, which a backlog does from the disk.
    pace.spend(costsUs.reading(bytes))
    // Shared packets are all written in this turn, whereas a session's queue can wait. For large messages the queue
    // is as cheap.
    const areLarge = bytes >= count * largeBytes
    let sharing: ClientId[] | undefined
    for (const client of clients) {
      const connection = this.#connections.get(client)!
      const session = connection.session!
      if (connection.takesAnySize && session.takesShared(first) && !areLarge) {
        sharing = appended(sharing, client)
        pace.spend(costsUs.writing(0, bytes))
        continue
      }
      const mustWait = count >= leastPostponed && clients.length > 1 && !pace.mayWork
      if (!mustWait || !session.queueing.postpone(first)) session.deliver(batches)
      this.#wake(connection)
    }
    if (sharing !== undefined) this.#deliverShared(sharing, batches)
  }

  #deliverShared(clients: readonly ClientId[], all: readonly MessageBatch[]): void {
    const { outbox, platform, unfitMessages, wallClock } = this.#needs
    const batches = all.filter((batch) => {
      const messages = storedMessagesOf(batch, platform)
      for (const message of messages) if (message.unfit !== undefined) unfitMessages.addUnfit(message)
      return messages[0]!.unfit !== 'topic'
    })
    if (batches.length > 0)
      outbox.push({ type: 'mqtt-deliver', clients, batches, unixMs: wallClock.hybridMs })
  }

  clientLeft({ id }: ClientState, departure: Departure): void {
    const connection = this.#connections.get(id)
    if (connection === undefined) return
    this.#staleInput.discard(connection)
    connection.left(departure)
    this.statistics.clientLeft(id)
    this.#connections.delete(id)
    this.#active.delete(connection)
    this.#parked.delete(connection)
    this.#postponed.delete(connection)
    this.#timeouts.delete(connection)
    this.#guests.delete(connection)
    this.#progress.left(connection)
    const key = connection.connecting?.key ?? ''
    const others = this.#byKey.get(key)?.filter((other) => other !== connection) ?? []
    if (others.length === 0) this.#byKey.delete(key)
    else this.#byKey.set(key, others)
  }

  truncateTo(end: LogIndex): void {
    for (const connection of this.#connections.values()) {
      connection.session?.truncateTo(end)
      if (end < this.#applied) this.#progress.renew(connection)
      this.#wake(connection)
    }
  }

  /** Advances the active connections. Called after each turn's deliveries. */
  flush(): void {
    this.hasMore = false
    this.#applied = this.#needs.commit.applied
    if (this.#connections.size === 0) return
    this.#checkNames()
    if (this.#isAfterSnapshot || this.#changedKeys.size > 0) this.#checkHolders()
    this.#staleInput.flush()
    this.#isIsolated = this.#needs.isolation.holdsAcknowledgements
    this.#wakeParked()
    const { pace } = this.#needs
    this.hasMore = this.statistics.flush()
    // New work comes first, so that other clients do not wait for a fleet's download. Each kind gets at least a step.
    pace.beginStep()
    let accepted = 0
    for (const connection of this.#active) {
      const wasConnecting = connection.session === undefined
      if (wasConnecting && (accepted >= maxAcceptedPerTurn || (accepted > 0 && !pace.mayWork))) continue
      this.#advance(connection)
      if (wasConnecting && !connection.isOver && connection.session !== undefined) accepted++
    }
    pace.beginStep()
    for (const connection of this.#postponed) {
      if (!pace.mayWork) break
      this.#advance(connection)
    }
    this.hasMore ||= this.#postponed.size > 0
    pace.beginStep()
  }

  #advance(connection: Connection): void {
    const wasConnecting = connection.session === undefined
    const wasDue = connection.isSessionDue
    const next = connection.advance(this.#isIsolated)
    const session = connection.isOver ? undefined : connection.session
    const canContinue = wasDue && session !== undefined && (session.queueing.regulate() || wasConnecting)
    if (session !== undefined)
      this.#timeouts.lower(connection, Math.min(connection.keepAliveIfPaused(), session.sending.deadlineMs))
    if (wasDue) this.#progress.note(connection)
    if (next === 'postponed') {
      this.#active.delete(connection)
      this.#postponed.add(connection)
    } else {
      const wasPostponed = this.#postponed.size > 0 && this.#postponed.delete(connection)
      if (next === 'on-commit') this.#park(connection, connection.awaitedNumber)
      else if (next === 'on-input') this.#active.delete(connection)
      else if (wasPostponed) this.#active.add(connection)
    }
    this.hasMore ||= canContinue
    if (!wasConnecting) return
    connection.checkName()
    this.#schedule(connection)
  }

  tick(): void {
    const { time, draining } = this.#needs
    const { nowMs } = time
    this.statistics.tick()
    this.#needs.decoding.forgetOld()
    if (nowMs < this.#nextSweepMs) return this.#drain()
    // After a process stall, skip the timeouts, since clients' input may still be unread in their sockets.
    const wasLate = nowMs - this.#nextSweepMs > stallMs
    this.#sweptMs = nowMs
    for (const connection of this.#timeouts.takeDue(nowMs)) {
      if (connection.isOver) continue
      // Its window may have widened.
      if ((connection.session?.sending.queued ?? 0) > 0) this.#wake(connection)
      this.#timeouts.lower(connection, connection.keepAliveIfPaused())
      if (!wasLate && nowMs >= connection.timeoutMs) connection.timeOut()
      else this.#schedule(connection)
    }
    this.#drainSlots += draining.takeSpareSlots()
    this.#drain()
    for (const connection of this.#active) this.#progress.note(connection)
    this.#progress.sweep()
  }

  nextDeadlineMs(): number | undefined {
    if (this.#connections.size === 0) return undefined
    return Math.min(this.#nextSweepMs, this.statistics.nextDeadlineMs(), this.#staleInput.nextDeadlineMs())
  }

  /**
   * When the connections' timers are checked next. Checks are at least `sweepEveryMs` apart, which is the resolution of
   * those timers.
   */
  get #nextSweepMs(): number {
    if (this.#connections.size === 0) return Infinity
    const earliestMs = this.#sweptMs + sweepEveryMs
    if (this.#needs.role.isDraining || this.#isIsolated) return earliestMs
    return Math.max(earliestMs, Math.min(this.#timeouts.nextMs, this.#progress.nextDeadlineMs))
  }

  #schedule(connection: Connection): void {
    if (connection.isOver) return
    this.#timeouts.lower(
      connection,
      Math.min(connection.timeoutMs, connection.connecting?.deadlineMs ?? Infinity),
    )
  }

  #drain(): void {
    if (this.#drainSlots === 0) return
    const drainable = this.#connections.values().filter(({ isDrainable }) => isDrainable)
    const isDone = closeInSteps(this.#needs.turnBudget, drainable.take(this.#drainSlots), (connection) => {
      this.#drainSlots--
      connection.close({ reason: reasons.shuttingDown, info: 'the server is draining' })
    })
    if (isDone) this.#drainSlots = 0
  }

  #checkNames(): void {
    const { additions } = this.#needs.directory
    if (additions === this.#knownNames) return
    this.#knownNames = additions
    for (const connection of this.#guests) connection.checkName()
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
      for (const connection of this.#byKey.get(key) ?? []) {
        const isEnding = this.#staleInput.isEnding(connection)
        if (isEnding) connection.dropUncertainReplies()
        if (isEnding || connection.checkHolder(isAfterSnapshot)) this.#changedKeys.add(key)
        else if (!this.#needs.persistent.followsWatermark(key)) this.#progress.renew(connection)
      }
  }
}
