/**
 * The replicated table of MQTT sessions, by user and client id, from which any server can resume a session. It also
 * decides which logged messages must not be delivered: duplicates and cancelled wills. When a snapshot replaces the
 * table, local changes that it lacks are not merged in.
 */
import {
  asPublisherId,
  goneBodyShape,
  isRestoredTerm,
  metaOf,
  ticksPerMs,
  type LogEntry,
  type LogIndex,
  type LogPosition,
  type LogRun,
  type PublisherId,
  type Timestamp,
} from '@jwp/protocol'
import { hasMetaMember, publisherAt, timestampAt, uniformEnd } from '@jwp/protocol/internal'
import type { Shared } from '../../base/shared.js'
import type { Restart, ReplicationServices } from '../../replication/services.js'
import { bodyOf, defined } from '../common/keyed-table.js'
import type { ConnectionListener } from '../common/connection-change.js'
import type { PendingFilter } from '../common/pending-filter.js'
import { commonIndex } from '../common/positions.js'
import { Voids } from '../common/voids.js'
import type { MembershipSweep } from '../presence/membership-sweep.js'
import { decodeChange } from '../retention/retained-merge.js'
import { InterruptedResends } from './interrupted-resends.js'
import { united } from './number-ranges.js'
import {
  deliveredTest,
  formerName,
  isSameRow,
  isShared,
  operationsShape,
  inFlightIndexes,
  type Operation,
  type OperationOf,
  type SessionRow,
  type SubscriptionRow,
  type WillRow,
} from './rows.js'
import { SessionRows } from './session-rows.js'
import { SupersededConnections } from './superseded-connections.js'
import { UnannouncedSessions } from './unannounced-sessions.js'
import { isSentAway, WillGraces } from './will-graces.js'

export interface PersistentSessionsNeeds
  extends Pick<Shared, 'options' | 'platform' | 'time'>, Pick<ReplicationServices, 'clusterLevel' | 'log'> {
  readonly sweep: Pick<MembershipSweep, 'heardOf'>
  readonly clientsTopic: ConnectionListener
}

/**
 * How long after a reconnect messages are recorded as possible resends. A client resends its in-flight messages
 * immediately.
 */
const resendTicks = 10_000 * ticksPerMs
const maxResends = 8_192
/** How long resend records are kept, since a crashed server may restart with the original messages on its disk. */
export const keepResendsMs = 86_400_000

/**
 * A shared empty list, to save memory: the lists in most progress rows are empty, and each row is kept as long as its
 * log entry.
 */
const none: readonly never[] = []

interface EntryContext {
  readonly index: LogIndex
  readonly entry: Pick<LogEntry, 'epoch' | 'publisher' | 'timestamp'>
}

export class PersistentSessions extends SessionRows {
  readonly voids = new Voids()
  readonly unannounced = new UnannouncedSessions()
  readonly interruptedResends = new InterruptedResends()
  readonly graces: WillGraces
  readonly #superseded: SupersededConnections | undefined
  /** When this server applied the end of each offline session, by its monotonic clock. */
  readonly #endedMs = new Map<string, number>()
  #lastRow: SubscriptionRow | undefined
  /**
   * Called when another connection takes over a session, or its connection ends. Called without a key after a snapshot.
   */
  onChanged: (key?: string) => void = () => undefined
  /** Called when a connection with a will begins a session under a client id that `isNewId`. */
  onNewWill: (key: string, topic: string, at: Timestamp) => void = () => undefined
  /** Called when an operator deletes the session of a connection. */
  onDeleted: (key: string, stamp: number) => void = () => undefined
  /** Called when the root ends a connection of a server that is gone. */
  onLost: (key: string, stamp: number) => void = () => undefined
  /** Called when a merge shows that the other side has published a will of a session that is connected. */
  onFalseWill: (key: string) => void = () => undefined

  constructor(private readonly needs: PersistentSessionsNeeds) {
    super()
    this.graces = new WillGraces(needs, (key) => this.sessions.get(key))
    this.#superseded = needs.options.strict && new SupersededConnections(needs.platform)
  }

  /** Only in strict mode. */
  get superseded(): SupersededConnections | undefined {
    return this.needs.options.strict && this.#superseded
  }

  /** The servers that hold sessions and have not been declared gone. */
  *ownerServers(): Generator<PublisherId> {
    for (const server of this.connectedAt.keys()) if (this.isOwnerServer(server)) yield asPublisherId(server)
  }

