/**
 * Delivery to one MQTT client: its send queue, packet ids and in-flight window. For a persistent session, a QoS 2
 * PUBLISH or PUBREL is sent only after the log has committed the packet id's new state.
 *
 * A message goes out in one copy per Subscription Identifier. Once its first copy is sent, the session's progress lists
 * every copy that is unfinished, and the next connection sends only those.
 */
import type { LogIndex } from '@jwp/protocol'
import {
  noWait,
  unfinishedOf,
  type Assignment,
  type Reached,
  type ProgressRow,
  type PendingEntry,
} from '../../broker/services.js'
import { Fifo } from './fifo.js'
import { LazyMap } from './lazy-map.js'
import { detach, expirySecondsOf, type Stored } from './messages.js'
import {
  publishLength,
  reasons,
  type Acknowledgement,
  type OutgoingPublish,
  type QoS,
  type ServerPacket,
} from './packets.js'
import { Resumed } from './resumed.js'
import type { SendWindow } from './send-window.js'
import type { Match } from './subscriptions.js'
import type { RetainedRequest, UnsentRetained } from './unsent-retained.js'

export interface SendingNeeds {
  readonly window: SendWindow
  readonly maximumPacketSize: number
  readonly isPersistent: boolean
  /** Queues a packet behind the earlier ones. */
  send(packet: ServerPacket, after: PendingEntry): void
  /** Logs `progress` in this turn, if the session is persistent. */
  logProgress(): PendingEntry
  isCommitted(pending: PendingEntry): boolean
  /** Whether the message has been purged, or the current ACLs deny it. */
  isWithdrawn(message: Stored): boolean
  reportUnfit(message: Stored): void
}

/** A message of a shared subscription. Its group keeps track of it instead of the session's progress. */
export interface Job {
  readonly share: object
  settle(outcome: 'done' | 'returned' | 'too-large' | 'unfit'): void
}

export interface Delivery extends Omit<Match, 'copies'> {
  /**
   * Cleared once sent, so that a client that never acknowledges holds little memory. A retained message stays, without
   * its payload.
   */
  message: Stored | undefined
  /** The message's log index in the stream; 0 for a retained message or a job, or after the log was truncated. */
  index: LogIndex
  /** For a message that was truncated from the log: its new index, once the merge is complete. */
  movedTo?: LogIndex | undefined
  /** If the message is sent in several copies: this one's Subscription Identifier, or 0 if it has none. */
  copy: number | undefined
  /** The subscription's request, if the message is sent because it is retained. */
  request: RetainedRequest | undefined
  job: Job | undefined
  id: number
  /** Its number in the window; 0 if it was not sent on this connection. */
  number: number
  state: 'queued' | Assignment['state'] | 'done'
}

/** QoS 2 has a lower limit than the window, since every progress entry lists all QoS 2 messages in flight. */
const maxExactlyOnce = 128
/**
 * The most sent messages to track, counting from the oldest unacknowledged one. At the limit, the records of those
 * acknowledged out of order are compacted.
 */
const maxSpan = 4_096
/** Limits out-of-order acknowledgements, which accumulate across connections and must fit in a progress entry. */
const maxAcknowledged = 32_768
/** The limit on queued and on tracked messages while the user's quota is exhausted. */
export const minWindow = 8
const maxId = 65_535
const nothing = new Uint8Array(0)

/** Whether this delivery is unacknowledged, so that the session's acknowledged position cannot pass it. */
const isOpen = ({ index, state, qos }: Delivery): boolean =>
  index > 0 && qos > 0 && state !== 'done' && state !== 'received'

const identifierOf = ({ subscriptionIds }: Match): number => subscriptionIds[0] ?? 0
const qosOf = ({ state }: Assignment): QoS => (state === 'qos-1' ? 1 : 2)

