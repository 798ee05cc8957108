/**
 * Delivery to one client: its queue, packet ids and window. A packet that lets the client forget something leaves only
 * once the log has committed that fact.
 */
import type { LogIndex } from '@jwp/protocol'
import {
  noWait,
  type Assignment,
  type ProgressRow,
  type PendingEntry,
  type SubscriptionOptions,
} from '../../broker/services.js'
import { Fifo } from './fifo.js'
import { LazyMap } from './lazy-map.js'
import { expirySecondsOf, type Stored } from './messages.js'
import {
  publishLength,
  reasons,
  type Acknowledgement,
  type OutgoingPublish,
  type ServerPacket,
} from './packets.js'
import type { Match } from './subscriptions.js'

export interface SendingNeeds {
  readonly receiveMaximum: number
  readonly maximumPacketSize: number
  /** Queues a packet behind the earlier ones. */
  send(packet: ServerPacket, after: PendingEntry): void
  /** Logs `progress` in this turn, if the session is persistent. */
  logProgress(): PendingEntry
  isCommitted(pending: PendingEntry): boolean
  /** It has been purged, or the current ACLs deny it. */
  isWithdrawn(message: Stored): boolean
}

export interface Delivery extends Match {
  /** Without its payload once it is sent, so that a client that never acknowledges holds little memory. */
  message: Stored
  /** Its log index in the stream. 0: it has none, as a retained message, or after the log was truncated. */
  index: LogIndex
  readonly isRetainedCopy: boolean
  /** Only of a job, which its group keeps track of instead of the session's progress. */
  readonly onDone?: (isTooLarge: boolean) => void
  id: number
  state: 'queued' | Assignment['state'] | 'done'
}

/** Messages in flight, for clients that set no lower limit. Each QoS 2 message is in every progress entry. */
const maxInFlight = 1_024
const maxExactlyOnce = 128
/** Sending stops this many messages after the oldest unacknowledged one, which bounds the exceptions. */
const maxSpan = 4_096
/** Acknowledged messages beyond the mark add up over connections, and must fit a progress entry. */
const maxAcknowledged = 32_768
/** Both limits, while the client's user has no room for more. */
export const leastWindow = 8
const maxId = 65_535
const nothing = new Uint8Array(0)

export const unsent = (
  { topic, index }: Pick<Stored, 'index' | 'topic'>,
  { qos, identifier }: SubscriptionOptions,
  after: LogIndex,
): Assignment => ({ id: 0, state: qos === 1 ? 'qos-1' : 'qos-2', index, retained: topic, identifier, after })

export class Sending {
  readonly #queue = new Fifo<Delivery>()
  /** From the oldest unacknowledged message on, in order. */
  readonly #sent = new Fifo<Delivery>()
  readonly #inFlight = new Map<number, Delivery>()
  #exactlyOnce = 0
  /** From the previous connection, until the stream brings them again. */
  readonly #acknowledged: Set<LogIndex>
  readonly #resumed = new LazyMap<number, Assignment>()
  readonly #resumedAt = new LazyMap<LogIndex, Assignment>()
  /** Released ids, which are free once that is committed. */
  readonly #retired = new LazyMap<number, PendingEntry>()
  #lastId: number
  /** Unacknowledged messages that were truncated from the log, each with the index that the log was truncated to. */
  #truncated: (readonly [Delivery, end: LogIndex])[] = []
  /** The first of the queue, which were read in an earlier turn and may have been withdrawn since. */
  #waited = 0
  queuedBytes = 0

  /** @param seed differs between connections, so that a late acknowledgement matches no new message */
  constructor(
    private readonly needs: SendingNeeds,
    { acknowledged, assigned }: Omit<ProgressRow, 'mark'>,
    seed: number,
  ) {
    this.#lastId = seed % maxId
    this.#acknowledged = new Set(acknowledged)
    for (const assignment of assigned) {
      if (assignment.id === 0) continue
      this.#resumed.set(assignment.id, assignment)
      if (assignment.retained === undefined) this.#resumedAt.set(assignment.index, assignment)
      if (assignment.state === 'received') this.#release(assignment, noWait)
    }
  }

  get queued(): number {
    return this.#queue.length
  }

  get inFlight(): number {
    return this.#inFlight.size
  }

  /** Messages from the oldest unacknowledged one on. */
  get tracked(): number {
    return this.#sent.length
  }

  /** Whether the previous connection had this message in flight. */
  isResumed(index: LogIndex): boolean {
    return this.#resumedAt.has(index)
  }

  /** The retained messages above QoS 0 that wait in the queue, each after the message before it. */
  *unsentRetained(): Generator<Assignment> {
    let after = 0
    for (const { id, qos, index, message, isRetainedCopy, subscriptionIds } of this.#queue) {
      after = Math.max(after, index)
      if (isRetainedCopy && id === 0 && qos > 0)
        yield unsent(message, { qos, identifier: subscriptionIds[0] }, after)
    }
  }