  isOwnerServer(server: string): boolean {
    return this.connectedAt.has(server) && this.get('', 'gone', server) === undefined
  }

  /**
   * When the session's connection ended, by the monotonic clock. Undefined if that was before this server's snapshot.
   */
  endedMs(key: string): number | undefined {
    return this.#endedMs.get(key)
  }

  /** Whether this client id has no session, and has not left a will when it was sent away. */
  isNewId(key: string): boolean {
    const hasGrace = ([stamp, will]: [string, WillRow]): boolean =>
      this.graces.sinceMs(key, Number(stamp), will) !== undefined
    return !this.sessions.has(key) && !this.all(key, 'will').some(hasGrace)
  }

  *pendingOf(key: string): Generator<PendingFilter> {
    const progress = this.get(key, 'progress')
    const mark = this.markOf(key)
    const sentUpTo = progress?.sentUpTo ?? 0
    const inFlight = sentUpTo > 0 ? inFlightIndexes(progress!) : []
    const current = this.all(key, 'subscription').map(([filter, { qos, after }]) => ({
      filter,
      qos,
      after,
      until: Infinity,
    }))
    for (const { filter, qos, after, until } of [...current, ...this.formerOf(key)]) {
      if (qos === 0 || isShared(filter)) continue
      if (inFlight.length > 0) yield [filter, mark, inFlight]
      if (until > sentUpTo) yield [filter, Math.max(mark, after, sentUpTo), 'reliable']
    }
  }

  /**
   * Detects duplicates and cancelled wills. In each series of messages with the same publisher, topic and retain flag,
   * only the first is checked: a will or a possible duplicate is published so that it begins a series. A QoS 1
   * message need not, so all messages are checked while any session may have resent some.
   */
  applyActivities(run: LogRun, first: LogIndex): void {
    this.superseded?.published(run)
    const checksAll = this.expectsResends && !this.#isOldEntry
    for (let k = 0; k < run.count; k = checksAll ? k + 1 : uniformEnd(run, k))
      if (this.#mayBeVoid(run.bytes, run.bodyStart(k)) && !this.#counts(run, k, first + k))
        this.voids.add(first + k)
  }

  /** Below feature level 7, QoS 1 resends began a series, and only those of resumed sessions were recorded. */
  get #isOldEntry(): boolean {
    return this.needs.clusterLevel.wasLoggedBelow(7)
  }

