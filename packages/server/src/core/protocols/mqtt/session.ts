/** An MQTT session while this server holds it: subscriptions, delivery and its logged progress. */
import { whyNoFilter, type LogIndex } from '@jwp/protocol'
import { ArchivedBacklog } from '../../broker/delivery/archived-backlog.js'
import type { MessageBatch } from '../../broker/delivery/stream-event.js'
import { isShared, type Operation, type SubscriptionOptions } from '../../broker/persistent/rows.js'
import { noWait, type Ticket } from '../../broker/persistent/journal.js'
import { heapCosts } from '../../broker/quotas/heap-costs.js'
import type { ClientState } from '../../broker/sessions/client-state.js'
import { Fifo } from './fifo.js'
import type { MqttNeeds } from './needs.js'
import { reasons, type ClientPacket, type Connect, type ServerPacket } from './packets.js'
import { Queueing } from './queueing.js'
import type { Holder } from './receiving.js'
import { leastWindow, Sending } from './sending.js'
import { Shares } from './shares.js'
import { Subscriptions } from './subscriptions.js'

const maxFilters = 65_536

/** Whether messages that this stored session waits for are gone. */
export function hasOverflowed(
  needs: MqttNeeds,
  filters: readonly string[],
  after: LogIndex,
  upTo = needs.log.base,
): boolean {
  if (after >= upTo || filters.length === 0) return false
  return (
    new ArchivedBacklog(needs, { filters, broadcasts: false, durable: [], away: [] }, after).missedIn(
      after,
      upTo,
    ) > 0
  )
}

export class Session {
  readonly subscriptions = new Subscriptions()
  readonly sending: Sending
  readonly #shares: Shares
  /** In order; each waits for its ticket and for those before it. */
  readonly outgoing = new Fifo<readonly [ServerPacket, Ticket]>()
  readonly queueing: Queueing
  /** QoS 0 messages up to here were published while the client was offline. */
  #connectedAt: LogIndex
  #progressTicket = noWait
  #logged: LogIndex
  /** QoS 1 messages were acknowledged since progress was last logged. */
  hasAdvanced = false

