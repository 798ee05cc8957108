/**
 * Decides which of two roots wins a merge. The longer committed log does, unless the logs share no history
 * (`origins.ts`), a majority's log has overflowed, or one side has revoked something.
 */
import { commonPrefix, lineageEnd, type Lineage, type ServerId, type ServerMessageOf } from '@jwp/protocol'
import type { Shared } from '../../base/shared.js'
import type { Commit } from '../commit/commit.js'
import type { Log } from '../log/log.js'
import type { Children } from '../tree/children.js'
import type { RoleKeeper } from '../tree/role.js'
import type { TreeListener } from '../tree/tree-listener.js'
import type { MergeHost } from './host.js'
import { mergeMs, type MergeRetention } from './merge-retention.js'
import type { Origin, Origins } from './origins.js'

type Authenticate = ServerMessageOf<'AUTHENTICATE'>

interface Rival {
  readonly length: number
  readonly size: number
  readonly sinceMs: number
  readonly id: ServerId
  readonly origin?: Origin | undefined
}

/** Longer than any log. Adding it to a length works with every release, since roots compare the lengths that they report. */
const precedence = 2 ** 48

export interface SeniorityNeeds extends Pick<Shared, 'options' | 'self' | 'time'> {
  readonly host: Pick<MergeHost, 'mergeScreen'>
  readonly children: Pick<Children, 'treeSize'>
  readonly commit: Pick<Commit, 'rankedLength'>
  readonly origins: Pick<Origins, 'senior'>
  readonly mergeRetention: Pick<MergeRetention, 'hasMajorityOverflowed'>
  readonly log: Pick<Log, 'base' | 'commonWith'>
  readonly role: Pick<RoleKeeper, 'isRoot' | 'rootSinceMs'>
}

export class Seniority implements TreeListener {
  /** Until then, this root has precedence because another has yielded to it. */
  #seniorUntilMs = -Infinity

  constructor(private readonly needs: SeniorityNeeds) {}

  /**
   * For a root: the length with which it competes in a merge. The loser gives up the entries that it has dropped, and
   * the sessions that depend on them. So a majority whose log has overflowed wins, whatever the other log's length.
   */
  get mergeLength(): number {
    return this.needs.commit.rankedLength + (this.#hasPrecedence ? precedence : 0)
  }

  get #hasPrecedence(): boolean {
    return this.needs.mergeRetention.hasMajorityOverflowed || this.needs.time.nowMs < this.#seniorUntilMs
  }

  /**
   * Whether this root must join the other one. If the logs are unrelated, their ages decide first. Otherwise the root
   * that joins has the shorter log, then the smaller tree, then the later start, then the higher id.
   */
  weAreJuniorTo(other: Rival): boolean {
    const { children, role, self } = this.needs
    const senior = this.needs.origins.senior(other)
    if (senior !== undefined) return senior === 'they'
    if (this.mergeLength !== other.length) return this.mergeLength < other.length
    const size = children.treeSize()
    if (size !== other.size) return size < other.size
    if (role.rootSinceMs !== other.sinceMs) return role.rootSinceMs > other.sinceMs
    return self.id > other.id
  }

  /**
   * Whether this root must refuse a join, so that it loses the merge instead. Restarted servers do not know that they
   * have dropped entries which we lack, but their request shows it. A refused orphan first forms a tree with its peers.
   *
   * We also yield to a side that has banned a user or purged messages, since only a log that is merged into another can
   * lose the messages which that forbids. A purge also works without this, so it does not justify a loss.
   */
  yieldsTo({ base, lineage, revoked, root, size }: Authenticate): boolean {
    const { children, host, log, options, role } = this.needs
    if (!role.isRoot || options.strict !== undefined || this.#hasPrecedence) return false
    const common = log.commonWith(lineage)
    // Unrelated logs are ranked by their ages.
    if (common === 0) return false
    const { users = 0, messages = 0 } = revoked ?? {}
    const mustLead = users > common || (messages > common && common >= log.base)
    if (mustLead && size >= children.treeSize() + (host.mergeScreen.latest(common) === undefined ? 0 : 1))
      return true
    if (common >= base) return false
    return size === children.treeSize() ? !root || common >= log.base : size > children.treeSize()
  }

  /** Another root has refused our request to merge, because it will join us. */
  wasYieldedTo(): void {
    const { host, log, time } = this.needs
    if (log.base > 0 || host.mergeScreen.latest() !== undefined) this.#seniorUntilMs = time.nowMs + mergeMs
  }

  parentFound(): void {
    this.#seniorUntilMs = -Infinity
  }
}

/**
 * Whether the requester has a longer log, and has already dropped entries that this tree never had. As our child it
 * could not resend those, and its later entries would wait behind the gap. It is refused instead, so that it becomes a
 * root and its longer log wins the merge.
 */
export function holdsMoreThan(rootLineage: Lineage, { root, lineage, base, length }: Authenticate): boolean {
  return !root && commonPrefix(rootLineage, lineage) < base && lineageEnd(rootLineage) < length
}
