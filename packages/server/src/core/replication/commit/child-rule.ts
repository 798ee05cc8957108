/**
 * A root waits for its in-sync children, and commits alone if it has none to wait for. That is the available mode's
 * whole commit rule.
 */
import type { LogIndex } from '@jwp/protocol'
import type { Shared } from '../../base/shared.js'
import type { Log } from '../log/log.js'
import type { Children } from '../tree/children.js'
import type { RoleKeeper } from '../tree/role.js'
import type { AloneCheck } from './alone-check.js'
import type { Commit, CommitRule } from './commit.js'
import type { InSyncChildren } from './in-sync-children.js'

/**
 * A root without in-sync children commits alone while a new child catches up. It starts waiting for the child's
 * acknowledgements once the child's lag is within both this share of the log's size limit and `nearBytes`.
 */
const nearShare = 1 / 256
const nearBytes = 1_048_576
/** Even a child that has caught up lacks the entries that are in flight, which may exceed that share of a small log. */
const inFlightBytes = 4_096

export interface ChildRuleNeeds extends Pick<Shared, 'options'> {
  readonly children: Pick<Children, 'areAllDisksStalled' | 'count'>
  readonly inSync: Pick<InSyncChildren, 'acknowledgedByAll' | 'acknowledgedByAny' | 'dropLaggards'>
  readonly aloneCheck: Pick<AloneCheck, 'certainAtMs' | 'mayCommitAlone'>
  readonly commit: Pick<Commit, 'index'>
  readonly log: Pick<Log, 'base' | 'bytes' | 'last'>
  readonly role: Pick<RoleKeeper, 'isDiskStalled' | 'isRoot'>
}

export class ChildRule implements CommitRule {
  /** This root commits without acknowledgements. */
  #isAlone = false

  constructor(private readonly needs: ChildRuleNeeds) {}

  committable(stored: LogIndex): LogIndex {
    const { role, children, inSync, aloneCheck } = this.needs
    this.#isAlone =
      role.isRoot &&
      (children.count === 0 ? aloneCheck.mayCommitAlone() : this.#isAlone && this.#areChildrenFar())
    if (this.#isAlone) return stored
    if (!role.isRoot || children.count === 0) return 0
    const hasOnlyDisk = this.#hasOnlyWorkingDisk
    inSync.dropLaggards(hasOnlyDisk)
    return Math.min(inSync.acknowledgedByAll() ?? (hasOnlyDisk ? stored : 0), stored)
  }

  /** As of the last call of `committable`. */
  get waitsForNoChild(): boolean {
    return this.#isAlone || (this.needs.children.count > 0 && this.#hasOnlyWorkingDisk)
  }

  get inSyncFrom(): LogIndex {
    return this.needs.commit.index
  }

  get rechecksWhenStored(): boolean {
    return this.needs.children.count === 0 || this.#isAlone || this.#hasOnlyWorkingDisk
  }

  get commitsAtMs(): number | undefined {
    const { children, commit, log, aloneCheck } = this.needs
    const isWaiting = children.count === 0 && commit.index < log.last && !aloneCheck.mayCommitAlone()
    return isWaiting ? aloneCheck.certainAtMs() : undefined
  }

  /** The disks of all other servers have stalled. The root then commits as if they had crashed. */
  get #hasOnlyWorkingDisk(): boolean {
    return !this.needs.role.isDiskStalled && this.needs.children.areAllDisksStalled
  }

  /**
   * Whether all children still have much of the log to fetch. Waiting for such a child would stop all deliveries, and
   * it cannot replace the root yet anyway.
   */
  #areChildrenFar(): boolean {
    const { log, commit, inSync, options } = this.needs
    const lacking = commit.index - Math.max(log.base, inSync.acknowledgedByAny())
    const limit = Math.min(nearBytes, Math.max(inFlightBytes, nearShare * options.limits.retentionBytes))
    return lacking * log.bytes > limit * (log.last - log.base)
  }
}
