/**
 * Maintains the in-sync set (the members) that the clock records in strict mode. Any recorded member may become root,
 * so it must have every committed entry. Commits therefore need a server's acknowledgement from the moment that the
 * root asks the clock to add it, until the clock confirms its removal.
 *
 * Without `--strict`, the root also waits for whatever it would wait for in the available mode (`ChildRule`), and becomes
 * the only member when that rule would let it commit alone.
 */
import { serverNameOf, type LogIndex } from '@jwp/protocol'
import type { ClusterRecord, MemberId } from '@jwp/protocol/internal'
import { earliest } from '../../base/earliest.js'
import type { Shared } from '../../base/shared.js'
import type { AloneCheck } from '../commit/alone-check.js'
import type { ChildRule } from '../commit/child-rule.js'
import type { Commit, CommitRule } from '../commit/commit.js'
import type { InSyncChildren } from '../commit/in-sync-children.js'
import type { Children } from '../tree/children.js'
import type { RoleKeeper } from '../tree/role.js'
import type { Arbiter } from './arbiter.js'
import type { ClusterMode } from './cluster-mode.js'

/**
 * How often a working root rereads the term and member list stored at the clock service, so that their loss is noticed
 * before a failover needs them.
 */
const checkEveryMs = 5_000

export interface MemberSetNeeds extends Pick<Shared, 'options'> {
  readonly children: Pick<Children, 'all' | 'count' | 'takenSlots' | 'treeSize'>
  readonly inSync: InSyncChildren
  readonly commit: Pick<Commit, 'index' | 'termStart'>
  readonly role: Pick<RoleKeeper, 'isDraining' | 'isRoot'>
  readonly childRule: Pick<ChildRule, 'committable' | 'commitsAtMs' | 'waitsForNoChild'>
  readonly aloneCheck: Pick<AloneCheck, 'certainAtMs' | 'mayCommitAlone'>
  readonly clusterMode: Pick<ClusterMode, 'home' | 'minInSync'>
  readonly arbiter: Arbiter
}

export class MemberSet implements CommitRule {
  /** A root that is the only member waits for nothing but its disk. */
  readonly rechecksWhenStored = true
  /** A record that we have asked the clock to write, and that it may already have written. */
  #pending: ClusterRecord | undefined
  /** `awaited`, and the records from which it was derived. Every turn needs it. */
  #derived: { record: ClusterRecord; pending: ClusterRecord | undefined; awaited: MemberId[] } | undefined

  constructor(private readonly needs: MemberSetNeeds) {}

