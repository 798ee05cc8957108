/**
 * The commit index: how far the log is safe to deliver. The root commits what all in-sync children have acknowledged,
 * subject to its mode's rule: `strict/member-set.ts` or `child-rule.ts`. Other servers receive the index with the log.
 */
import type { LinkId, LogIndex } from '@jwp/protocol'
import type { Shared } from '../../base/shared.js'
import type { LogFollower } from '../log/log-follower.js'
import type { Log } from '../log/log.js'
import type { RoleKeeper } from '../tree/role.js'
import type { InSyncChildren } from './in-sync-children.js'

export interface CommitRule {
  /**
   * Called at the end of each turn. Returns the index that may be committed, or 0 if nothing may be.
   * @param stored the end of the log on our own disk
   */
  committable(stored: LogIndex): LogIndex
  /** A child is in sync once it has acknowledged this index. */
  readonly inSyncFrom: LogIndex
  /** Whether to ask `committable` after every write to our disk, even of entries that no child has acknowledged. */
  readonly rechecksWhenStored: boolean
  /** When waiting alone will allow a commit. */
  readonly commitsAtMs?: number | undefined
}

export interface CommitNeeds extends Pick<Shared, 'turnChanges'> {
  readonly inSync: Pick<InSyncChildren, 'acknowledged' | 'acknowledgedByAll' | 'isInSync' | 'nextDeadlineMs'>
  readonly log: Pick<Log, 'last' | 'lineage'>
  readonly role: Pick<RoleKeeper, 'isRoot'>
  readonly commitRule: CommitRule
  readonly persistence: { readonly storedIndex: LogIndex }
}

export class Commit implements LogFollower {
  #index: LogIndex = 0
  #applied: LogIndex = 0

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
    const { role, log, inSync, commitRule, turnChanges } = this.needs
    if (!role.isRoot || index > log.last) return
    const wasInSync = inSync.isInSync(link)
    inSync.acknowledged(link, index, commitRule.inSyncFrom)
    if (!wasInSync) turnChanges.note()
    else if (this.#acknowledged() > this.#index) turnChanges.noteTraffic()
  }

  /** Our disk has stored more entries. */
  stored(): void {
    const { role, log, commitRule, turnChanges } = this.needs
    if (role.isRoot && this.#index < (commitRule.rechecksWhenStored ? log.last : this.#acknowledged()))
      turnChanges.noteTraffic()
  }

  /** The highest index on all in-sync children and on our own disk. It only decides whether a turn is needed. */
  #acknowledged(): LogIndex {
    const { inSync, persistence } = this.needs
    return Math.min(inSync.acknowledgedByAll() ?? 0, persistence.storedIndex)
  }

  /** End of a turn. Entries that are not on our disk wait, since they could be lost if all servers crash at once. */
  advance(): void {
    const { log, persistence, commitRule } = this.needs
    this.#index = Math.max(this.#index, commitRule.committable(Math.min(log.last, persistence.storedIndex)))
  }

  nextDeadlineMs(): number | undefined {
    const { role, inSync, commitRule } = this.needs
    return role.isRoot ? (inSync.nextDeadlineMs() ?? commitRule.commitsAtMs) : undefined
  }
}
