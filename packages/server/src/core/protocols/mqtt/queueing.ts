/**
 * Moves a session's stream and retained messages into its send queue, in order, and pauses the stream while the queue
 * is long. Messages that exceed the user's quota stay in the log, and are read again later.
 */
import { isExactFilter, LogRun, type LogIndex, type RetainedRow } from '@jwp/protocol'
import type { MessageBatch } from '../../broker/common/stream-event.js'
import { heapCosts, type Assignment } from '../../broker/services.js'
import type { ClientState } from '../../broker/common/client-state.js'
import { Fifo } from './fifo.js'
import { isLiveOnly, type Stored } from './messages.js'
import type { MqttNeeds } from './needs.js'
import { costsUs } from './pace.js'
import type { QoS } from './packets.js'
import { minWindow, type Sending } from './sending.js'
import type { Match } from './subscriptions.js'
import type { RetainedRequest, UnsentRetained } from './unsent-retained.js'

/** Reading from the log pauses while this many messages, or bytes, are waiting in the client's send queue. */
const holdAt = 1_024
const holdAtBytes = 1_048_576
/** A client may queue this many bytes regardless of its quota, so that it makes progress. */
const leastBytes = 8_192
/** Retained messages that may wait for one client. */
const maxRetained = 1_000_000

/**
 * The retained messages to send for a new subscription. They wait until the session's messages from before that
 * subscription have been queued.
 */
interface RetainedRows {
  readonly request: RetainedRequest
  readonly rows: readonly RetainedRow[]
  /** For a message resumed from the previous connection: its packet id, or 0 if it had not been sent. */
  readonly resumedId: number | undefined
  taken: number
}

export class Queueing {
  readonly #retained = new Fifo<RetainedRows>()
  #retainedCount = 0
  /** Queueing stopped at this index although the stream delivered more, so the stream must be rewound to it. */
  #stoppedAt: LogIndex | undefined
  /** The bytes left of the user's quota: read at the start of each step, and reduced as messages are queued. */
  #bytesLeft = 0
  #isHeld = false
  /** The bytes last charged to the quota. */
  #countedBytes = 0

  /** @param outgoing packets that have left the send queue, but cannot be written until a log entry is committed */
  constructor(
    private readonly needs: MqttNeeds,
    private readonly client: ClientState,
    private readonly sending: Sending,
    private readonly outgoing: { readonly length: number },
  ) {}

  /** Everything up to here is queued or sent. Undefined: the client has no stream. */
  get position(): LogIndex | undefined {
    return this.#stoppedAt ?? this.needs.streams.position(this.client.id)
  }

  get isIdle(): boolean {
    return this.#waiting + this.#retained.length === 0 && this.#stoppedAt === undefined
  }

  get hasRetained(): boolean {
    return this.#retained.length > 0
  }

  /** Retained messages that are not in the send queue yet. */
  get waitingRetained(): number {
    return this.#retainedCount - (this.#retained.first?.taken ?? 0)
  }

  /** How many more retained messages may wait for this client. */
  get retainedCapacity(): number {
    return maxRetained - this.#retainedCount
  }