  /** @param id of the previous connection, for a retained message */
  add(message: Stored, match: Match, isRetainedCopy = false, id = 0): void {
    const index = isRetainedCopy ? 0 : message.index
    const before = index === 0 ? this.#resumed.get(id) : this.#resumedAt.get(index)
    if (this.#acknowledged.has(index) || before?.state === 'received') return
    this.#resumedAt.delete(index)
    const qos = before === undefined ? match.qos : before.state === 'qos-1' ? 1 : 2
    const { retain, subscriptionIds } = match
    this.queuedBytes += message.payload.length
    this.#queue.push({
      qos,
      retain,
      subscriptionIds,
      message,
      index,
      isRetainedCopy,
      id: before?.id ?? 0,
      state: 'queued',
    })
  }

  /** At QoS 0 or 1. */
  addJob(message: Stored, match: Match, onDone: (isTooLarge: boolean) => void): void {
    this.queuedBytes += message.payload.length
    this.#queue.push({ ...match, message, index: 0, isRetainedCopy: false, onDone, id: 0, state: 'queued' })
  }

  /** The stream has come this far, so earlier assignments that have not come again were purged or are denied. */
  reached(position: LogIndex): void {
    for (const [index, assignment] of this.#resumedAt) {
      if (index > position) continue
      this.#resumedAt.delete(index)
      if (assignment.state !== 'received') this.abandon(assignment.id)
    }
  }

  /** Frees the id of a message that cannot be sent again. The client may have it. */
  abandon(id: number): void {
    const assignment = this.#resumed.get(id)
    if (assignment === undefined) return
    if (assignment.state === 'qos-2') this.#release(assignment, this.needs.logProgress())
    else this.#resumed.delete(id)
  }

  /**
   * Sends what the window allows.
   * @param span a lower limit of `tracked`
   */
  pump(unixMs: number, span = maxSpan): void {
    const { receiveMaximum, maximumPacketSize } = this.needs
    for (let next = this.#queue.first; next !== undefined; next = this.#queue.first) {
      const { message, qos, retain, subscriptionIds } = next
      const dup = next.id !== 0
      const isFull =
        this.#inFlight.size >= Math.min(receiveMaximum, maxInFlight) ||
        this.#sent.length >= (dup ? maxSpan : span) ||
        (!dup && this.#acknowledged.size >= maxAcknowledged)
      if (qos > 0 && (isFull || (qos === 2 && this.#exactlyOnce >= maxExactlyOnce))) return
      const id = qos === 0 || dup ? next.id : this.#freeId()
      if (id === undefined) return
      this.#queue.shift()
      const isWithdrawn = this.#waited-- > 0 && this.needs.isWithdrawn(message)
      this.queuedBytes -= message.payload.length
      if (qos > 0 && message.payload.length > 0)
        next.message = { ...message, payload: nothing, properties: undefined }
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
      if (isTooLarge || isWithdrawn || (!dup && (left ?? 0) < 0)) {
        if (dup) this.abandon(id)
        // Otherwise a later connection with a higher limit would get it out of order.
        if (isTooLarge && qos > 0 && this.#sent.length > 0) this.#sent.push({ ...next, state: 'done' })
        next.onDone?.(isTooLarge && !isWithdrawn)
        continue
      }
      if (qos > 0) this.#track(next, id, qos === 1 ? 'qos-1' : 'qos-2')
      else next.onDone?.(false)
      // Otherwise the next server would send it under another id, as a new message.
      this.needs.send(packet, qos === 2 && !dup ? this.needs.logProgress() : noWait)
    }
  }

  endTurn(): void {
    this.#waited = this.#queue.length
  }

  /** Unknown ids are ignored: they may be from an earlier connection. */
  acknowledged({ type, id, reason = 0 }: Acknowledgement): void {
    const delivery = this.#inFlight.get(id)
    const state = delivery?.state
    if (type === 'pubrec' && reason < reasons.unspecified) {
      // An id of the previous connection is answered once its message has been sent again.
      if (delivery === undefined && this.#resumed.has(id)) return
      if (state === 'qos-2') delivery!.state = 'received'
      // Otherwise the client forgets the id, and the next server delivers the message again.
      return this.needs.send({ type: 'pubrel', id }, this.needs.logProgress())
    }
    const expected = type === 'puback' ? 'qos-1' : type === 'pubrec' ? 'qos-2' : 'received'
    if (state !== expected) return
    delivery!.state = 'done'
    delivery!.onDone?.(false)
    this.#inFlight.delete(id)
    if (state !== 'qos-1' && delivery!.index > 0) this.#acknowledged.add(delivery!.index)
    // The mark passes these, and a session that logs no progress must forget them too.
    while (this.#sent.first?.state === 'done') this.#acknowledged.delete(this.#sent.shift()!.index)
    if (state === 'qos-1') return
    this.#exactlyOnce--
    // Otherwise a repeated PUBREL could release a newer message under this id.
    this.#retired.set(id, this.needs.logProgress())
  }

  /** Everything up to the result is acknowledged. @param position up to where the stream has been read */
  markAt(position: LogIndex): LogIndex {
    let mark = position
    for (const list of [this.#sent, this.#queue])
      for (const { index, state, qos } of list) {
        if (index === 0 || qos === 0 || state === 'done' || state === 'received') continue
        mark = Math.min(mark, index - 1)
        break
      }
    return Math.min(mark, this.#truncatedTo)
  }

  /** The index before the first message above QoS 0 that has no packet id yet. */
  sentUpTo(position: LogIndex): LogIndex {
    for (const { id, index, qos } of this.#queue)
      if (id === 0 && index > 0 && qos > 0) return Math.min(index - 1, this.#truncatedTo)
    return Math.min(position, this.#truncatedTo)
  }

  /** Whether a message that the previous connection had in flight is in this range, and has not come again. */
  awaits(from: LogIndex, to: LogIndex): boolean {
    return [...this.#resumedAt].some(
      ([index, { state }]) => from <= index && index <= to && state !== 'received',
    )
  }

  /** The assignments are in the order of sending. @param isFinal include QoS 1, which may otherwise repeat */
  progress(position: LogIndex, isFinal: boolean): ProgressRow {
    const mark = this.markAt(position)
    for (const index of this.#acknowledged) if (index <= mark) this.#acknowledged.delete(index)
    const acknowledged = new Set(this.#acknowledged)
    if (isFinal)
      for (const { index, state } of this.#sent) if (state === 'done' && index > mark) acknowledged.add(index)
    const assigned: Assignment[] = []
    for (const { id, index, state, message, isRetainedCopy, subscriptionIds, onDone } of isFinal ||
    this.#exactlyOnce > 0
      ? this.#inFlight.values()
      : []) {
      if (onDone !== undefined || (state === 'qos-1' && !isFinal)) continue
      const position = isRetainedCopy
        ? { index: message.index, retained: message.topic, identifier: subscriptionIds[0] }
        : { index }
      assigned.push({ id, state: state as Assignment['state'], ...position })
    }
    return { mark, acknowledged: [...acknowledged], assigned: [...assigned, ...this.#resumed.values()] }
  }

  /** Truncated messages get other indexes. Until they are acknowledged, the mark stays before them. */
  truncateTo(end: LogIndex): void {
    for (const delivery of [...this.#sent, ...this.#queue]) {
      if (delivery.index <= end) continue
      delivery.index = 0
      if (delivery.qos > 0) this.#truncated.push([delivery, end])
    }
    for (const index of this.#acknowledged) if (index > end) this.#acknowledged.delete(index)
    for (const [index, assignment] of this.#resumedAt) {
      if (index <= end) continue
      this.#resumedAt.delete(index)
      if (assignment.state !== 'received') this.abandon(assignment.id)
    }
  }

  get #truncatedTo(): LogIndex {
    const isEmpty = this.#queue.length === 0
    this.#truncated = this.#truncated.filter(([{ state }]) =>
      state === 'queued' ? !isEmpty : state !== 'done',
    )
    return this.#truncated.reduce((lowest, [, end]) => Math.min(lowest, end), Infinity)
  }

  #track(delivery: Delivery, id: number, state: Assignment['state']): void {
    delivery.id = id
    delivery.state = state
    this.#resumed.delete(id)
    this.#inFlight.set(id, delivery)
    if (state !== 'received') this.#sent.push(delivery)
    if (state !== 'qos-1') this.#exactlyOnce++
  }

  #release({ id, index, retained }: Assignment, after: PendingEntry): void {
    const streamIndex = retained === undefined ? index : 0
    this.#track({ index: streamIndex, isRetainedCopy: false } as Delivery, id, 'received')
    this.needs.send({ type: 'pubrel', id }, after)
  }

  /** Undefined: all ids wait for the log. */
  #freeId(): number | undefined {
    for (const [id, pending] of this.#retired) {
      if (!this.needs.isCommitted(pending)) break
      this.#retired.delete(id)
    }
    if (this.#retired.size + this.#resumed.size + this.#inFlight.size >= maxId) return undefined
    do this.#lastId = (this.#lastId % maxId) + 1
    while (
      this.#inFlight.has(this.#lastId) ||
      this.#resumed.has(this.#lastId) ||
      this.#retired.has(this.#lastId)
    )
    return this.#lastId
  }
}
