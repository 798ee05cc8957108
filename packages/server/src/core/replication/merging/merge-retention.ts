/**
 * Decides whether the log must be kept beyond its age limit, because a server may be on the other side of a partition.
 * The merge can then exchange everything that the two sides have accepted meanwhile.
 *
 * Only the root probes the servers outside its tree, so it decides for the whole tree.
 */
import { sameEndpoint, type Address, type LogIndex, type ServerName } from '@jwp/protocol'
import type { Shared } from '../../base/shared.js'
import type { Membership } from '../joining/membership.js'
import type { Log } from '../log/log.js'
import type { Children } from '../tree/children.js'
import type { Deadpool } from '../tree/deadpool.js'
import type { LostServers } from '../tree/lost-servers.js'
import type { RoleKeeper } from '../tree/role.js'
import type { TreeListener } from '../tree/tree-listener.js'

/** How long the log is still kept after the last server has returned, so that the merge reaches every server first. */
export const mergeMs = 10_000

export interface MergeRetentionNeeds extends Pick<Shared, 'options' | 'time'> {
  readonly children: Pick<Children, 'treeSize'>
  readonly deadpool: Pick<Deadpool, 'candidates' | 'contacts'>
  readonly lostServers: Pick<LostServers, 'knows' | 'lostAtMs'>
  readonly membership: Pick<Membership, 'changed'>
  readonly log: Pick<Log, 'base' | 'last'>
  readonly role: Pick<RoleKeeper, 'isRoot'>
  /** For a root: the known servers outside its tree that do not refuse connections. */
  readonly otherTrees: { silent(): readonly Address[] }
}

export class MergeRetention implements TreeListener {
  #isAny = false
  #keepsUntilMs = -Infinity
  /** Where the log ended when this server began to keep it. */
  #keptAfter: LogIndex = 0
  /** For a root: the number of lost servers that it waits for. */
  #absent = 0
  /** When this server started, if it resumed a stored log and has not had a parent since. */
  #resumedMs: number | undefined
  #hasStarted = false

  constructor(private readonly needs: MergeRetentionNeeds) {}

  get keepsLog(): boolean {
    return this.#isAny || this.needs.time.nowMs < this.#keepsUntilMs
  }

  /**
   * The servers that lack what is committed here, and may be serving clients without it. Empty if only the root knows
   * their names, and undefined if there is none.
   */
  get unreached(): readonly ServerName[] | undefined {
    const { deadpool, role } = this.needs
    const outside = deadpool.candidates()
    const names = this.#awaited().flatMap((each) => (isAmong(outside, each) ? [each.name] : []))
    return names.length > 0 || (this.#isAny && !role.isRoot) ? [...new Set(names)].sort() : undefined
  }

  /** Whether this side is the majority, and has had to drop entries that it kept for the merge. */
  get hasMajorityOverflowed(): boolean {
    const { children, log } = this.needs
    return this.keepsLog && log.base > this.#keptAfter && children.treeSize() > this.#absent
  }

  /** The root's decision, as a field of the message SOME. */
  forReport(): { readonly unreachable?: true } {
    return this.#isAny ? { unreachable: true } : {}
  }

  /** Adopts the root's decision. */
  learned(isAny: boolean): void {
    const { log, options, time, membership } = this.needs
    if (isAny === this.#isAny) return
    if (!this.keepsLog) this.#keptAfter = log.last
    this.#isAny = isAny
    this.#keepsUntilMs = time.nowMs + Math.min(mergeMs, options.limits.retentionMs)
    membership.changed()
  }

  parentFound(): void {
    this.#hasStarted = true
    this.#resumedMs = undefined
  }

  /** Call before entries are dropped. */
  check(): void {
    const { log, role, time } = this.needs
    if (!this.#hasStarted && !role.isRoot && log.last > 0) this.#resumedMs = time.nowMs
    this.#hasStarted = true
    if (role.isRoot) this.learned(this.#findsAny())
  }

  /** The contacts that have dropped out of the tree, and may return. */
  #awaited(): Address[] {
    const { deadpool, lostServers, options, time } = this.needs
    const { awaitServersMs } = options.timing
    // In strict mode only one side commits, so a merge has nothing to exchange.
    if (awaitServersMs === undefined || options.strict !== undefined) return []
    const isRecent = (sinceMs = -Infinity): boolean => time.nowMs - sinceMs < awaitServersMs
    // A restarted server does not know which of its contacts were still in the cluster, so it waits for all of them.
    return deadpool.contacts.filter(
      ({ name }) =>
        isRecent(lostServers.lostAtMs(name)) || (isRecent(this.#resumedMs) && !lostServers.knows(name)),
    )
  }

  #findsAny(): boolean {
    const { children, deadpool, otherTrees } = this.needs
    const awaited = this.#awaited()
    this.#absent =
      awaited.length === 0 ? 0 : deadpool.candidates().filter((each) => isAmong(awaited, each)).length
    if (this.#absent === 0) return false
    // A server that refuses connections has usually crashed. But firewalls and proxies refuse too, so a side that has
    // lost most of its cluster does not rely on that.
    return (
      this.#absent > children.treeSize() || otherTrees.silent().some((address) => isAmong(awaited, address))
    )
  }
}

const isAmong = (servers: readonly Address[], address: Address): boolean =>
  servers.some((each) => sameEndpoint(each, address))