  /**
   * Queues the stream's messages for the client, as far as the quota allows.
   * @param matchOf returns a message's delivery options, or undefined if the session does not get it
   */
  deliver(
    batches: readonly MessageBatch[],
    matchOf: (message: Stored, batch: MessageBatch) => Match | undefined,
  ): void {
    const { streams, decoding, pace } = this.needs
    if (this.#stoppedAt !== undefined) return
    // Ignore the quota for a single message to an idle client. Also ignore it while the stream is skipping duplicates
    // after a log truncation: reaching the quota rewinds the stream, which would then deliver those duplicates.
    const isSingle = batches.length === 1 && batches[0]!.run.count === 1 && this.isIdle
    this.#bytesLeft = isSingle || streams.isDeduplicating(this.client.id) ? Infinity : this.#quotaLeft
    const most = this.#bytesLeft === Infinity ? Infinity : holdAt
    batches: for (const batch of batches) {
      pace.spend(costsUs.queueing(batch.run.count))
      for (const message of decoding.messagesOf(batch)) {
        const match = matchOf(message, batch)
        if (match === undefined) continue
        if (!this.#queueRetainedUpTo(message.index - 1, most) || !this.#canQueue) {
          this.#stoppedAt = message.index - 1
          break batches
        }
        this.#charge(message, match.copies?.length ?? 1)
        this.sending.add(message, match)
      }
    }
    this.account()
  }

  /** Leaves the messages from this index on in the log, to be read again. @returns false if that is impossible */
  postpone(first: LogIndex): boolean {
    if (this.needs.streams.isDeduplicating(this.client.id)) return false
    this.#stoppedAt ??= first - 1
    return true
  }

  expectRetained(request: RetainedRequest, rows: readonly RetainedRow[], resumedId?: number): void {
    if (rows.length === 0) return
    this.#retained.push({ request, rows, resumedId, taken: 0 })
    this.#countRetained(rows, 1)
  }

  /**
   * Schedules the retained messages that the previous connection did not finish, in their original order among the
   * other messages.
   */
  resumeRetained(
    assigned: readonly Assignment[],
    matching: (filter: string) => readonly RetainedRow[],
  ): void {
    let after = 0
    for (const { id, index, state, retained: filter, identifier, after: own = 0 } of assigned) {
      if (state === 'received') continue
      after = Math.min(Math.max(after, filter === undefined ? index : own), this.needs.commit.applied)
      if (filter === undefined) continue
      const request = { filter, after, options: { qos: state === 'qos-1' ? 1 : 2, identifier } }
      if (isExactFilter(filter)) {
        const row = this.#retainedAt(filter, index)
        if (row === undefined) this.sending.abandon(id)
        else this.expectRetained(request, [row], id)
      } else if (this.retainedCapacity >= 0) {
        // Take only the unsent messages that were retained before the subscription. Later ones arrive through normal
        // delivery.
        const rows = matching(filter).filter((row) => index <= row.index && row.index <= own)
        this.expectRetained(request, rows, id)
      }
    }
  }

  /** Adds the retained messages that have not been sent, and that a next connection could get. */
  listRetained(unsent: UnsentRetained): void {
    this.sending.listRetained(unsent)
    for (const { request, rows, resumedId = 0, taken } of this.#retained) {
      if (unsent.isFull) return
      if (resumedId !== 0 || request.options.qos === 0) continue
      for (let k = taken; k < rows.length; k++) if (!unsent.add(request, rows[k]!)) break
    }
  }

  /** Queues the retained messages that are due, as far as the quota allows. */
  fill(): void {
    if (this.#retained.length === 0) return
    this.#bytesLeft = this.#quotaLeft
    this.#queueRetainedUpTo(this.position ?? 0, holdAt)
  }

  /**
   * After a log truncation, pending retained messages wait only for the backlog up to `end`, since later indexes are
   * reused.
   */
  truncateTo(end: LogIndex): void {
    for (const { request } of this.#retained) request.after = Math.min(request.after, end)
  }

  /**
   * Charges the client's queued and in-flight messages to its user's memory quota.
   * @param leaving the number of packets that were just sent, and are still in memory
   */
  account(leaving = 0): void {
    const { queuedBytes, tracked } = this.sending
    const bytes = queuedBytes + (this.#waiting + tracked + leaving) * heapCosts.waitingMessage
    if (bytes !== this.#countedBytes) this.needs.connectionUsage.setQueued(this.client.id, bytes)
    this.#countedBytes = bytes
  }

  /**
   * Pauses or resumes the session's stream, according to the queue's length and the quota. Call after this turn's
   * packets have been sent.
   * @returns whether more messages can be queued at once
   */
  regulate(): boolean {
    if (this.isIdle && !this.#isHeld) return false
    const { streams } = this.needs
    const { id } = this.client
    const { queued, queuedBytes } = this.sending
    const isRetainedDue =
      this.#retained.length > 0 && this.#retained.first!.request.after <= (this.position ?? 0)
    const hasQuota = this.#quotaLeft > 0
    const isShort = this.#isShorterThan(hasQuota ? holdAtBytes : leastBytes)
    const isFull = queued >= holdAt || queuedBytes >= holdAtBytes || (!isShort && !hasQuota)
    const isHeld = isFull || isRetainedDue
    const wasStopped = this.#isHeld || this.#stoppedAt !== undefined
    if (this.#stoppedAt !== undefined) streams.rewind(id, this.#stoppedAt)
    this.#stoppedAt = undefined
    if (isHeld && !this.#isHeld) streams.hold(id)
    if (!isHeld && this.#isHeld) streams.release(id)
    this.#isHeld = isHeld
    return isRetainedDue ? isShort : wasStopped && !isHeld
  }

  get #waiting(): number {
    return this.sending.queued + this.outgoing.length
  }

  #isShorterThan(bytes: number): boolean {
    return this.#waiting < minWindow && this.sending.queuedBytes < bytes
  }

  get #canQueue(): boolean {
    return this.#bytesLeft > 0 || this.#isShorterThan(leastBytes)
  }

  /** The bytes left of the user's queue quota, rounded down. */
  get #quotaLeft(): number {
    return Math.floor(this.needs.quotas.mqttQueues.capacityFor(this.client.member!.username))
  }

  #charge({ payload }: Stored, copies: number): void {
    this.#bytesLeft -= copies * (heapCosts.waitingMessage + payload.length)
  }

  /** @returns whether all retained messages due by `position` were queued, with at most `most` messages in the queue */
  #queueRetainedUpTo(position: LogIndex, most: number): boolean {
    for (let next = this.#retained.first; next !== undefined && next.request.after <= position;) {
      const { queued, queuedBytes } = this.sending
      if (!this.#canQueue || queued >= most || (most < Infinity && queuedBytes >= holdAtBytes)) return false
      const row = next.rows[next.taken++]!
      if (this.needs.readingRights.mayReadPast(this.client.id, row.topic, row.index))
        this.#queueRetained(row, next)
      else this.sending.abandon(next.resumedId ?? 0)
      if (next.taken < next.rows.length) continue
      this.#countRetained(this.#retained.shift()!.rows, -1)
      next = this.#retained.first
    }
    return true
  }

  #queueRetained({ line: body, index, ...row }: RetainedRow, { request, resumedId }: RetainedRows): void {
    const { options } = request
    const run = LogRun.of({ kind: 'activity', body, ...row })
    const message = this.needs.decoding.messageAt(run, 0, index)
    if (resumedId === undefined ? message.lifetimeSeconds === 0 : resumedId === 0 && isLiveOnly(message))
      return
    const subscriptionIds = options.identifier === undefined ? [] : [options.identifier]
    const qos = Math.min(options.qos, message.qos) as QoS
    this.#charge(message, 1)
    this.sending.addRetained(message, { qos, retain: true, subscriptionIds }, request, resumedId ?? 0)
  }

  /** The topic's retained message with this index. If it has been replaced since, it is read from the log. */
  #retainedAt(topic: string, index: LogIndex): RetainedRow | undefined {
    const { retained, log, commit, policies } = this.needs
    const row = retained.of(topic)
    if (row?.index === index) return row
    const run = index > log.base && index <= commit.applied ? log.runFrom(index, index) : undefined
    if (run?.topic !== topic || run.retain !== 'keep') return undefined
    const { body: line, publisher, n, epoch, timestamp } = run.entryAt(0)
    return timestamp > policies.purgedUpTo(topic)
      ? { topic, line, publisher, n, epoch, index, timestamp }
      : undefined
  }

  #countRetained({ length }: readonly RetainedRow[], sign: 1 | -1): void {
    this.#retainedCount += sign * length
    this.needs.connectionUsage.add(this.client.id, sign * heapCosts.waitingRetained(length))
  }
}
