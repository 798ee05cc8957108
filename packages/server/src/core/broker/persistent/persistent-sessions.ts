/**
 * Projection of the sessions that any server can resume, by user and client id. It also decides which messages are void:
 * repeats of an exactly-once message, and wills that no longer count. In a merge by snapshot, the snapshot wins.
 */
import {
  asPublisherId,
  goneBodyShape,
  hasMeta,
  isRestoredTerm,
  metaOf,
  ticksPerMs,
  type LogEntry,
  type LogIndex,
  type LogRun,
  type Platform,
  type PublisherId,
  type Timestamp,
} from '@jwp/protocol'
import type { Restart } from '../../replication/log/log-projection.js'
import type { Log } from '../../replication/log/log.js'
import type { TurnTime } from '../../turn-time.js'
import { bodyOf, defined } from '../keyed-table.js'
import { commonIndex } from './positions.js'
import { isShared, operationsShape, type Operation, type OperationOf, type SessionRow } from './rows.js'
import { SessionRows } from './session-rows.js'

export interface PersistentSessionsNeeds {
  readonly platform: Pick<Platform, 'decodeUtf8'>
  readonly time: TurnTime
  readonly log: Pick<Log, 'lastOf'>
  /** A connection at this server was logged. */
  readonly onConnected: (home: PublisherId) => void
}

/** A client resends what was in flight right after it reconnects. */
const resendTicks = 10_000 * ticksPerMs
const maxResends = 8_192

interface At {
  readonly index: LogIndex
  readonly entry: Pick<LogEntry, 'epoch' | 'publisher' | 'timestamp'>
}

export class PersistentSessions extends SessionRows {
  readonly #needs: PersistentSessionsNeeds
  /** Indexes of messages that nobody gets. Each would be the first of its run. */
  readonly voids = new Set<LogIndex>()
  /** When this server applied the end of each offline session, by its monotonic clock. */
  readonly #endedMs = new Map<string, number>()
  /** Called when a session changes hands or ends; without a key after a snapshot. */
  onChanged: (key?: string) => void = () => undefined

  constructor(needs: PersistentSessionsNeeds) {
    super()
    this.#needs = needs
  }

  /** The servers that hold sessions and have not been declared gone. */
  *homes(): Generator<PublisherId> {
    for (const home of this.connectedAt.keys()) if (this.isHome(home)) yield asPublisherId(home)
  }

  isHome(server: string): boolean {
    return this.connectedAt.has(server) && this.get('', 'g', server) === undefined
  }

  /** Undefined if it ended before this server's snapshot. */
  endedMs(key: string): number | undefined {
    return this.#endedMs.get(key)
  }

  /** The filters that wait for messages up to this index, each with its cursor. */
  *pending(upTo: LogIndex): Generator<readonly [filter: string, cursor: LogIndex]> {
    for (const key of this.sessions.keys()) {
      const mark = this.get(key, 'p')?.mark ?? Infinity
      if (mark >= upTo) continue
      for (const [filter, { qos, after }] of this.all(key, 's'))
        if (qos > 0 && !isShared(filter)) yield [filter, Math.max(mark, after)]
    }
  }

