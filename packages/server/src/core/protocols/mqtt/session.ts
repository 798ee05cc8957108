/** An MQTT session while this server holds it: subscriptions, delivery and its logged progress. */
import { metaOf, whyNoFilter, type LogIndex } from '@jwp/protocol'
import { isMemberTopic, isSysFilter } from '@jwp/protocol/internal'
import type { Reliable } from '../../broker/common/adapter.js'
import type { ClientEvent } from '../../broker/common/client-events.js'
import type { MessageBatch } from '../../broker/common/stream-event.js'
import {
  isShared,
  noWait,
  heapCosts,
  type Assignment,
  type FormerRow,
  type Holder,
  type Operation,
  type ProgressRow,
  type SubscriptionOptions,
  type PendingEntry,
} from '../../broker/services.js'
import type { ClientState } from '../../broker/common/client-state.js'
import { Fifo } from './fifo.js'
import { isLiveOnly } from './messages.js'
import type { MqttNeeds } from './needs.js'
import { reasons, type ClientPacket, type Connect, type ServerPacket } from './packets.js'
import { Queueing } from './queueing.js'
import { leastWindow, Sending } from './sending.js'
import { Shares } from './shares.js'
import { haveSameOptions, isSpecial, Subscriptions } from './subscriptions.js'
import { levelFive } from '../../broker/common/level-five.js'

const maxFilters = 65_536
/** Per filter. Each is compared with every message. */
const maxFormer = 64
/** Retained messages that wait for a session's next connection. */
const maxUnsent = 1_024
/** Messages in flight that the history keeps one by one. With more, it keeps all that follow the oldest. */
const maxSingled = 64

export class Session {
  readonly subscriptions = new Subscriptions()
  readonly sending: Sending
  readonly shares: Shares
  /** In order; each waits for its entry and for those before it. */
  readonly outgoing = new Fifo<readonly [ServerPacket, PendingEntry]>()
  readonly queueing: Queueing
  /** QoS 0 messages up to here were published while the client was offline. */
  #connectedAt: LogIndex
  readonly #isBridge: boolean
  #progressEntry = noWait
  #logged: LogIndex
  /** As `ProgressRow.sentUpTo`, from the previous connection. */
  #sentUpTo: LogIndex
  /** QoS 1 messages were acknowledged since progress was last logged. */
  hasAdvanced = false

  constructor(
    private readonly needs: MqttNeeds,
    private readonly client: ClientState,
    private readonly holder: Holder,
    { receiveMaximum = Infinity, maximumPacketSize = Infinity, isBridge = false }: Connect,
  ) {
    const { persistent, commit, streams, topicReaders, sessionOperations } = needs
    const { key, stamp } = holder
    const progress: ProgressRow = persistent.get(key, 'p') ?? {
      mark: commit.applied,
      acknowledged: [],
      assigned: [],
    }
    this.#connectedAt = commit.applied
    this.#isBridge = isBridge
    this.#logged = progress.mark
    this.#sentUpTo = progress.sentUpTo ?? 0
    this.sending = new Sending(
      {
        receiveMaximum,
        maximumPacketSize,
        send: (packet, after) => this.outgoing.push([packet, after]),
        logProgress: () => this.logProgress(),
        isWithdrawn: ({ topic, index, timestamp }) =>
          timestamp <= needs.policies.purgedUpTo(topic) ||
          !needs.readingRights.mayReadPast(client.id, topic, index),
        isCommitted: ({ n }) => n <= sessionOperations.committed,
      },
      progress,
      stamp,
    )
    this.queueing = new Queueing(needs, client, this.sending, this.outgoing)
    this.shares = new Shares(needs, client, this.sending, receiveMaximum)
    for (const [filter, row] of persistent.all(key, 's'))
      if (isShared(filter)) this.shares.resume(filter, row)
      else this.subscriptions.set(filter, row)
    for (const row of persistent.formerOf(key)) this.#addFormer(row)
    this.queueing.resumeRetained(progress.assigned)
    topicReaders.add(client.id, [...this.subscriptions.all.keys(), ...this.subscriptions.former.keys()])
    const after =
      this.subscriptions.reliable(0).length === 0 ? commit.applied : Math.min(progress.mark, commit.applied)
    streams.join(client.id, { format: 'plain', taken: 'topics', after })
  }

