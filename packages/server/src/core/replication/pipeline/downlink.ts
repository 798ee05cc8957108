/**
 * Replicates the log to the children and tracks each child's progress.
 *
 * The root sends its whole log; other servers send only committed entries. So only the root and its children hold
 * entries that an election may truncate.
 */
import {
  bytesOf,
  countOf,
  inBatches,
  maxBatchBytes,
  type LinkId,
  type LogIndex,
  type LogRun,
  type ServerMessageOf,
} from '@jwp/protocol'
import { earliest } from '../../base/earliest.js'
import type { Shared } from '../../base/shared.js'
import { SharedSteps } from '../../base/turn-budget.js'
import type { Commit } from '../commit/commit.js'
import type { InSyncChildren } from '../commit/in-sync-children.js'
import type { StabilityDemand } from '../commit/stability-demand.js'
import type { StableIndex } from '../commit/stable-index.js'
import type { LevelGuard } from '../levels/level-guard.js'
import type { LinkTable } from '../links/link-table.js'
import type { LiveTraffic } from '../log/live-traffic.js'
import type { LogFollower } from '../log/log-follower.js'
import type { Log } from '../log/log.js'
import type { Child } from '../tree/child.js'
import type { RoleKeeper } from '../tree/role.js'
import type { ChildJoined, TreeListener } from '../tree/tree-listener.js'
import type { BatchReceipts } from './batch-receipts.js'
import { CatchUpWindow } from './catch-up-window.js'
import { baseSnapshot, SnapshotParts, type BaseSnapshotNeeds, type Snapshot } from './snapshot-parts.js'

/** LOG messages per child and turn, so that a lagging child does not starve the others. */
const batchesPerTurn = 4
/**
 * The rate at which a child is sent the on-disk log during light live traffic, whose latency a higher rate would raise.
 */
const coldStep = { bytes: 131_072, everyMs: 2 }
/**
 * Live traffic counts as light while one event-loop turn appends at most this much. It is far less than `coldStep`, so
 * that a child that is sent the log at that limited rate still catches up.
 */
const lightLoad = { entries: 8, bytes: 16_384 }

interface DueSnapshot {
  readonly index: LogIndex
  readonly whole: SharedSteps<Snapshot>
  /** The unsent parts, once `whole` is complete. */
  parts?: SnapshotParts
}

interface Cursor {
  readonly link: LinkId
  /** The child's snapshot, until it has been sent. It must precede any log entries. */
  snapshot: DueSnapshot | undefined
  /** The highest index sent. */
  sent: LogIndex
  /** The log was truncated below the child's end: it must be notified even if there are no new entries. */
  hasStaleTail: boolean
  /** The commit index that the child was last sent. */
  sentCommit: LogIndex
  /** While the child is paced, it is sent nothing before this time. */
  nextStepMs: number | undefined
  /** Flow control, until the child has been sent the whole log for the first time. */
  window: CatchUpWindow | undefined
}

export interface DownlinkNeeds extends Pick<Shared, 'options' | 'time' | 'turnBudget' | 'turnChanges'> {
  readonly links: Pick<LinkTable, 'get' | 'send'>
  readonly commit: Pick<Commit, 'index'>
  readonly stable: Pick<StableIndex, 'index'>
  readonly log: Pick<Log, 'base' | 'baseline' | 'coldEnd' | 'last' | 'mixedRunsBetween'>
  readonly role: Pick<RoleKeeper, 'isRoot'>
  readonly demand: Pick<StabilityDemand, 'upTo'>
  readonly clusterLevel: BaseSnapshotNeeds['clusterLevel']
  readonly host: BaseSnapshotNeeds['host']
  readonly liveTraffic: Pick<LiveTraffic, 'isRecent'>
  readonly receipts: Pick<BatchReceipts, 'take'>
  readonly inSync: Pick<InSyncChildren, 'awaitAck'>
  readonly levelGuard: Pick<LevelGuard, 'childCanRead'>
}

