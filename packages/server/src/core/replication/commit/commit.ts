/**
 * The commit index: how far the log is safe to deliver. The root commits what all in-sync children have acknowledged;
 * other servers receive the index with the log.
 */
import type { LinkId, LogIndex } from '@jwp/protocol'
import type { AloneCheck } from './alone-check.js'
import type { Children } from '../tree/children.js'
import type { RoleKeeper } from '../tree/role.js'
import type { InSyncChildren } from './in-sync-children.js'
import type { LogFollower } from '../log/log-follower.js'
import type { Log } from '../log/log.js'
import type { Shared } from '../../base/shared.js'

/**
 * A root without in-sync children commits alone while a new child catches up. It starts waiting for the child's
 * acknowledgements once the child's lag is within both this share of the log's size limit and `nearBytes`.
 */
const nearShare = 1 / 256
const nearBytes = 1_048_576
/** Even a child that has caught up lacks the entries that are in flight, which may exceed that share of a small log. */
const inFlightBytes = 4_096

export interface CommitNeeds extends Pick<Shared, 'turnChanges' | 'options'> {
  readonly log: Pick<Log, 'base' | 'bytes' | 'last' | 'lineage'>
  readonly role: Pick<RoleKeeper, 'isDiskStalled' | 'isRoot'>
  readonly children: Pick<Children, 'areAllDisksStalled' | 'count'>
  readonly inSync: InSyncChildren
  readonly alone: Pick<AloneCheck, 'mayCommitAlone' | 'certainAtMs'>
  /**
   * In strict mode, returns the index that may be committed. It takes the index stored here and on all in-sync
   * children, and lowers it to what every member of the recorded in-sync set has acknowledged.
   */
  readonly byMembers?: ((stored: LogIndex) => LogIndex) | undefined
  /** The highest index on our own disk. */
  readonly storedIndex: () => LogIndex
}

export class Commit implements LogFollower {
  #index: LogIndex = 0
  #applied: LogIndex = 0
  /** This root commits without acknowledgements. */
  #isAlone = false

  constructor(private readonly needs: CommitNeeds) {}

  get index(): LogIndex {
    return this.#index
  }

  /** Projections and clients have everything up to this index. */
  get applied(): LogIndex {
    return this.#applied
  }

  /** At the root: the index of the marker entry that begins its term. */
  get termStart(): LogIndex {
    return (this.needs.log.lineage.at(-2)?.[1] ?? 0) + 1
  }

  /**
   * The log length that decides which of two roots wins a merge. It excludes the uncommitted entries of the root's own
   * term.
   */
  get rankedLength(): LogIndex {
    return Math.max(this.#index, this.termStart)
  }

  /** Advances the applied index by at most `most` committed entries, which the caller must then apply. */
  advanceApplied(most: number): LogIndex {
    return (this.#applied = Math.min(this.#index, this.#applied + most))
  }

  /** Adopts the parent's commit index; both logs are identical up to it. */
  learned(index: LogIndex): void {
    this.#index = Math.max(this.#index, Math.min(index, this.needs.log.last))
  }

  truncateTo(end: LogIndex): void {
    this.#index = Math.min(this.#index, end)
    this.#applied = Math.min(this.#applied, end)
  }

  /** A snapshot was installed. */
  restartAt(index: LogIndex): void {
    this.#index = index
    this.#applied = index
  }

  /** Root: a child's log equals ours up to `index`. */
  acknowledged(link: LinkId, index: LogIndex): void {
    const { role, log, inSync, turnChanges } = this.needs
    if (!role.isRoot || index > log.last) return
    const wasInSync = inSync.isInSync(link)
    inSync.acknowledged(link, index, this.needs.byMembers === undefined ? this.#index : this.rankedLength)
    if (!wasInSync) turnChanges.note()
    else if (this.#committable() > this.#index) turnChanges.noteTraffic()
  }

  /** Our disk has stored more entries. */
  stored(): void {
    const { role, children, log, turnChanges } = this.needs
    if (!role.isRoot) return
    if (
      this.#index <
      (children.count === 0 || this.#isAlone || this.needs.byMembers || this.#hasOnlyWorkingDisk
        ? log.last
        : this.#committable())
    )
      turnChanges.noteTraffic()
  }

  /** The highest index on all in-sync children and on our own disk. */
  #committable(): LogIndex {
    const { inSync, storedIndex } = this.needs
    return Math.min(inSync.acknowledgedByAll() ?? 0, storedIndex())
  }

  /** End of a turn: advances the commit index as far as the in-sync children allow. */
  advance(): void {
    const { role, children, log, inSync, alone, storedIndex, byMembers } = this.needs
    if (byMembers !== undefined && role.isRoot) {
      inSync.dropLaggards()
      // Wait for every in-sync child, even one that the clock has not recorded as a member yet, so that it does not
      // fall behind the commit index meanwhile.
      const stored = Math.min(log.last, storedIndex(), inSync.acknowledgedByAll() ?? Infinity)
      this.#index = Math.max(this.#index, byMembers(stored))
      return
    }
    this.#isAlone =
      role.isRoot && (children.count === 0 ? alone.mayCommitAlone() : this.#isAlone && this.#areChildrenFar())
    if (!role.isRoot) return
    // Entries that are not on our disk could be lost if all servers crash at once.
    const ours = Math.min(log.last, storedIndex())
    if (this.#isAlone) this.#index = Math.max(this.#index, ours)
    if (this.#isAlone || children.count === 0) return
    const hasOnlyDisk = this.#hasOnlyWorkingDisk
    inSync.dropLaggards(hasOnlyDisk)
    const slowest = inSync.acknowledgedByAll() ?? (hasOnlyDisk ? ours : undefined)
    if (slowest !== undefined) this.#index = Math.max(this.#index, Math.min(slowest, ours))
  }

  /** The disks of all other servers have stalled. In default mode the root then commits as if they had crashed. */
  get #hasOnlyWorkingDisk(): boolean {
    return !this.needs.role.isDiskStalled && this.needs.children.areAllDisksStalled
  }

  /**
   * Whether all children still have much of the log to fetch. Waiting for such a child would stop all deliveries, and
   * it cannot replace the root yet anyway.
   */
  #areChildrenFar(): boolean {
    const { log, inSync, options } = this.needs
    const lacking = this.#index - Math.max(log.base, inSync.acknowledgedByAny())
    const limit = Math.min(nearBytes, Math.max(inFlightBytes, nearShare * options.limits.retentionBytes))
    return lacking * log.bytes > limit * (log.last - log.base)
  }

  nextDeadlineMs(): number | undefined {
    const { role, children, log, inSync, alone } = this.needs
    if (!role.isRoot) return undefined
    if (children.count > 0 || this.needs.byMembers !== undefined) return inSync.nextDeadlineMs()
    return this.#index < log.last && !alone.mayCommitAlone() ? alone.certainAtMs() : undefined
  }
}