export class Sending {
  readonly #queue = new Fifo<Delivery>()
  /** The sent messages in order, from the oldest unacknowledged one on. */
  readonly #sent = new Fifo<Delivery>()
  readonly #inFlight = new LazyMap<number, Delivery>()
  #exactlyOnce = 0
  /**
   * The log indexes of messages that were acknowledged out of order, also on earlier connections. They are skipped if
   * the stream brings them again.
   */
  readonly #acknowledged = new LazyMap<LogIndex, true>()
  readonly #resumed: Resumed
  /** The queued copies, above QoS 0 and without a packet id, of messages whose first copy has been sent. */
  readonly #unsentCopies = new LazyMap<Delivery, true>()
  /** Released packet ids, each of which can be reused once its entry is committed. */
  readonly #retired = new LazyMap<number, PendingEntry>()
  #lastId: number
  /** Unacknowledged messages that were truncated from the log, each with the index that the log was truncated to. */
  #truncated: (readonly [Delivery, end: LogIndex])[] | undefined
  /** How many messages at the front of the queue were read in an earlier turn, and may have been withdrawn since. */
  #waited = 0
  /** The log index up to which the stream has been read. */
  #position: LogIndex = 0
  /** Every message up to here is acknowledged, unless it is in flight or waits to be resent. */
  #settledUpTo: LogIndex
  queuedBytes = 0
  /**
   * A counter that rises whenever a message leaves the send queue or stops being in flight. Used to detect a stalled
   * client.
   */
  moves = 0
  /** The highest index acknowledged since progress was last logged; Infinity for a message without an index. */
  newestAcknowledged: LogIndex = 0

  /** @param seed differs between connections, so that a late acknowledgement matches no new message */
  constructor(
    private readonly needs: SendingNeeds,
    { acknowledged, assigned, sentUpTo = 0 }: Omit<ProgressRow, 'mark'>,
    seed: number,
  ) {
    this.#lastId = seed % maxId
    this.#settledUpTo = sentUpTo
    for (const index of acknowledged) this.#acknowledged.set(index, true)
    this.#resumed = new Resumed(assigned)
    for (const assignment of assigned) if (assignment.state === 'received') this.#release(assignment, noWait)
  }

  get queued(): number {
    return this.#queue.length
  }

  get inFlight(): number {
    return this.#inFlight.size
  }

  /** How many messages may be in flight. */
  get window(): number {
    const { window } = this.needs
    return Math.min(window.most, this.inFlight + Math.max(0, window.room(this.inFlight)))
  }

  /** When to call `pump` again although nothing has happened. */
  get deadlineMs(): number {
    return this.#queue.length === 0 ? Infinity : this.needs.window.widensAtMs(this.inFlight)
  }

  get isWindowFull(): boolean {
    return this.inFlight >= this.window || this.#exactlyOnce >= maxExactlyOnce || !this.#hasCapacity(maxSpan)
  }

  /** The number of sent messages from the oldest unacknowledged one on. */
  get tracked(): number {
    return this.#sent.length
  }

  get settledUpTo(): LogIndex {
    return this.#settledUpTo
  }