export class Downlink implements TreeListener, LogFollower {
  readonly #cursors = new Map<LinkId, Cursor>()
  #hasMore = false
  #nextStepMs: number | undefined
  /** The value of `end` at the previous flush. */
  #endBefore: LogIndex = 0
  /** Cached during one flush, since all up-to-date children get the same batch. */
  #lastBatch: { readonly from: LogIndex; readonly runs: readonly LogRun[] } | undefined

  constructor(private readonly needs: DownlinkNeeds) {}

  /** The highest index that may be sent to children. */
  get end(): LogIndex {
    const { role, log, commit } = this.needs
    return role.isRoot ? log.last : commit.index
  }

  /** An unblocked child has unsent data, so another turn is needed at once. */
  get hasMore(): boolean {
    return this.#hasMore
  }

  nextDeadlineMs(): number | undefined {
    return this.#nextStepMs
  }

  /** The highest index sent to this child. */
  sentTo(link: LinkId): LogIndex {
    return this.#cursors.get(link)?.sent ?? 0
  }

  /** The highest index sent to all children; Infinity without children. */
  sentToAll(): LogIndex {
    let lowest = Infinity
    for (const { sent } of this.#cursors.values()) lowest = Math.min(lowest, sent)
    return lowest
  }

  /** Whether all children were sent a commit index of at least `index`. */
  committedAtAll(index: LogIndex): boolean {
    return [...this.#cursors.values()].every(({ sentCommit }) => sentCommit >= index)
  }

  childJoined({ child: { link }, common, needsSnapshot }: ChildJoined): void {
    const { base } = this.needs.log
    const snapshot = needsSnapshot ? this.#snapshot() : undefined
    const sent = needsSnapshot ? base : common
    this.#cursors.set(link, {
      link,
      snapshot,
      sent,
      hasStaleTail: false,
      sentCommit: 0,
      nextStepMs: undefined,
      window: new CatchUpWindow(),
    })
  }

  childLost({ link }: Child): void {
    this.#cursors.delete(link)
  }

  /** The child has the log on its disk up to this index. */
  acknowledged(link: LinkId, index: LogIndex): void {
    const window = this.#cursors.get(link)?.window
    if (window?.fullUntilMs !== undefined) this.needs.turnChanges.noteTraffic()
    window?.acknowledged(index)
  }

  truncateTo(end: LogIndex): void {
    for (const cursor of this.#cursors.values()) {
      if (cursor.sent > end) cursor.hasStaleTail = true
      cursor.sent = Math.min(cursor.sent, end)
      cursor.sentCommit = Math.min(cursor.sentCommit, end)
      cursor.window &&= new CatchUpWindow()
    }
  }

  restartAt(): void {
    // Nothing to do: the children followed the replaced log, and are dropped.
  }

  /** Called at the end of a turn. */
  flush(): void {
    this.#hasMore = false
    this.#nextStepMs = undefined
    for (const cursor of this.#cursors.values()) {
      const peer = this.needs.links.get(cursor.link)
      if (peer === undefined || peer.blockedSinceMs !== undefined) continue
      if (cursor.snapshot === undefined || this.#sendPart(cursor, cursor.snapshot)) this.#flushTo(cursor)
    }
    this.#lastBatch = undefined
    this.#endBefore = this.end
  }

  /**
   * Creates a snapshot for a child that needs entries which our log has dropped. The entries after the snapshot are
   * retained until they have been sent to that child.
   */
  #snapshot(): DueSnapshot {
    const { base } = this.needs.log
    // Children that attach together, as after a partition, share one copy of the tables.
    const same = [...this.#cursors.values()].find(({ snapshot }) => snapshot?.index === base)
    return { index: base, whole: same?.snapshot?.whole ?? new SharedSteps(baseSnapshot(this.needs)) }
  }

  /** Sends one part per turn, since encoding thousands of rows is slow. Returns true after the last part. */
  #sendPart(cursor: Cursor, snapshot: DueSnapshot): boolean {
    const { links, options, turnBudget } = this.needs
    const step = turnBudget.run(snapshot.whole)
    if (step.done !== true) return false
    const parts = (snapshot.parts ??= new SnapshotParts(step.value, options.limits.snapshotRows))
    links.send(cursor.link, parts.next())
    if (parts.isDone) cursor.snapshot = undefined
    else this.#hasMore = true
    return parts.isDone
  }