  get #record(): ClusterRecord {
    return this.needs.arbiter.record!
  }

  /** Forget a pending membership change only in a new term. If the old term resumes, the clock may still apply it. */
  becameRoot(): void {
    if (this.#pending?.term !== this.#record.term) this.#pending = undefined
  }

  /** A member must have the first entry of this term too. */
  get inSyncFrom(): LogIndex {
    const { commit } = this.needs
    return Math.max(commit.index, commit.termStart)
  }

  /** Strict mode's commit rule. */
  committable(stored: LogIndex): LogIndex {
    const { role, inSync, commit, childRule, clusterMode } = this.needs
    if (!role.isRoot) return 0
    let index = clusterMode.home === undefined ? this.#atMinimum(stored) : childRule.committable(stored)
    for (const member of this.awaited) index = Math.min(index, inSync.acknowledgedBy(member))
    // Commit nothing until every member has this term's first entry. Until then, one of them may take over and drop
    // what earlier terms left uncommitted.
    return index >= commit.termStart ? index : 0
  }

  #atMinimum(stored: LogIndex): LogIndex {
    const { inSync, clusterMode } = this.needs
    inSync.dropLaggards()
    if (this.#record.members.length < clusterMode.minInSync) return 0
    // Wait for every in-sync child, even one that the clock has not recorded as a member yet, so that it does not fall
    // behind the commit index meanwhile.
    return Math.min(stored, inSync.acknowledgedByAll() ?? Infinity)
  }

  get commitsAtMs(): number | undefined {
    const { clusterMode, childRule } = this.needs
    return clusterMode.home === undefined ? undefined : childRule.commitsAtMs
  }

  /** Why this root cannot commit, or undefined if it can. */
  get whyStalled(): string | undefined {
    const { commit } = this.needs
    const { minInSync } = this.needs.clusterMode
    const { length } = this.#record.members
    const { missing } = this
    const present = length - missing.length
    if (length < minInSync)
      return `${length} of ${minInSync} servers are in sync (--min-in-sync): start another`
    if (missing.length === 0) return commit.index < commit.termStart ? 'the term is beginning' : undefined
    const names = `waiting for ${missing.map(serverNameOf).join(', ')}`
    return present < minInSync ? `${names}, or another server (--min-in-sync is ${minInSync})` : names
  }

  /** The members that hold up commits. */
  get missing(): MemberId[] {
    return this.awaited.filter((member) => !this.needs.inSync.isPrompt(member))
  }

  /** Whether there are enough members, and all are this root's children, however slow. None of them can replace it. */
  get areAllAttached(): boolean {
    const { children } = this.needs
    const { minInSync } = this.needs.clusterMode
    const isChild = (member: MemberId): boolean =>
      [...children.all()].some((child) => child.member === member)
    return this.#record.members.length >= minInSync && this.awaited.every(isChild)
  }

  /** Whether deeper servers should move up. Without `--strict`, the tree keeps its shape. */
  get hasFreeSlot(): boolean {
    const { children, options, role, clusterMode } = this.needs
    if (clusterMode.home !== undefined) return false
    return children.takenSlots < options.limits.maxChildren && !role.isDraining
  }

  get wantsChildren(): boolean {
    const { children } = this.needs
    const { minInSync } = this.needs.clusterMode
    return children.takenSlots + 1 < minInSync && children.count + 1 < children.treeSize()
  }

  /** Updates the member list stored at the clock to match the root's in-sync children. */
  review(): void {
    const { arbiter } = this.needs
    const record = this.#record
    if (this.#pending !== undefined && record.version >= this.#pending.version) this.#pending = undefined
    if (this.#pending === undefined) {
      const members = this.#wanted()
      const isSame =
        members.length === record.members.length && members.every((each) => record.members.includes(each))
      if (!isSame) this.#pending = { ...record, version: record.version + 1, members }
    }
    if (this.#pending === undefined) arbiter.refresh(this.#refreshEveryMs)
    else arbiter.write(record.version, this.#pending)
  }

  nextDeadlineMs(): number | undefined {
    const { arbiter, clusterMode, children, aloneCheck } = this.needs
    const requestMs = arbiter.refreshAtMs(this.#pending === undefined ? this.#refreshEveryMs : 0)
    const mayShrink = clusterMode.home !== undefined && children.count === 0 && !aloneCheck.mayCommitAlone()
    return mayShrink ? earliest(requestMs, aloneCheck.certainAtMs()) : requestMs
  }

  /**
   * A root that cannot commit checks the term at the clock service more often, because another root may have replaced
   * it.
   */
  get #refreshEveryMs(): number {
    return this.whyStalled === undefined ? checkEveryMs : this.needs.options.timing.heartbeatEveryMs
  }

  /**
   * The member list to record: this server and its in-sync children. If those are too few, the absent members stay on
   * the list too.
   */
  #wanted(): readonly MemberId[] {
    const { inSync, arbiter, clusterMode, childRule } = this.needs
    const { members } = this.#record
    const present = [arbiter.member, ...inSync.members()]
    if (clusterMode.home === undefined)
      return present.length >= clusterMode.minInSync ? present : [...new Set([...members, ...present])]
    // A request that may have been applied makes commits depend on the new member, and on the clock if that leaves.
    if (arbiter.fault !== undefined && this.missing.length === 0) return members
    return present.length > 1 || childRule.waitsForNoChild ? present : members
  }

  /** The other servers that the clock may have recorded as members, whose acknowledgements a commit needs. */
  get awaited(): readonly MemberId[] {
    const record = this.#record
    const pending = this.#pending
    if (this.#derived?.record !== record || this.#derived.pending !== pending) {
      const all = new Set([...record.members, ...(pending?.members ?? [])])
      all.delete(this.needs.arbiter.member)
      this.#derived = { record, pending, awaited: [...all] }
    }
    return this.#derived.awaited
  }
}