  /** The queued messages that `pump` would not drop as withdrawn or expired. */
  countSendable(unixMs: number): number {
    let count = 0
    for (const { message, id } of this.#queue)
      if (!this.needs.isWithdrawn(message!) && (id !== 0 || (expirySecondsOf(message!, unixMs) ?? 0) >= 0))
        count++
    return count
  }

  /** Whether the previous connection had this message in flight. */
  isResumed(index: LogIndex): boolean {
    return this.#resumed.has(index)
  }

  /** Adds the retained messages above QoS 0 that wait in the queue. */
  listRetained(unsent: UnsentRetained): void {
    for (const { id, qos, message, request } of this.#queue)
      if (request !== undefined && id === 0 && qos > 0) unsent.add(request, message!)
  }

  /** Queues a message of the stream, in as many copies as it needs. */
  add(message: Stored, match: Match): void {
    const { index } = message
    const unfinished = this.#resumed.take(index)
    if (unfinished !== undefined) for (const each of unfinished) this.#addResumed(message, match, each)
    else if (this.#acknowledged.has(index)) return
    else if (match.copies === undefined) this.#push(message, match, index)
    else for (const copy of match.copies) this.#push(message, copy, index).copy = identifierOf(copy)
  }

  /** Queues a message that is sent because it is retained. @param id its packet id on the previous connection, or 0 */
  addRetained(message: Stored, match: Match, request: RetainedRequest, id: number): void {
    const before = this.#resumed.byId.get(id)
    if (before?.state === 'received') return
    const delivery = this.#push(message, before === undefined ? match : { ...match, qos: qosOf(before) }, 0)
    delivery.request = request
    delivery.id = before?.id ?? 0
  }

  /** Queues a message of a shared subscription, at QoS 0 or 1. */
  addJob(message: Stored, match: Match, job: Job): void {
    this.#push(message, match, 0).job = job
  }

  /** Gives this shared subscription's unsent jobs back to their group. */
  returnQueued(share: object): void {
    this.#queue.retain(({ job, message }) => {
      if (job?.share !== share) return true
      this.queuedBytes -= message!.payload.length
      job.settle('returned')
      return false
    })
  }

  /**
   * Records the stream's position. A message that the previous connection had in flight, and that the stream has passed
   * without delivering, was purged or is denied, so its packet id is freed.
   */
  reached(position: LogIndex): void {
    this.#position = position
    if (this.#resumed.isAwaiting)
      for (const { id } of this.#resumed.takeBetween(0, position)) this.abandon(id)
  }

  /**
   * Frees the packet id of a resumed message that cannot be resent. At QoS 2 this sends PUBREL, since the client may
   * have received the message.
   */
  abandon(id: number): void {
    const assignment = this.#resumed.byId.get(id)
    if (assignment === undefined) return
    if (assignment.state === 'qos-2') this.#release(assignment, this.needs.logProgress())
    else this.#resumed.byId.delete(id)
  }

  /**
   * Sends as many queued messages as the window allows.
   * @param span the maximum for `tracked`, if lower than the default
   */
  pump(unixMs: number, span = maxSpan): void {
    const { window, maximumPacketSize } = this.needs
    for (let next = this.#queue.first; next !== undefined; next = this.#queue.first) {
      const { qos, retain, subscriptionIds } = next
      const message = next.message!
      const dup = next.id !== 0
      const isFull =
        window.room(this.#inFlight.size) <= 0 || (qos === 2 && this.#exactlyOnce >= maxExactlyOnce)
      if (qos > 0 && (isFull || (!dup && !this.#ensureCapacity(span)))) return
      const id = qos === 0 || dup ? next.id : this.#freeId()
      if (id === undefined) return
      this.#queue.shift()
      if (next.copy !== undefined) this.#copyLeft(next)
      this.moves++
      const isWithdrawn = this.#waited-- > 0 && this.needs.isWithdrawn(message)
      this.queuedBytes -= message.payload.length
      next.message = next.request && { ...message, payload: nothing, properties: undefined }
      const left = expirySecondsOf(message, unixMs)
      const { topic, payload, properties } = message
      const expirySeconds = left !== undefined && left < 0 ? 1 : left
      const packet: OutgoingPublish = {
        type: 'publish',
        id,
        dup,
        qos,
        retain,
        topic,
        payload,
        properties,
        expirySeconds,
        subscriptionIds,
      }
      const isTooLarge = maximumPacketSize < Infinity && publishLength(packet) > maximumPacketSize
      if (message.unfit !== undefined && !isWithdrawn) this.needs.reportUnfit(message)
      const obstacle = message.unfit === 'topic' ? 'unfit' : isTooLarge ? 'too-large' : undefined
      if (obstacle !== undefined || isWithdrawn || (!dup && (left ?? 0) < 0)) {
        if (dup) this.abandon(id)
        // Record an oversized message as done, or a later connection with a higher limit would get it out of order.
        if (isTooLarge && qos > 0 && this.#sent.length > 0) this.#sent.push({ ...next, state: 'done' })
        next.job?.settle(isWithdrawn ? 'done' : (obstacle ?? 'done'))
        continue
      }
      if (qos > 0) next.number = window.sent()
      if (qos > 0) this.#track(next, id, qos === 1 ? 'qos-1' : 'qos-2')
      else next.job?.settle('done')
      // Log a QoS 2 packet id before sending, or the next server would send the message again under another id.
      this.needs.send(packet, qos === 2 && !dup ? this.needs.logProgress() : noWait)
    }
  }

  endTurn(): void {
    for (let k = Math.max(0, this.#waited); k < this.#queue.length; k++) detach(this.#queue.at(k)!.message!)
    this.#waited = this.#queue.length
  }

  awaitsPubrec(id: number): boolean {
    return this.#inFlight.get(id)?.state === 'qos-2'
  }

  /** Unknown ids are ignored: they may be from an earlier connection. */
  acknowledged({ type, id, reason = 0 }: Acknowledgement): void {
    const delivery = this.#inFlight.get(id)
    const state = delivery?.state
    if (type === 'pubrec' && reason < reasons.unspecified) {
      // Ignore a PUBREC for a packet id of the previous connection until its message has been resent.
      if (delivery === undefined && this.#resumed.byId.has(id)) return
      if (state === 'qos-2') delivery!.state = 'received'
      // Log the PUBREC before PUBREL. Otherwise the client forgets the id, and the next server delivers the message
      // again.
      return this.needs.send({ type: 'pubrel', id }, this.needs.logProgress())
    }
    const expected = type === 'puback' ? 'qos-1' : type === 'pubrec' ? 'qos-2' : 'received'
    if (state !== expected) return
    delivery!.state = 'done'
    this.needs.window.acknowledged(delivery!.number)
    delivery!.job?.settle('done')
    this.moves++
    this.newestAcknowledged = Math.max(this.newestAcknowledged, delivery!.index || Infinity)
    this.#inFlight.delete(id)
    if (state !== 'qos-1' && delivery!.index > 0) this.#acknowledged.set(delivery!.index, true)
    // The stream skips a moved message, but the next connection's would not. A full list would stop delivery.
    if (delivery!.movedTo !== undefined && this.#acknowledged.size < maxAcknowledged / 2)
      this.#acknowledged.set(delivery!.movedTo, true)
    // Drop the acknowledged prefix here, since a session that logs no progress would otherwise keep it.
    while (this.#sent.first?.state === 'done') this.#acknowledged.delete(this.#sent.shift()!.index)
    if (state === 'qos-1') return
    this.#exactlyOnce--
    // Reuse the id only after the log has its release, or a repeated PUBREL could release a newer message.
    this.#retired.set(id, this.needs.logProgress())
  }

  /**
   * The progress mark: the index up to which every message is acknowledged.
   * @param position the index up to which the stream has been read
   */
  markAt(position: LogIndex): LogIndex {
    const sent = this.#sent.find(isOpen)?.index ?? Infinity
    const queued = this.#queue.find(isOpen)?.index ?? Infinity
    return Math.min(position, sent - 1, queued - 1, this.#truncatedTo)
  }

  /** The index before the first message above QoS 0 that has no packet id yet. */
  sentUpTo(position: LogIndex): LogIndex {
    for (const { id, index, qos } of this.#queue)
      if (id === 0 && index > 0 && qos > 0) return Math.min(index - 1, this.#truncatedTo)
    return Math.min(position, this.#truncatedTo)
  }

  /**
   * The log indexes in this range, ascending, of messages that the previous connection had in flight and that the
   * stream has not delivered again yet.
   */
  awaited(from: LogIndex, to: LogIndex): LogIndex[] {
    return this.#resumed.awaited(from, to)
  }

  /**
   * Stops tracking messages that were acknowledged out of order. A persistent session must not get them again after a
   * reconnect, so it forgets only those that its logged progress can summarise, by advancing `settledUpTo`.
   */
  compact(position: LogIndex): void {
    let upTo = position
    if (this.needs.isPersistent) {
      let last = 0
      for (const { index, state } of this.#sent) if (state === 'done') last = Math.max(last, index)
      for (const index of this.#acknowledged.keys()) last = Math.max(last, index)
      const mark = this.markAt(position)
      upTo = Math.min(last, this.sentUpTo(position))
      if (upTo > mark) this.#settledUpTo = Math.max(this.#settledUpTo, upTo)
      else upTo = mark
    }
    this.#sent.retain(({ index, state }) => state !== 'done' || index > upTo)
    for (const index of this.#acknowledged.keys()) if (index <= upTo) this.#acknowledged.delete(index)
  }

  /**
   * The session's progress for the log, with the in-flight packet ids in the order of sending.
   * @param isFinal also list the packet ids of all in-flight QoS 1 messages. If they are omitted, the next connection
   * still gets those messages, but under new ids.
   */
  progress(position: LogIndex, isFinal: boolean): ProgressRow {
    const mark = this.markAt(position)
    for (const index of this.#acknowledged.keys()) if (index <= mark) this.#acknowledged.delete(index)
    const acknowledged = new Set(this.#acknowledged.keys())
    if (isFinal)
      for (const { index, state } of this.#sent) if (state === 'done' && index > mark) acknowledged.add(index)
    const assigned: Assignment[] = []
    for (const {
      id,
      index,
      state,
      message,
      request,
      subscriptionIds,
      job,
      copy,
      movedTo,
    } of this.#inFlight.values()) {
      const comesAgain =
        request === undefined && (index === 0 || (copy === undefined && index > this.#settledUpTo))
      if (job !== undefined || (state === 'qos-1' && comesAgain && !isFinal)) continue
      const position =
        request !== undefined
          ? { index: message!.index, retained: message!.topic, identifier: subscriptionIds[0] }
          : { index: movedTo ?? index, ...(copy !== undefined && { identifier: copy }) }
      assigned.push({ id, state: state as Assignment['state'], ...position })
    }
    assigned.push(...this.#resumed.assignments)
    for (const { index, qos, copy } of this.#unsentCopies.keys())
      if (index > 0) assigned.push({ id: 0, state: qos === 1 ? 'qos-1' : 'qos-2', index, identifier: copy })
    return { mark, acknowledged: [...acknowledged], assigned }
  }

  /** What the client has acknowledged, for a merge. @param position the index up to which the stream has been read */
  reachedAt(position: LogIndex): Reached {
    const deliveries = [...this.#deliveries].filter(({ qos }) => qos !== 0)
    return {
      upTo: Math.min(Math.max(position, this.#settledUpTo), this.#truncatedTo),
      acknowledged: [...this.#acknowledged.keys()],
      unfinished: [
        ...deliveries.map((each) => [each.movedTo ?? each.index, each] as const),
        ...unfinishedOf(this.#resumed.assignments),
      ],
    }
  }

  /**
   * Messages that are truncated from the log get other indexes. Until the client acknowledges them, the session's
   * acknowledged position cannot pass `end`.
   */
  truncateTo(end: LogIndex): void {
    this.#settledUpTo = Math.min(this.#settledUpTo, end)
    for (const delivery of this.#deliveries) {
      if ((delivery.movedTo ?? 0) > end) delivery.movedTo = undefined
      if (delivery.request !== undefined) delivery.request.after = Math.min(delivery.request.after, end)
      if (delivery.index <= end) continue
      delivery.index = 0
      if (delivery.qos > 0) (this.#truncated ??= []).push([delivery, end])
    }
    for (const index of this.#acknowledged.keys()) if (index > end) this.#acknowledged.delete(index)
    for (const { id } of this.#resumed.takeBetween(end + 1, Infinity)) this.abandon(id)
  }

  #push(message: Stored, { qos, retain, subscriptionIds }: Match, index: LogIndex): Delivery {
    const delivery: Delivery = {
      qos,
      retain,
      subscriptionIds,
      message,
      index,
      copy: undefined,
      request: undefined,
      job: undefined,
      id: 0,
      number: 0,
      state: 'queued',
    }
    this.queuedBytes += message.payload.length
    this.#queue.push(delivery)
    return delivery
  }

  /** Queues a message, or one copy of it, as the previous connection had sent it or was about to. */
  #addResumed(message: Stored, match: Match, before: Assignment): void {
    const { id, identifier: copy } = before
    const { retain } = match.copies?.find((each) => identifierOf(each) === copy) ?? match
    const subscriptionIds = copy === undefined ? match.subscriptionIds : copy === 0 ? [] : [copy]
    const delivery = this.#push(message, { qos: qosOf(before), retain, subscriptionIds }, message.index)
    delivery.id = id
    delivery.copy = copy
    if (id === 0) this.#unsentCopies.set(delivery, true)
  }

  /** Call when a copy has left the queue. From then on, the progress must tell which of its message's copies remain. */
  #copyLeft(left: Delivery): void {
    if (this.#unsentCopies.delete(left) || left.index === 0) return
    for (let k = 0; this.#queue.at(k)?.index === left.index; k++) {
      const next = this.#queue.at(k)!
      if (next.id === 0 && next.qos > 0) this.#unsentCopies.set(next, true)
    }
  }

  /** A resumed message that awaits only PUBCOMP is in flight without having been sent on this connection. */
  get #deliveries(): Set<Delivery> {
    return new Set([...this.#sent, ...this.#inFlight.values(), ...this.#queue])
  }

  get #truncatedTo(): LogIndex {
    if (this.#truncated === undefined) return Infinity
    const isEmpty = this.#queue.length === 0
    this.#truncated = this.#truncated.filter(([{ state }]) =>
      state === 'queued' ? !isEmpty : state !== 'done',
    )
    return this.#truncated.reduce((lowest, [, end]) => Math.min(lowest, end), Infinity)
  }

  /** @returns whether another message can be tracked */
  #ensureCapacity(span: number): boolean {
    if (this.#hasCapacity(span)) return true
    this.compact(this.#position)
    // `compact` may free nothing while a message that was truncated from the log is unacknowledged. If the list is
    // still full, forget the acknowledged QoS 1 messages, which may then repeat on the next connection.
    // QoS 2 messages must not repeat, so they stay.
    if (this.#sent.length >= maxSpan) this.#sent.retain(({ qos, state }) => state !== 'done' || qos === 2)
    return this.#hasCapacity(span)
  }

  #hasCapacity(span: number): boolean {
    return this.#sent.length < span && this.#acknowledged.size < maxAcknowledged
  }

  #track(delivery: Delivery, id: number, state: Assignment['state']): void {
    delivery.id = id
    delivery.state = state
    this.#resumed.byId.delete(id)
    this.#inFlight.set(id, delivery)
    if (state !== 'received') this.#sent.push(delivery)
    if (state !== 'qos-1') this.#exactlyOnce++
  }

  #release({ id, index, retained, identifier }: Assignment, after: PendingEntry): void {
    const delivery = retained === undefined ? { index, copy: identifier } : { index: 0 }
    this.#track({ ...delivery, number: 0 } as Delivery, id, 'received')
    this.needs.send({ type: 'pubrel', id }, after)
  }

  #freeRetired(): void {
    for (const [id, pending] of this.#retired) {
      if (!this.needs.isCommitted(pending)) break
      this.#retired.delete(id)
    }
  }

  /** The next free packet id, or undefined if all are in use or wait for a commit. */
  #freeId(): number | undefined {
    if (this.#retired.size > 0) this.#freeRetired()
    if (this.#retired.size + this.#resumed.byId.size + this.#inFlight.size >= maxId) return undefined
    do this.#lastId = (this.#lastId % maxId) + 1
    while (
      this.#inFlight.has(this.#lastId) ||
      this.#resumed.byId.has(this.#lastId) ||
      this.#retired.has(this.#lastId)
    )
    return this.#lastId
  }
}
