/** Moves messages from the log to the archive, schedules eviction, and hands each write to the store. */
import { maxBatchBytes, type LogEntry, type LogIndex, type Timestamp } from '@jwp/protocol'
import type { OldEntries } from '../../replication/host.js'
import { type LogProjection, type Restart } from '../../replication/services.js'
import type { OldestBacklog } from '../durable/backlog.js'
import type { RetentionPolicy } from '../retention/policies.js'
import { MemoryFiles } from './segments/memory-files.js'
import type { Slice } from './storage/chunks.js'
import { Admission } from './eviction/admission.js'
import { Eviction } from './eviction/eviction.js'
import { Expiry, type ExpiryNeeds } from './eviction/expiry.js'
import type { Losses } from './loss/losses.js'
import { skippedTopicsAt } from './loss/skipped-topics.js'
import { StoreFiles } from './storage/store-files.js'
import { PendingFilters } from './eviction/pending-filters.js'
import { PendingSessions } from './eviction/pending-sessions.js'
import { PendingUsers } from './eviction/pending-users.js'
import { rangesOf, within, without, type Range } from './storage/ranges.js'
import { Removals } from './eviction/removals.js'
import { Rules } from './eviction/rules.js'

/** The most runs to judge and sort at once. */
const maxBatchRuns = 8_192
/** No further batch is added to a write once the write needs this share of the free disk space. */
const maxWriteShare = 1 / 8
const expireEveryMs = 1_000
/**
 * How long expiry pauses after a snapshot, since the following log may bring a policy that keeps the copied history.
 */
const catchUpMs = 30_000
/**
 * How often message ages are stored. After a crash, the ages of messages newer than the last write count from the
 * restart.
 */
const storeAgesEveryMs = 5_000
/** The additional delay before message ages are stored if there are no new messages. */
const storeIdleAgesAfterMs = 55_000

export interface ArchiverNeeds extends ExpiryNeeds {
  readonly losses: Pick<Losses, 'ofPending' | 'unfilled'>
}

export class Archiver implements LogProjection {
  readonly #removals: Removals
  readonly #eviction: Eviction
  readonly #expiry: Expiry
  readonly #durable = new PendingFilters()
  readonly #sessions: PendingSessions
  readonly #users: PendingUsers
  /** The missing history ranges that have already been reported to the operator. */
  #reported: readonly Range[] = []
  #nextHolesMs = 0
  #nextExpiryMs = 0
  #pausedUntilMs = 0
  #nextAgesMs = 0
  #storedAge = 0
  /**
   * The revision of the loss counts that was last written to the store. Undefined until the stored counts have been
   * read.
   */
  #storedLosses: number | undefined
  /** The policy versions of the last complete round of expiry, and of the current round. */
  #enforced = -1
  #enforcing = -1

  constructor(private readonly needs: ArchiverNeeds) {
    this.#sessions = new PendingSessions(needs.persistent, this.#durable)
    this.#users = new PendingUsers(needs.presence, needs.options.limits.offline)
    this.#removals = new Removals(needs)
    this.#eviction = new Eviction(needs, this.#removals)
    this.#expiry = new Expiry(needs, this.#removals)
  }

  /** Whether additions to the archive must wait, because a write is in progress or space must be freed first. */
  get isBusy(): boolean {
    const { archive } = this.needs
    return archive.isWriting || archive.store.needsSpace || this.#eviction.isOverCapacity
  }

  get capacity(): number {
    return this.#eviction.capacity
  }

  get oldestBacklog(): OldestBacklog {
    return this.#users.oldest
  }

  /** The disk's free space and its thresholds. Undefined without a disk, or if its size is unknown. */
  get disk(): { free: number; floor: number; reserve: number } | undefined {
    const { spareBytes: free } = this.needs.archive.store
    const { floorBytes: floor, reserveBytes } = this.#eviction.floor
    return free === Infinity ? undefined : { free, floor, reserve: Math.floor(reserveBytes) }
  }