  #mayBeVoid(bytes: Uint8Array, start: number): boolean {
    return (
      hasMetaMember(bytes, start, 'stamp') || (this.expectsResends && hasMetaMember(bytes, start, 'origin'))
    )
  }

  #counts(run: LogRun, k: number, index: LogIndex): boolean {
    const { session, stamp, receipt, origin, resent } = metaOf(run.bodyAt(k), this.needs.platform)
    if (session === undefined) return true
    const timestamp = timestampAt(run, k)
    const isFirst =
      origin?.length !== 3 || this.#receiveResendable(index, session, origin, timestamp, resent === true)
    if (stamp === undefined) return isFirst
    const counts =
      receipt === undefined
        ? this.#takeWill(index, session, stamp, publisherAt(run, k))
        : this.#receive(index, session, stamp, receipt, resent === true ? 0 : timestamp)
    return isFirst && counts
  }

  apply(entry: LogEntry, index: LogIndex): void {
    const { platform } = this.needs
    if (entry.kind === 'session') {
      this.superseded?.heard(entry)
      for (const operation of bodyOf(entry, operationsShape, platform) ?? [])
        this.#run(operation, { index, entry })
    } else if (entry.kind === 'gone') {
      const { server, connections } = bodyOf(entry, goneBodyShape, platform) ?? {}
      if (server !== undefined && connections === undefined && this.isOwnerServer(server))
        this.set(index, '', ['gone', server], index)
    } else if (entry.kind === 'retained') {
      // The other side's log has dropped this will, but it is still that side's retained message.
      const line = decodeChange(entry.body, platform)?.message?.line
      const { session, stamp, receipt } = line === undefined ? {} : metaOf(line, platform)
      if (session !== undefined && stamp !== undefined && receipt === undefined) this.onFalseWill(session)
    } else if (entry.kind === 'marker' && isRestoredTerm(entry.epoch))
      // Delete all sessions after a restore, since clients may have acknowledged messages that the backup lacks.
      for (const key of [...this.keys()])
        this.deleteAll(
          index,
          key,
          'session',
          'progress',
          'moved',
          'subscription',
          'former',
          'receipt',
          'resend',
          'will',
          'gone',
          'watermark',
        )
  }

  override truncateTo(end: LogIndex): void {
    super.truncateTo(end)
    this.unannounced.clear()
    this.voids.keepOnly(0, end)
  }

  override settle(base: LogIndex): void {
    super.settle(base)
    this.voids.keepOnly(base, Infinity)
  }

  override restart(restart: Restart): void {
    super.restart(restart)
    this.voids.keepOnly(0, 0)
    this.unannounced.clear()
    this.#endedMs.clear()
  }

  endRestart(): void {
    this.onChanged()
  }

  #run(operation: Operation, at: EntryContext): void {
    const { index, entry } = at
    const { key, stamp } = operation
    if (operation.does === 'alive') {
      this.set(index, '', ['gone', entry.publisher], undefined)
      // The server may have died since it announced that it is alive. The root's liveness check skips servers marked as
      // gone, so it must check this one again.
      return this.needs.sweep.heardOf(entry.publisher)
    }
    if (operation.does === 'move') return this.#move(operation, at)
    if (operation.does === 'watermark') return this.#watermark(operation, at)
    this.unannounced.note(operation)
    if (operation.does === 'connect')
      return operation.isAgain === true ? this.#rejoin(operation, at) : this.#connect(operation, at)
    if (operation.does === 'end') this.superseded?.ended(entry.publisher, key, stamp)
    if (operation.does === 'end' && !operation.keepsWill) this.set(index, key, ['will', stamp], undefined)
    const row = this.sessions.get(key)
    if (operation.does === 'end' && isSentAway(operation.reason)) {
      // The client's next connection may have been logged first.
      const will = this.get(key, 'will', stamp)
      if (will?.dueAt !== undefined && row?.stamp !== stamp) this.graces.ended(will, operation.reason)
    }
    if (row === undefined) return
    const isHolder =
      'isAgain' in operation && operation.isAgain === true ? row.stamp <= stamp : row.stamp === stamp
    switch (operation.does) {
      case 'subscribe': {
        const { filter, qos, noLocal, retainAsPublished, identifier } = operation
        if (isHolder && operation.keepsFormer === true) this.#keepFormer(index, key, filter, operation.at)
        const after =
          this.get(key, 'subscription', filter)?.after ?? commonIndex(this.needs.log, operation.at, index)
        const options = { qos, noLocal, retainAsPublished, identifier, after }
        // Reuse the previous row object if it is equal, since the filters of one subscribe request usually have the same
        // options.
        if (!isSameRow(this.#lastRow, options)) this.#lastRow = defined(options)
        if (isHolder) this.set(index, key, ['subscription', filter], this.#lastRow)
        return
      }
      case 'unsubscribe':
        if (isHolder && operation.at !== undefined)
          this.#keepFormer(index, key, operation.filter, operation.at)
        return isHolder ? this.set(index, key, ['subscription', operation.filter], undefined) : undefined
      case 'release':
        // A late PUBREL from an old connection must not free a packet id that the session's newer connection uses.
        if (isHolder || this.get(key, 'receipt', operation.id)?.stamp === stamp)
          this.set(index, key, ['receipt', operation.id], undefined)
        return
      case 'progress':
        if (isHolder || row.previous === stamp)
          this.#progress(operation, at, isHolder && row.endedAt === undefined && row.home === entry.publisher)
        return isHolder ? this.#forgetPrevious(index, key, row) : undefined
      case 'end':
        if (operation.reason === 'session-deleted') this.onDeleted(key, stamp)
        if (isHolder && row.endedAt === undefined) {
          this.interruptedResends.ended(operation, row, entry.timestamp)
          this.#end(at, key, { ...row, expiryMs: operation.expiryMs }, operation.reason)
          if (operation.reason === 'messages-missed') this.unannounced.lost(key)
        } else if (row.previous === stamp) this.#forgetPrevious(index, key, row)
        return
      case 'lose':
        if (!(isHolder && row.endedAt === undefined && operation.term === entry.epoch)) return
        this.superseded?.add(key, row)
        this.onLost(key, stamp)
        return this.#end(at, key, { ...row, previous: stamp }, 'server-lost')
      case 'expire':
        if (isHolder && row.endedAt !== undefined) this.#delete(index, key)
    }
  }

  #connect(
    {
      key,
      stamp,
      isClean,
      will,
      username,
      clientId,
      expiryMs,
      keepsResends: areYoung = false,
    }: OperationOf<'connect'>,
    { index, entry }: EntryContext,
  ): void {
    const before = this.sessions.get(key)
    // Ignore an outdated connect that was appended to the log again when a partition healed.
    if (before !== undefined && before.stamp >= stamp) return
    const wasConnected = before !== undefined && before.endedAt === undefined
    const isNewId = this.isNewId(key)
    const resumed = isClean || before?.expiryMs === 0 ? undefined : before
    for (const [its, row] of this.all(key, 'will')) {
      const isDue = resumed === undefined || row.delayMs === 0 || (row.dueAt ?? Infinity) <= entry.timestamp
      const due = isDue ? { ...row, dueAt: entry.timestamp } : undefined
      if (due !== undefined) this.graces.replaced(key, Number(its), row, due)
      this.set(index, key, ['will', its], due)
    }
    if (resumed === undefined)
      this.deleteAll(index, key, 'progress', 'moved', 'subscription', 'former', 'receipt')
    else this.#detach(index, key)
    // Clients such as MQTT.js resend their messages into a clean session too.
    const resender = this.#isOldEntry ? resumed : before
    const mayBeLate = resender !== undefined && (wasConnected || resender.previous !== undefined)
    const resendsUntil = mayBeLate ? entry.timestamp + resendTicks : resender?.resendsUntil
    const keepsResends =
      resendsUntil !== undefined && (areYoung || entry.timestamp < resendsUntil + keepResendsMs * ticksPerMs)
    if (!keepsResends || this.all(key, 'resend').length > maxResends) this.deleteAll(index, key, 'resend')
    this.set(index, key, ['session'], {
      username,
      clientId,
      expiryMs,
      stamp,
      home: entry.publisher,
      createdBy: resumed?.createdBy ?? stamp,
      ...(wasConnected && resumed !== undefined && { previous: before.stamp }),
      ...(keepsResends && { resendsUntil }),
    })
    if (resumed === undefined && expiryMs > 0) this.unannounced.began(key, stamp)
    if (will !== undefined) this.set(index, key, ['will', stamp], will)
    if (will !== undefined && isNewId) this.onNewWill(key, will.topic, entry.timestamp)
    if (resumed === undefined && expiryMs > 0)
      this.set(index, key, ['progress'], { mark: index, acknowledged: [], assigned: [] })
    if (wasConnected && before.home !== entry.publisher) this.superseded?.add(key, before)
    this.superseded?.connected(key, stamp)
    if (wasConnected) {
      const isLost = before.home !== entry.publisher && this.get('', 'gone', before.home) !== undefined
      this.#announce(index, key, before, isLost ? 'server-lost' : 'taken-over', true)
    }
    this.#announce(index, key, this.sessions.get(key)!, undefined, true)
    this.#forgetIfIdle(index, before?.home)
    this.needs.sweep.heardOf(entry.publisher)
    this.onChanged(key)
  }

  /**
   * Restores a connection that the root had declared lost, unless another connection has come since, or the session has
   * expired.
   */
  #rejoin(
    { key, stamp, username, clientId, expiryMs }: OperationOf<'connect'>,
    { index, entry }: EntryContext,
  ): void {
    const before = this.sessions.get(key)
    if (before === undefined ? expiryMs > 0 : before.stamp !== stamp || before.previous !== stamp) return
    this.superseded?.rejoined(entry.publisher, key)
    const row = before ?? { username, clientId, expiryMs, stamp, home: entry.publisher, createdBy: stamp }
    this.set(
      index,
      key,
      ['session'],
      defined({ ...row, endedAt: undefined, reason: undefined, previous: undefined }),
    )
    if (before === undefined || before.endedAt !== undefined) this.#announce(index, key, row, undefined, true)
    const will = this.get(key, 'will', stamp)
    if (will !== undefined) this.set(index, key, ['will', stamp], defined({ ...will, dueAt: undefined }))
    this.#endedMs.delete(key)
    this.needs.sweep.heardOf(entry.publisher)
    this.onChanged(key)
  }

  /**
   * Records the acknowledged position that a server's up-to-date sessions share. Lagging sessions opt out of it in
   * earlier entries. If a partition merge has moved this entry into another log, those entries may be missing, so it is
   * ignored.
   */
  #watermark({ mark, at }: OperationOf<'watermark'>, { index, entry }: EntryContext): void {
    if (commonIndex(this.needs.log, at, index) === at.at(-1)?.[1] && this.connectedAt.has(entry.publisher))
      this.set(index, '', ['watermark', entry.publisher], mark)
  }

  /**
   * Copies the server's shared acknowledged position into the session's own row. Call before its connection ends or is
   * replaced.
   */
  #detach(index: LogIndex, key: string): void {
    if (this.get(key, 'progress')?.follows === true)
      this.set(index, key, ['progress'], { mark: this.markOf(key), acknowledged: none, assigned: none })
    this.#forgetMoved(index, key)
  }

  /** What a client has acknowledged stays true, so this applies even if the session has had a later connection. */
  #move({ key, stamp, at, mark, ranges, inFlight }: OperationOf<'move'>, { index }: EntryContext): void {
    const progress = this.get(key, 'progress')
    if (progress === undefined || stamp < (this.sessions.get(key)?.createdBy ?? Infinity)) return
    const common = commonIndex(this.needs.log, at, index)
    const indexes = new Map(inFlight.filter(([, movedTo]) => movedTo <= common))
    const assigned = progress.assigned.map((each) =>
      each.index === 0 && each.retained === undefined ? { ...each, index: indexes.get(each.id) ?? 0 } : each,
    )
    this.set(index, key, ['progress'], {
      ...progress,
      mark: Math.max(progress.mark, Math.min(mark, common)),
      assigned,
    })
    if (ranges.length === 0) return
    const before = this.get(key, 'moved')
    this.set(index, key, ['moved'], {
      ranges: united([...(before?.ranges ?? []), ...ranges]),
      until: Math.max(before?.until ?? 0, common === at.at(-1)?.[1] ? common : index),
    })
    this.#forgetMoved(index, key)
  }

  #forgetMoved(index: LogIndex, key: string): void {
    const moved = this.get(key, 'moved')
    if (moved !== undefined && moved.until <= this.markOf(key)) this.set(index, key, ['moved'], undefined)
  }

  #progress(
    { key, at, mark, acknowledged, assigned, sentUpTo, dropsFormer, follows }: OperationOf<'progress'>,
    { index, entry }: EntryContext,
    isConnected: boolean,
  ): void {
    const common = commonIndex(this.needs.log, at, index)
    const isFollowing = follows === true && isConnected && mark <= common
    if (isFollowing)
      this.set(index, '', ['watermark', entry.publisher], this.get('', 'watermark', entry.publisher) ?? 0)
    this.set(index, key, ['progress'], {
      mark: Math.min(mark, common),
      acknowledged: acknowledged.length === 0 ? none : acknowledged.filter((each) => each <= common),
      assigned:
        assigned.length === 0
          ? none
          : assigned.map((each) => (each.index <= common ? each : { ...each, index: 0 })),
      ...(sentUpTo !== undefined && { sentUpTo: Math.min(sentUpTo, common) }),
      ...(isFollowing && { follows }),
    })
    this.#forgetMoved(index, key)
    const isDelivered = dropsFormer === true ? deliveredTest(this.get(key, 'progress')!) : undefined
    for (const row of this.formerOf(key))
      if (row.until <= Math.min(mark, common) || isDelivered?.(row) === true)
        this.set(index, key, ['former', formerName(row)], undefined)
  }

  /** Ends a subscription at this position, and keeps it as a former subscription for its undelivered messages. */
  #keepFormer(index: LogIndex, key: string, filter: string, at: LogPosition): void {
    const row = this.get(key, 'subscription', filter)
    const until = commonIndex(this.needs.log, at, index)
    if (row === undefined || until <= row.after) return
    const former = { ...row, filter, until }
    this.set(index, key, ['former', formerName(former)], former)
    this.set(index, key, ['subscription', filter], undefined)
  }

  #forgetPrevious(index: LogIndex, key: string, row: SessionRow): void {
    if (row.previous === undefined || row.endedAt !== undefined) return
    this.set(index, key, ['session'], defined({ ...row, previous: undefined }))
    this.onChanged(key)
  }

  #end(
    { index, entry: { timestamp } }: EntryContext,
    key: string,
    row: SessionRow,
    reason: string | undefined,
  ): void {
    const will = this.get(key, 'will', row.stamp)
    const dueAt = timestamp + Math.min(will?.delayMs ?? 0, row.expiryMs) * ticksPerMs
    if (will !== undefined) {
      const due = { ...will, dueAt }
      this.graces.ended(due, reason)
      this.set(index, key, ['will', row.stamp], due)
    }
    this.#endedMs.set(key, this.needs.time.nowMs)
    this.#detach(index, key)
    if (row.expiryMs === 0) this.#delete(index, key)
    else
      this.set(index, key, ['session'], {
        ...row,
        endedAt: timestamp,
        ...(reason !== undefined && { reason }),
      })
    this.#announce(index, key, row, reason ?? 'unknown', false)
    this.#forgetIfIdle(index, row.home)
    this.onChanged(key)
  }

  #announce(
    index: LogIndex,
    session: string,
    { username, clientId, home: server }: SessionRow,
    reason: string | undefined,
    isOnline: boolean,
  ): void {
    this.needs.clientsTopic.changed({ index, username, clientId, session, server, reason, isOnline })
  }

  /** Deletes a session. Its wills stay until they are published. */
  #delete(index: LogIndex, key: string): void {
    this.#endedMs.delete(key)
    this.unannounced.forget(key)
    this.deleteAll(index, key, 'session', 'progress', 'moved', 'subscription', 'former', 'receipt', 'resend')
  }

  #forgetIfIdle(index: LogIndex, server: PublisherId | undefined): void {
    if (server === undefined || this.connectedAt.has(server)) return
    this.set(index, '', ['gone', server], undefined)
    this.set(index, '', ['watermark', server], undefined)
  }

  /**
   * Removes the stored will, and returns whether this publication of it is to be delivered. Only the first publication
   * is. While the will's connection is still open, only that connection's server may publish it.
   */
  #takeWill(index: LogIndex, key: string, stamp: number, publisher: PublisherId): boolean {
    const will = this.get(key, 'will', stamp)
    if (will === undefined) return false
    if (will.dueAt === undefined && this.sessions.get(key)?.home !== publisher) {
      this.onFalseWill(key)
      return false
    }
    this.set(index, key, ['will', stamp], undefined)
    return true
  }

  /**
   * Deduplicates a QoS 1 message. @returns false if it arrives late from an earlier connection, and the client has
   * resent it since
   * @param isMarked the message may be a resend itself
   */
  #receiveResendable(
    index: LogIndex,
    key: string,
    [stamp, id, hash]: readonly [number, number, number],
    timestamp: Timestamp,
    isMarked: boolean,
  ): boolean {
    const row = this.sessions.get(key)
    const isOldEntry = this.#isOldEntry
    if (row === undefined || (stamp < row.createdBy && isOldEntry)) return true
    const mayBeResend = isMarked && !isOldEntry
    if (stamp >= row.stamp) {
      const isRecorded = (mayBeResend ? 0 : timestamp) < (row.resendsUntil ?? 0)
      if (stamp === row.stamp && isRecorded && this.sizeOf(key) < maxResends)
        this.set(index, key, ['resend', `${id}.${hash}.1`], stamp)
      return true
    }
    const unused = `${id}.${hash}.1`
    const used = `${id}.${hash}.0`
    const resentBy = this.get(key, 'resend', unused) ?? 0
    // A client that fails over twice leaves a resend in a second server's queue. That copy is cancelled as well.
    if (mayBeResend && Math.max(resentBy, this.get(key, 'resend', used) ?? 0) > stamp) return false
    if (resentBy <= stamp) return true
    // Each resend cancels only one late original, since another may have had the same packet id and payload.
    this.set(index, key, ['resend', unused], undefined)
    if (!isOldEntry) this.set(index, key, ['resend', used], resentBy)
    return false
  }

  /**
   * Deduplicates a QoS 2 message. A message that arrives soon after a reconnect is also recorded as a possible resend.
   * @param timestamp the message's timestamp. Pass 0 for a message that is marked as a resend, so that it is recorded
   * however late it arrives.
   * @returns false for a duplicate
   */
  #receive(
    index: LogIndex,
    key: string,
    stamp: number,
    [id, hash]: readonly [number, number],
    timestamp: Timestamp,
  ): boolean {
    const row = this.sessions.get(key)
    if (row === undefined || stamp < row.createdBy) return true
    const open = this.get(key, 'receipt', id)
    const resend = `${id}.${hash}`
    if (stamp === row.stamp) {
      this.set(index, key, ['receipt', id], { hash, stamp })
      if (timestamp < (row.resendsUntil ?? 0) && this.sizeOf(key) < 16 * maxResends)
        this.set(index, key, ['resend', resend], stamp)
      return open?.hash !== hash
    }
    // This message comes late from an earlier connection. It is a duplicate if the client has resent it since, whether
    // or not its packet id has been released.
    if (open?.hash === hash || (this.get(key, 'resend', resend) ?? 0) > stamp) return false
    if (open === undefined) this.set(index, key, ['receipt', id], { hash, stamp })
    return true
  }
}