  /** As many entries as fit in one LOG. */
  #batchBetween(from: LogIndex, to: LogIndex, maxBytes: number): readonly LogRun[] {
    if (from > to) return []
    if (this.#lastBatch?.from === from) return this.#lastBatch.runs
    const limits = { maxEntries: this.needs.options.limits.batchEntries, maxBytes }
    const [runs = []] = inBatches(this.needs.log.mixedRunsBetween(from, to), limits)
    this.#lastBatch = { from, runs }
    return runs
  }

  #isLoadLight(): boolean {
    const { log, commit, liveTraffic } = this.needs
    // Count uncommitted entries as load, besides the new ones. Their commit may be waiting for the lagging child, which
    // should then not be throttled.
    const after = Math.max(Math.min(this.#endBefore, commit.index), log.base)
    return (
      liveTraffic.isRecent &&
      this.end - after <= lightLoad.entries &&
      bytesOf([...log.mixedRunsBetween(after + 1, this.end)]) <= lightLoad.bytes
    )
  }

  #flushTo(cursor: Cursor): void {
    const { time, log } = this.needs
    const fullUntilMs = cursor.window?.fullUntilMs
    if (fullUntilMs !== undefined && time.nowMs < fullUntilMs) {
      this.#nextStepMs = earliest(this.#nextStepMs, fullUntilMs)
      return
    }
    if (fullUntilMs !== undefined) cursor.window = undefined
    const isFar = cursor.sent < log.coldEnd || cursor.nextStepMs !== undefined
    if (!isFar || !this.#isLoadLight()) {
      cursor.nextStepMs = undefined
      if (this.#send(cursor, batchesPerTurn, maxBatchBytes)) this.#hasMore = true
      return
    }
    if (time.nowMs >= (cursor.nextStepMs ?? 0))
      cursor.nextStepMs = this.#send(cursor, 1, coldStep.bytes) ? time.nowMs + coldStep.everyMs : undefined
    this.#nextStepMs = earliest(this.#nextStepMs, cursor.nextStepMs)
  }

  /** @returns whether more could be sent */
  #send(cursor: Cursor, batches: number, maxBytes: number): boolean {
    const { commit: committed, role, links, receipts, inSync, stable, demand, levelGuard } = this.needs
    const { end } = this
    for (let left = batches; left > 0; left--) {
      const runs = this.#batchBetween(cursor.sent + 1, end, maxBytes)
      if (!levelGuard.childCanRead(cursor.link, runs)) return false
      const from = cursor.sent + 1
      cursor.sent += countOf(runs)
      if (cursor.sent >= end) cursor.window = undefined
      cursor.window?.sent(runs, cursor.sent, this.needs.time.nowMs)
      // Cap the commit index at what this child has been sent. Otherwise the child could commit stale entries at the
      // end of its own log.
      const commit = Math.min(committed.index, cursor.sent)
      const cut = cursor.hasStaleTail && runs.length === 0
      cursor.hasStaleTail = false
      if (runs.length === 0 && commit <= cursor.sentCommit && !cut) return false
      cursor.sentCommit = commit
      if (runs.length > 0 && role.isRoot) inSync.awaitAck(cursor.link)
      const prompt = runs.length > 0 && from <= demand.upTo
      const ack = role.isRoot || cursor.window !== undefined
      const everywhere = stable.index
      const held = receipts.take(cursor.link)
      const message: ServerMessageOf<'LOG'> =
        held === undefined
          ? { type: 'LOG', from, runs, commit, ack, everywhere }
          : { type: 'LOG', from, runs, commit, ack, everywhere, held }
      links.send(
        cursor.link,
        prompt || cut ? { ...message, ...(prompt ? { prompt } : {}), ...(cut ? { cut } : {}) } : message,
      )
      if (cursor.sent >= end) return false
    }
    return true
  }
}