  /**
   * By topic or filter, the index of the newest message that this server has lost although a subscriber is waiting for
   * it.
   */
  lacking(): Map<string, LogIndex> {
    return this.needs.losses.ofPending(this.#rules())
  }

  /** Archives the oldest entries of the log. @returns the index up to which the log may drop entries */
  archive(upTo: LogIndex, old: OldEntries): LogIndex {
    const { log, archive } = this.needs
    if (upTo <= log.base) return upTo
    const missing = without(rangesOf(log.lineageUpTo(upTo), log.base, upTo), archive.coverage)
    const covered = missing[0]?.from ?? upTo
    if (covered > log.base || archive.isWriting) return covered
    this.#eviction.watchDisk(
      () => this.#rules(),
      () => [...log.mixedRunsBetween(log.base + 1, upTo)].reduce((sum, run) => sum + run.byteLength, 0),
    )
    if (this.isBusy) return covered
    const admission = new Admission(this.needs, this.#rules(upTo, old), this.#eviction, this.#removals)
    // Eviction runs only after the write, so the write must fit in the space that is free now.
    const maxBytes = archive.topics.bytes + archive.store.spareBytes * maxWriteShare
    for (const range of missing)
      for (const [batch, slices] of this.#batchesOf(range))
        if (archive.topics.bytes <= maxBytes) archive.add(batch, admission.keep(slices), 'log')
    this.write()
    return archive.isWriting ? covered : upTo
  }

  tick(): void {
    const { archive, time, log, policies, lossLedger } = this.needs
    this.#resumeLosses()
    archive.ages.look(log.lastTimestamp, time.nowMs)
    if (archive.isWriting) return
    this.#eviction.watchDisk(() => this.#rules())
    if (time.nowMs >= this.#nextHolesMs) this.#reviewLosses()
    if (this.#eviction.isDue) this.#eviction.makeRoom(this.#rules())
    else if (archive.topics.all.size === 0) this.#finishEnforcing()
    else if (time.nowMs < this.#pausedUntilMs) this.#nextExpiryMs = this.#pausedUntilMs
    else if (this.#enforced !== policies.version || time.nowMs >= this.#nextExpiryMs) this.#expire()
    const areAgesDue =
      time.nowMs >= this.#nextAgesMs && (archive.ages.newest !== this.#storedAge || this.#areAgesStale)
    const isDue = areAgesDue || lossLedger.revision !== this.#storedLosses
    if (archive.hasChanged || (isDue && archive.files.isVolatile !== true)) return this.write()
    if (time.nowMs < (archive.store.nextMs ?? Infinity)) return
    archive.store.maintain(time.nowMs, this.#eviction.limit)
    if (archive.hasChanged) this.#flush()
  }

  nextDeadlineMs(): number | undefined {
    const { archive, time, policies } = this.needs
    if (archive.isWriting) return undefined
    const { nextMs } = archive.store
    const storeMs = nextMs === undefined ? undefined : Math.max(time.nowMs, nextMs)
    if (archive.topics.all.size === 0) return storeMs
    const isChanged = time.nowMs >= this.#pausedUntilMs && this.#enforced !== policies.version
    return isChanged || this.#eviction.isDue ? time.nowMs : Math.min(this.#nextExpiryMs, storeMs ?? Infinity)
  }

  /**
   * Stores the archive's staged changes, together with a step of the store's background work. With a disk, the write is
   * asynchronous, and ends with the `history-stored` input.
   */
  write(): void {
    this.needs.archive.store.maintain(this.needs.time.nowMs, this.#eviction.limit)
    this.#flush()
  }

  #flush(): void {
    const { archive, outbox, time, lossLedger } = this.needs
    const { files } = archive
    this.#resumeLosses()
    const write = archive.takeWrite(lossLedger.status)
    this.#storedLosses = lossLedger.revision
    this.#storedAge = archive.ages.newest
    this.#nextAgesMs = time.nowMs + storeAgesEveryMs
    if (files instanceof StoreFiles)
      return outbox.push({ type: 'store-history', write: files.translate(write) })
    if (!(files instanceof MemoryFiles && files.isVolatile))
      return outbox.push({ type: 'write-history', write })
    files.write(write)
    archive.written()
  }

  apply({ kind, epoch }: LogEntry, index: LogIndex): void {
    const { archive, log } = this.needs
    if (kind !== 'skip') return
    const origin = log.skipOriginAt(index)
    const topics = skippedTopicsAt(log, index)
    archive.skips.add(
      log.skippedAt(index).map((skip) => [epoch, index, ...skip]),
      origin && [[epoch, index, rangesOf(origin.lineage, origin.after, Infinity)]],
      topics && [[epoch, index, topics]],
    )
  }

  truncateTo(): void {
    this.needs.archive.ages.truncateTo(this.needs.log.lastTimestamp)
  }

  /**
   * Call when a snapshot replaces the log. If the two logs have diverged, discards the loss records and message ages
   * that refer to the old log's diverged part.
   */
  restart({ common, commonWithRoot = common, base }: Restart): void {
    const { archive, log, time } = this.needs
    this.#pausedUntilMs = time.nowMs + catchUpMs
    archive.revise()
    if (common >= log.base) return
    // Keep the loss records up to `commonWithRoot`, where the old log diverges from the root's. Entries up to there are
    // not archived again, so nothing would recreate those records.
    archive.topics.truncateTo(commonWithRoot)
    archive.forgotten.truncateTo(commonWithRoot)
    archive.ages.truncateTo(base.lastTimestamp)
  }

  /**
   * Whether an idle server should store the message ages. A reboot loses the time since the last write, which would
   * make expired messages readable again.
   */
  get #areAgesStale(): boolean {
    const { archive, logTopics, time } = this.needs
    return (
      time.nowMs >= this.#nextAgesMs + storeIdleAgesAfterMs &&
      (archive.topics.count > 0 || logTopics.heapBytes > 0)
    )
  }

  /** Restores the stored loss counts. The constructor cannot, because the current time is not known there. */
  #resumeLosses(): void {
    if (this.#storedLosses !== undefined) return
    const { archive, lossLedger } = this.needs
    this.#storedLosses = 0
    lossLedger.resume(archive.earlierLosses, archive.downtimeMs)
  }

  #expire(): void {
    const { time, policies } = this.needs
    if (this.#enforcing !== policies.version) this.#expiry.restart()
    this.#enforcing = policies.version
    this.#eviction.recount()
    const outcome = this.#expiry.advance(this.#rules())
    this.#nextExpiryMs = time.nowMs + (outcome === 'behind' ? 0 : expireEveryMs)
    if (outcome === 'ended') this.#finishEnforcing()
  }

  /** Every message that the current policies and purges remove is dead now, so a purge's erasure can begin. */
  #finishEnforcing(): void {
    const { archive, policies } = this.needs
    if (this.#enforced !== policies.version) archive.store.eraseSoon()
    this.#enforced = policies.version
  }

  #reviewLosses(): void {
    const { archive, log } = this.needs
    if (archive.skips.hasLongLists)
      archive.skips.forgetLongListsUpTo(Math.min(log.base, this.#rules().durable.oldestCursor))
    this.#reportHoles()
  }

  /**
   * Reports missing ranges as losses. A joining server may lack ranges that nothing needs, so an undamaged range counts
   * only if a subscriber is waiting for it.
   */
  #reportHoles(): void {
    const { archive, log, losses, lossLedger, time } = this.needs
    this.#nextHolesMs = time.nowMs + expireEveryMs
    this.#reported = without(this.#reported, archive.coverage)
    const holes = without(losses.unfilled, this.#reported)
    if (holes.length === 0) return
    this.#reported = [...this.#reported, ...holes]
    const cursor = this.#rules().durable.oldestCursor
    for (const hole of holes) {
      const isDamaged = within([hole], archive.damagedRanges).length > 0
      const kind = cursor < hole.to ? 'pending' : 'history'
      if (kind === 'history' && !isDamaged) continue
      const count = log.activitiesBetween(
        kind === 'pending' ? Math.max(cursor, hole.from) : hole.from,
        hole.to,
      )
      lossLedger.record({ kind, cause: isDamaged ? 'damage' : 'not-found', count })
    }
  }

  /**
   * Builds the rules that decide which messages the archive keeps. With a disk, messages are archived before the log
   * drops them, so the rules must consider waiting subscribers up to the end of the archive, not just up to `upTo`.
   */
  #rules(upTo = this.needs.log.base, old?: OldEntries): Rules {
    const { archive } = this.needs
    const { cutoffFloors, policyEnds } = this.needs.history
    archive.forgotten.addPolicies()
    const end = archive.coverage.reduce((last, { to }) => Math.max(last, to), upTo)
    // While archiving, reuse the cached timestamp at which each policy's byte limit ends. Recomputing it would count
    // the messages being archived twice.
    const endOf = (policy: RetentionPolicy): Timestamp =>
      old === undefined ? policyEnds.of(policy) : policyEnds.known(policy)
    this.#sessions.update(end)
    const rules = new Rules(
      this.needs,
      archive.ages,
      this.#durable,
      this.#users,
      endOf,
      (topic) => cutoffFloors.of(topic),
      end,
      old,
    )
    archive.forgotten.trackOnly(this.#durable)
    return rules
  }

  /** Splits a log range into batches. A batch's slices may mix topics and publishers. */
  *#batchesOf({ epoch, from, to }: Range): Generator<[Range, Slice[]]> {
    let [start, index, bytes, runs] = [from, from, 0, 0]
    let slices: Slice[] = []
    let fromTimestamp: number | undefined
    for (const whole of this.needs.log.mixedRunsBetween(from + 1, to))
      for (let k = 0; k < whole.count;) {
        const isMixed = whole.columns !== undefined
        const fitting = whole.endWithin(k, maxBatchBytes)
        const run = whole.slice(k, isMixed ? Math.min(fitting, k + maxBatchRuns - runs) : fitting)
        fromTimestamp ??= Math.max(0, run.firstTimestamp - 1)
        if (run.kind === 'activity') {
          slices.push({ run, index: index + 1 })
          runs += isMixed ? run.count : 1
        }
        k += run.count
        index += run.count
        bytes += run.byteLength
        if (index < to && bytes < maxBatchBytes && runs < maxBatchRuns) continue
        yield [{ epoch, from: start, to: index, fromTimestamp, toTimestamp: run.lastTimestamp }, slices]
        ;[start, bytes, runs, slices, fromTimestamp] = [index, 0, 0, [], undefined]
      }
  }
}