  /** Whether these messages can go out as the QoS 0 packets that all such subscribers share. */
  takesShared(first: LogIndex): boolean {
    const { subscriptions, queueing } = this
    return (
      queueing.isIdle &&
      subscriptions.special === 0 &&
      first > Math.max(subscriptions.newest, this.#connectedAt)
    )
  }

  deliver(batches: readonly MessageBatch[]): void {
    this.queueing.deliver(batches, (message) => {
      let match = this.subscriptions.match(message, this.holder.key)
      // A bridge would retain it.
      if (match?.retain === true && this.needs.retained.wasOvertaken(message.topic, message.index))
        match = { ...match, retain: false }
      if (match === undefined || message.index > this.#connectedAt) return match
      return (match.qos > 0 && !isLiveOnly(message)) || this.sending.isResumed(message.index)
        ? match
        : undefined
    })
  }

  reliableAfter(index: LogIndex): Reliable {
    return {
      filters: this.subscriptions.reliable(index),
      upTo: index < this.#sentUpTo ? this.#sentUpTo : Infinity,
    }
  }

  /** Lost QoS 0 messages do not count, nor those that the previous connection has passed. */
  misses({ from, to, missed }: Extract<ClientEvent, { type: 'gap' }>): boolean {
    if (missed === 0) return false
    return to <= this.#sentUpTo
      ? this.sending.awaits(from, to)
      : this.subscriptions.reliable(from - 1).length > 0
  }

  subscribe({ id, subscriptions: asked }: Extract<ClientPacket, { type: 'subscribe' }>): void {
    const { commit, topicReaders, readingRights, retained, sessionOperations } = this.needs
    const { key, stamp, isPersistent } = this.holder
    let pending = noWait
    let isFull = false
    const store = (filter: string, options: SubscriptionOptions & { keepsFormer?: true }): void => {
      const at = sessionOperations.positionAt(commit.applied)
      if (isPersistent)
        pending = sessionOperations.add({ does: 'subscribe', key, stamp, filter, ...options, at })
    }
    const hasRoom = (filter: string, retainedCount: number): boolean =>
      this.needs.admission.takeSubscription(this.client, this.holder, filter, retainedCount) === undefined
    const granted = asked.map(({ filter, retainHandling, ...options }): number => {
      if (isShared(filter)) {
        if (!hasRoom(filter, 0)) return reasons.quotaExceeded
        const [reason, joined] = this.shares.subscribe(filter, options)
        if (joined.n > pending.n) pending = joined
        if (reason < reasons.unspecified) store(filter, options)
        return reason
      }
      if (whyNoFilter(filter) !== undefined) {
        if (whyNoFilter(filter.replace(/^\$/, '_')) !== undefined) return reasons.badFilter
        // Nothing is published under other reserved names.
        if (!isSysFilter(filter)) return options.qos
      }
      if (!readingRights.mayUseFilter(this.client, filter)) return reasons.notAuthorized
      // Presence has no backlog.
      if (isMemberTopic(filter)) options.qos = 0
      const before = this.subscriptions.all.get(filter)
      const wantsRetained = retainHandling === 0 || (retainHandling === 1 && before === undefined)
      isFull ||= this.queueing.roomForRetained < 0
      if (
        before === undefined ? isFull || this.subscriptions.all.size >= maxFilters : isFull && wantsRetained
      )
        return reasons.quotaExceeded
      let rows = wantsRetained ? retained.matching(filter) : []
      // After an outage, a bridge's own old values would overwrite the newer ones at its site.
      if (this.#isBridge && options.noLocal === true)
        rows = rows.filter(({ line }) => metaOf(line, this.needs.platform).session !== key)
      if (!hasRoom(filter, rows.length)) {
        // Each further lookup could take as long.
        isFull ||= rows.length > 0
        return reasons.quotaExceeded
      }
      const kept =
        before === undefined || haveSameOptions(before, options) ? 'needless' : this.#keepFormer(filter)
      if (kept === 'no-room' && options.qos < before!.qos) return reasons.quotaExceeded
      const isNew = before === undefined || kept === 'here' || kept === 'stored'
      this.subscriptions.set(filter, { ...options, after: isNew ? commit.applied : before.after })
      topicReaders.add(this.client.id, [filter])
      store(filter, kept === 'stored' ? { ...options, keepsFormer: true } : options)
      this.queueing.expectRetained(rows, options)
      return options.qos
    })
    // The mark may be old, since it follows the log only while there are subscriptions that need it.
    this.logProgress()
    this.outgoing.push([{ type: 'suback', id, reasons: granted }, pending])
  }

  unsubscribe({ id, filters }: Extract<ClientPacket, { type: 'unsubscribe' }>): void {
    const { commit, persistent, sessionOperations, topicReaders } = this.needs
    const { key, stamp, isPersistent } = this.holder
    let pending = noWait
    const results = filters.map((filter) => {
      const left = this.shares.unsubscribe(filter)
      const row = this.subscriptions.all.get(filter)
      if (left === undefined && row === undefined) return reasons.noSubscriptionExisted
      if (left !== undefined && left.n > pending.n) pending = left
      const isStored = row !== undefined && isSpecial(row) && this.#keepFormer(filter) === 'stored'
      const at = isStored ? sessionOperations.positionAt(commit.applied) : undefined
      this.subscriptions.set(filter, undefined)
      if (!this.subscriptions.former.has(filter)) topicReaders.remove(this.client.id, [filter])
      // A session that ends with this connection may have been resumed, and its row keeps a group alive.
      if (isPersistent || persistent.get(key, 's', filter) !== undefined)
        pending = sessionOperations.add({ does: 'unsubscribe', key, stamp, filter, at })
      return reasons.success
    })
    this.outgoing.push([{ type: 'unsuback', id, reasons: results }, pending])
  }

  /** @returns whether it must be called again after the next turn, even without input */
  advance(): boolean {
    const { streams, wallClock } = this.needs
    const { sending, queueing, client } = this
    const position = queueing.position ?? 0
    queueing.fill()
    sending.reached(position)
    if (sending.queued > 0 && !streams.isBlocked(client.id))
      sending.pump(wallClock.hybridMs, this.#isTight ? leastWindow : undefined)
    const hasFormer = this.subscriptions.former.size > 0
    if (hasFormer) this.#dropFormer(position)
    sending.endTurn()
    // This turn's packets are held until it ends, so they count until the next one.
    queueing.account()
    return (
      queueing.hasRetained ||
      this.outgoing.length > 0 ||
      position < this.#connectedAt ||
      (hasFormer && position < this.subscriptions.newest) ||
      (sending.queued > 0 && sending.inFlight === 0)
    )
  }

  /** Whether the logged mark trails the stream by messages, which the history keeps meanwhile. */
  get isMarkStale(): boolean {
    const { log } = this.needs
    const position = this.queueing.position ?? 0
    return (
      this.subscriptions.special > 0 &&
      position > this.#logged &&
      log.activitiesBetween(this.#logged, position) > 0
    )
  }

  logProgress(): PendingEntry {
    if (!this.holder.isPersistent || this.#progressEntry.n === Infinity) return this.#progressEntry
    return (this.#progressEntry = this.needs.sessionOperations.add(() => this.#operation(false)))
  }

  /** Call before the client's stream is removed. */
  end(): void {
    const final = this.holder.isPersistent ? this.#operation(true) : undefined
    if (final !== undefined) this.needs.sessionOperations.add(final)
  }

  truncateTo(end: LogIndex): void {
    this.#connectedAt = Math.min(this.#connectedAt, end)
    this.#logged = Math.min(this.#logged, end)
    this.#sentUpTo = Math.min(this.#sentUpTo, end)
    this.subscriptions.truncateTo(end)
    this.queueing.truncateTo(end)
    this.sending.truncateTo(end)
  }

  /** Its user has no room for more messages in flight, which are logged when the connection ends. */
  get #isTight(): boolean {
    const { mqttQueues, mqttPacketIds } = this.needs.quotas
    return [mqttQueues, mqttPacketIds].some((each) => each.roomOf(this.client.member!.username) < 1)
  }

  /** Nothing up to here is read from the log again. */
  #markAt(position: LogIndex): LogIndex {
    return this.holder.isPersistent ? this.sending.markAt(position) : position
  }

  /** Lets a subscription that is about to change go on applying to the messages so far (MQTT-3.8.4-4, MQTT-3.10.4-3). */
  #keepFormer(filter: string): 'needless' | 'no-room' | 'here' | 'stored' {
    const { admission, commit, levelGate } = this.needs
    const { all, former } = this.subscriptions
    const row = { ...all.get(filter)!, filter, until: commit.applied }
    if (Math.max(row.after, this.#markAt(this.queueing.position ?? 0)) >= row.until) return 'needless'
    if ((former.get(filter)?.length ?? 0) >= maxFormer || former.size >= maxFilters) return 'no-room'
    const isStored = this.holder.isPersistent && levelGate.open(levelFive) === undefined
    if (admission.takeFormer(this.client.member!, this.holder, row, isStored) !== undefined) return 'no-room'
    this.#addFormer(row)
    return isStored ? 'stored' : 'here'
  }

  #addFormer(row: FormerRow): void {
    this.subscriptions.addFormer(row)
    this.needs.connectionUsage.add(this.client.id, heapCosts.mqttFormerSubscription(row.filter))
  }

  #dropFormer(position: LogIndex): void {
    const { connectionUsage, topicReaders } = this.needs
    const { subscriptions, client } = this
    const over = subscriptions.reached(this.#markAt(position))
    for (const { filter } of over) {
      connectionUsage.add(client.id, -heapCosts.mqttFormerSubscription(filter))
      if (!subscriptions.all.has(filter) && !subscriptions.former.has(filter))
        topicReaders.remove(client.id, [filter])
    }
    // That deletes their rows.
    if (over.length > 0) this.logProgress()
  }

  /** Leaves out what servers below feature level 5 would store differently. */
  #storable(assigned: readonly Assignment[]): readonly Assignment[] {
    const isNewer = assigned.some(({ id, identifier }) => id === 0 || identifier !== undefined)
    if (!isNewer || this.needs.levelGate.open(levelFive) === undefined) return assigned
    return assigned.flatMap((each) => (each.id === 0 ? [] : [{ ...each, identifier: undefined }]))
  }

  /**
   * Behind an unacknowledged message, the history would keep what former and No Local subscriptions leave out, and count
   * it against the quota. Undefined: the mark tells enough.
   */
  #sentBeyondMark(position: LogIndex): LogIndex | undefined {
    const { sending, subscriptions } = this
    if (subscriptions.former.size + subscriptions.noLocal === 0 && position >= this.#sentUpTo)
      return undefined
    const sentUpTo = Math.max(this.#sentUpTo, sending.sentUpTo(position))
    const isOfUse = sentUpTo > sending.markAt(position) && sending.tracked <= maxSingled
    return isOfUse && this.needs.levelGate.open(levelFive) === undefined ? sentUpTo : undefined
  }

  #operation(isFinal: boolean): Operation | undefined {
    const { sessionOperations, commit } = this.needs
    const { position } = this.queueing
    if (position === undefined) return undefined
    const sentUpTo = this.#sentBeyondMark(position)
    const progress = this.sending.progress(position, isFinal || sentUpTo !== undefined)
    this.#logged = progress.mark
    this.hasAdvanced = false
    const { key, stamp } = this.holder
    const unsent = isFinal ? this.queueing.unsentRetained(this.#isTight ? leastWindow : maxUnsent) : []
    const assigned = this.#storable([...progress.assigned, ...unsent])
    return {
      does: 'progress',
      key,
      stamp,
      at: sessionOperations.positionAt(commit.applied),
      ...progress,
      assigned,
      ...(sentUpTo !== undefined && { sentUpTo }),
    }
  }
}