  /** A message that names its connection is published after another kind of entry, so it begins a run. */
  applyActivities(run: LogRun, index: LogIndex): void {
    if (!hasMeta(run.bytes, run.start)) return
    const { session, stamp, receipt } = metaOf(run.bodyAt(0), this.#needs.platform)
    if (session === undefined || stamp === undefined) return
    const counts =
      receipt === undefined
        ? this.#takeWill(index, session, stamp, run.publisher)
        : this.#receive(index, session, stamp, receipt, run.firstTimestamp)
    if (!counts) this.voids.add(index)
  }

  apply(entry: LogEntry, index: LogIndex): void {
    const { platform } = this.#needs
    if (entry.kind === 'session')
      for (const operation of bodyOf(entry, operationsShape, platform) ?? [])
        this.#run(operation, { index, entry })
    else if (entry.kind === 'gone') {
      const { server, connections } = bodyOf(entry, goneBodyShape, platform) ?? {}
      if (server !== undefined && connections === undefined && this.isHome(server))
        this.set(index, '', ['g', server], index)
    } else if (entry.kind === 'marker' && isRestoredTerm(entry.epoch))
      // Clients have acknowledged things that the backup does not know of.
      for (const key of [...this.keys()]) this.deleteAll(index, key, 'h', 'p', 's', 'i', 'r', 'w', 'g')
  }

  override truncateTo(end: LogIndex): void {
    super.truncateTo(end)
    for (const index of this.voids) if (index > end) this.voids.delete(index)
  }

  override settle(base: LogIndex): void {
    super.settle(base)
    for (const index of this.voids) if (index <= base) this.voids.delete(index)
  }

  override restart(restart: Restart): void {
    super.restart(restart)
    this.voids.clear()
    this.#endedMs.clear()
  }

  endRestart(): void {
    this.onChanged()
  }

  #run(operation: Operation, at: At): void {
    const { index, entry } = at
    const { key, stamp } = operation
    if (operation.does === 'alive') return this.set(index, '', ['g', entry.publisher], undefined)
    if (operation.does === 'connect') return this.#connect(operation, at)
    if (operation.does === 'end' && !operation.keepsWill) this.set(index, key, ['w', stamp], undefined)
    const row = this.sessions.get(key)
    if (row === undefined) return
    const isHolder = row.stamp === stamp
    switch (operation.does) {
      case 'subscribe': {
        const { filter, qos, noLocal, retainAsPublished, identifier } = operation
        const after = this.get(key, 's', filter)?.after ?? commonIndex(this.#needs.log, operation.at, index)
        if (isHolder)
          this.set(index, key, ['s', filter], defined({ qos, noLocal, retainAsPublished, identifier, after }))
        return
      }
      case 'unsubscribe':
        return isHolder ? this.set(index, key, ['s', operation.filter], undefined) : undefined
      case 'release':
        // An old holder's release must not close an id that its successor uses.
        if (isHolder || this.get(key, 'i', operation.id)?.stamp === stamp)
          this.set(index, key, ['i', operation.id], undefined)
        return
      case 'progress':
        if (isHolder || row.previous === stamp) this.#progress(operation, index)
        return isHolder ? this.#forgetPrevious(index, key, row) : undefined
      case 'end':
        if (isHolder && row.endedAt === undefined)
          this.#end(at, key, { ...row, expiryMs: operation.expiryMs })
        else if (row.previous === stamp) this.#forgetPrevious(index, key, row)
        return
      case 'lose':
        if (isHolder && row.endedAt === undefined && operation.term === entry.epoch)
          this.#end(at, key, { ...row, previous: stamp })
        return
      case 'expire':
        if (isHolder && row.endedAt !== undefined) this.#delete(index, key)
    }
  }

  #connect(
    { key, stamp, isClean, will, username, clientId, expiryMs }: OperationOf<'connect'>,
    { index, entry }: At,
  ): void {
    const before = this.sessions.get(key)
    // A merge appends old connections again.
    if (before !== undefined && before.stamp >= stamp) return
    const wasConnected = before !== undefined && before.endedAt === undefined
    const resumed = isClean || before?.expiryMs === 0 ? undefined : before
    for (const [its, row] of this.all(key, 'w')) {
      const isDue = resumed === undefined || row.delayMs === 0 || (row.dueAt ?? Infinity) <= entry.timestamp
      this.set(index, key, ['w', its], isDue ? { ...row, dueAt: entry.timestamp } : undefined)
    }
    if (resumed === undefined) this.deleteAll(index, key, 'p', 's', 'i', 'r')
    const mayBeLate = resumed !== undefined && (wasConnected || resumed.previous !== undefined)
    // Resends stay recorded through a series of failovers, and until a connection has ended in order.
    if (!mayBeLate || this.all(key, 'r').length > maxResends) this.deleteAll(index, key, 'r')
    this.set(index, key, ['h'], {
      ...{
        username,
        clientId,
        expiryMs,
        stamp,
        home: entry.publisher,
        createdBy: resumed?.createdBy ?? stamp,
      },
      ...(wasConnected && resumed !== undefined && { previous: before.stamp }),
      ...(mayBeLate && { resendsUntil: entry.timestamp + resendTicks }),
    })
    if (will !== undefined) this.set(index, key, ['w', stamp], will)
    if (resumed === undefined && expiryMs > 0)
      this.set(index, key, ['p'], { mark: index, acknowledged: [], assigned: [] })
    this.#forgetIfIdle(index, before?.home)
    this.#needs.onConnected(entry.publisher)
    this.onChanged(key)
  }