  constructor(
    private readonly needs: MqttNeeds,
    private readonly client: ClientState,
    private readonly holder: Holder,
    { receiveMaximum = Infinity, maximumPacketSize = Infinity }: Connect,
  ) {
    const { persistent, commit, streams, topicReaders, sessionJournal, retained } = needs
    const { key, stamp } = holder
    const progress = persistent.get(key, 'p') ?? { mark: commit.applied, acknowledged: [], assigned: [] }
    this.#connectedAt = commit.applied
    this.#logged = progress.mark
    this.sending = new Sending(
      {
        receiveMaximum,
        maximumPacketSize,
        send: (packet, after) => this.outgoing.push([packet, after]),
        logProgress: () => this.logProgress(),
        isCommitted: ({ n }) => n <= sessionJournal.committed,
      },
      progress,
      stamp,
    )
    this.queueing = new Queueing(needs, client, this.sending, this.outgoing)
    this.#shares = new Shares(needs, client, this.sending, receiveMaximum)
    for (const [filter, row] of persistent.all(key, 's'))
      if (isShared(filter)) this.#shares.resume(filter, row)
      else this.subscriptions.set(filter, row)
    for (const assignment of [...this.sending.resumed]) {
      if (assignment.retained === undefined) continue
      const row = retained.of(assignment.retained)
      if (row?.index === assignment.index && needs.readingRights.mayReadPast(client.id, row.topic, row.index))
        this.queueing.queueRetained(row, { qos: 2 }, assignment.id)
      else this.sending.abandon(assignment)
    }
    topicReaders.add(client.id, this.subscriptions.all.keys())
    const after =
      this.subscriptions.reliable().length === 0 ? commit.applied : Math.min(progress.mark, commit.applied)
    streams.join(client.id, { format: 'plain', taken: 'topics', after, joinedAt: commit.applied })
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
      const match = this.subscriptions.match(message, this.holder.key)
      return match !== undefined && (match.qos > 0 || message.index > this.#connectedAt) ? match : undefined
    })
  }

  subscribe({ id, subscriptions: asked }: Extract<ClientPacket, { type: 'subscribe' }>): void {
    const { commit, topicReaders, readingRights, retained, sessionJournal } = this.needs
    const { key, stamp, isPersistent } = this.holder
    let ticket = noWait
    let isFull = false
    const store = (filter: string, options: SubscriptionOptions): void => {
      const at = sessionJournal.positionAt(commit.applied)
      if (isPersistent) ticket = sessionJournal.add({ does: 'subscribe', key, stamp, filter, ...options, at })
    }
    const granted = asked.map(({ filter, retainHandling, ...options }): number => {
      if (isShared(filter)) {
        if (!this.#takeRoom(filter, 0)) return reasons.quotaExceeded
        const [reason, joined] = this.#shares.subscribe(filter, options)
        if (joined.n > ticket.n) ticket = joined
        if (reason < reasons.unspecified) store(filter, options)
        return reason
      }
      // Nothing is published under other reserved names, but clients commonly ask for `$SYS/#`.
      if (whyNoFilter(filter) !== undefined)
        return whyNoFilter(filter.replace(/^\$/, '_')) === undefined ? options.qos : reasons.badFilter
      if (!readingRights.mayUseFilter(this.client, filter)) return reasons.notAuthorized
      const before = this.subscriptions.all.get(filter)
      const wantsRetained = retainHandling === 0 || (retainHandling === 1 && before === undefined)
      isFull ||= this.queueing.roomForRetained < 0
      if (
        before === undefined ? isFull || this.subscriptions.all.size >= maxFilters : isFull && wantsRetained
      )
        return reasons.quotaExceeded
      const rows = wantsRetained ? retained.matching(filter) : []
      if (!this.#takeRoom(filter, rows.length)) {
        // Each further lookup could take as long.
        isFull ||= rows.length > 0
        return reasons.quotaExceeded
      }
      this.subscriptions.set(filter, { ...options, after: before?.after ?? commit.applied })
      topicReaders.add(this.client.id, [filter])
      store(filter, options)
      this.queueing.expectRetained(rows, options)
      return options.qos
    })
    // The mark may be old, since it follows the log only while there are subscriptions that need it.
    this.logProgress()
    this.outgoing.push([{ type: 'suback', id, reasons: granted }, ticket])
  }

  unsubscribe({ id, filters }: Extract<ClientPacket, { type: 'unsubscribe' }>): void {
    const { key, stamp, isPersistent } = this.holder
    let ticket = noWait
    const results = filters.map((filter) => {
      const left = this.#shares.unsubscribe(filter)
      const isKnown =
        this.subscriptions.all.has(filter) || this.needs.persistent.get(key, 's', filter) !== undefined
      if (left === undefined && !isKnown) return reasons.noSubscriptionExisted
      ticket = left ?? ticket
      this.subscriptions.set(filter, undefined)
      if (isPersistent) ticket = this.needs.sessionJournal.add({ does: 'unsubscribe', key, stamp, filter })
      return reasons.success
    })
    this.needs.topicReaders.remove(this.client.id, filters)
    this.outgoing.push([{ type: 'unsuback', id, reasons: results }, ticket])
  }

  /** @returns whether it must be called again after the next turn, even without input */
  advance(): boolean {
    const { streams, calendar, quotas } = this.needs
    const { sending, queueing, client } = this
    const position = queueing.position ?? 0
    queueing.fill()
    sending.reached(position)
    if (sending.queued > 0 && !streams.isBlocked(client.id)) {
      // Messages in flight are logged when the connection ends.
      const isTight = [quotas.mqttQueues, quotas.mqttPacketIds].some(
        (each) => each.roomOf(client.member!.username) < 1,
      )
      sending.pump(calendar.hybridMs, isTight ? leastWindow : undefined)
    }
    // This turn's packets are held until it ends, so they count until the next one.
    queueing.account()
    return (
      queueing.hasRetained ||
      this.outgoing.length > 0 ||
      position < this.#connectedAt ||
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

  logProgress(): Ticket {
    if (!this.holder.isPersistent || this.#progressTicket.n === Infinity) return this.#progressTicket
    return (this.#progressTicket = this.needs.sessionJournal.add(() => this.#operation(false)))
  }

  /** Call before the client's stream is removed. */
  end(): void {
    const final = this.#operation(true)
    if (final !== undefined && this.holder.isPersistent) this.needs.sessionJournal.add(final)
  }

  truncateTo(end: LogIndex): void {
    this.#connectedAt = Math.min(this.#connectedAt, end)
    this.#logged = Math.min(this.#logged, end)
    this.subscriptions.truncateTo(end)
    this.queueing.truncateTo(end)
    this.sending.truncateTo(end)
  }

  #operation(isFinal: boolean): Operation | undefined {
    const { sessionJournal, commit } = this.needs
    const { position } = this.queueing
    if (position === undefined) return undefined
    const progress = this.sending.progress(position, isFinal)
    this.#logged = progress.mark
    this.hasAdvanced = false
    const { key, stamp } = this.holder
    return { does: 'progress', key, stamp, at: sessionJournal.positionAt(commit.applied), ...progress }
  }

  /** Claims the room for a subscription, if it is new. @returns false if there is none */
  #takeRoom(filter: string, retainedCount: number): boolean {
    const { quotas, persistent, topicReaders } = this.needs
    const { key, isPersistent } = this.holder
    const { username } = this.client.member!
    const isNew = !isShared(filter) && !topicReaders.filtersOf(this.client.id).has(filter)
    const bytes = (isNew ? heapCosts.filter(filter) : 0) + heapCosts.waitingRetained(retainedCount)
    if (quotas.connectionMemory.whyNot(username, bytes) !== undefined) return false
    if (!isPersistent || persistent.get(key, 's', filter) !== undefined) return true
    return (
      quotas.mqttStored.take(`${key}/s${filter}`, username, heapCosts.mqttSubscription(filter)) === undefined
    )
  }
}