  #progress({ key, at, mark, acknowledged, assigned }: OperationOf<'progress'>, index: LogIndex): void {
    const common = commonIndex(this.#needs.log, at, index)
    this.set(index, key, ['p'], {
      mark: Math.min(mark, common),
      acknowledged: acknowledged.filter((each) => each <= common),
      assigned: assigned.map((each) => (each.index <= common ? each : { ...each, index: 0 })),
    })
  }

  #forgetPrevious(index: LogIndex, key: string, { previous, ...row }: SessionRow): void {
    if (previous === undefined || row.endedAt !== undefined) return
    this.set(index, key, ['h'], row)
    this.onChanged(key)
  }

  #end({ index, entry: { timestamp } }: At, key: string, row: SessionRow): void {
    const will = this.get(key, 'w', row.stamp)
    const dueAt = timestamp + Math.min(will?.delayMs ?? 0, row.expiryMs) * ticksPerMs
    if (will !== undefined) this.set(index, key, ['w', row.stamp], { ...will, dueAt })
    this.#endedMs.set(key, this.#needs.time.nowMs)
    if (row.expiryMs === 0) this.#delete(index, key)
    else this.set(index, key, ['h'], { ...row, endedAt: timestamp })
    this.#forgetIfIdle(index, row.home)
    this.onChanged(key)
  }

  /** Its wills stay until they are published. */
  #delete(index: LogIndex, key: string): void {
    this.#endedMs.delete(key)
    this.deleteAll(index, key, 'h', 'p', 's', 'i', 'r')
  }

  #forgetIfIdle(index: LogIndex, home: PublisherId | undefined): void {
    if (home !== undefined && !this.connectedAt.has(home)) this.set(index, '', ['g', home], undefined)
  }

  /** Only the first counts, and before it is due only one from its connection's server. */
  #takeWill(index: LogIndex, key: string, stamp: number, publisher: PublisherId): boolean {
    const will = this.get(key, 'w', stamp)
    if (will === undefined || (will.dueAt === undefined && this.sessions.get(key)?.home !== publisher))
      return false
    this.set(index, key, ['w', stamp], undefined)
    return true
  }

  /** @returns false for a repeat */
  #receive(
    index: LogIndex,
    key: string,
    stamp: number,
    [id, hash]: readonly [number, number],
    timestamp: Timestamp,
  ): boolean {
    const row = this.sessions.get(key)
    if (row === undefined || stamp < row.createdBy) return true
    const open = this.get(key, 'i', id)
    const resend = `${id}.${hash}`
    if (stamp === row.stamp) {
      this.set(index, key, ['i', id], { hash, stamp })
      if (timestamp < (row.resendsUntil ?? 0) && this.sizeOf(key) < 16 * maxResends)
        this.set(index, key, ['r', resend], stamp)
      return open?.hash !== hash
    }
    // It comes late from an earlier connection, and the client may have resent and released it since.
    if (open?.hash === hash || (this.get(key, 'r', resend) ?? 0) > stamp) return false
    if (open === undefined) this.set(index, key, ['i', id], { hash, stamp })
    return true
  }
}
