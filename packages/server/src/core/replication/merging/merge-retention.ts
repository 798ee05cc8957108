/**
 * Decides whether the log must be kept beyond its age limit, because a server may be on the other side of a partition.
 * The merge can then exchange everything that the two sides have accepted meanwhile.
 *
 * Only the root probes the servers outside its tree, so it decides for the whole tree.
 */
import {
  sameEndpoint,
  type Address,
  type LogIndex,
  type ServerMessageOf,
  type ServerName,
} from '@jwp/protocol'
import { levelSeven } from '@jwp/protocol/internal'
import type { TreeParts } from '../parts.js'
import type { TreeListener } from '../tree/tree-listener.js'

/** How long the log is still kept after the last server has returned, so that the merge reaches every server first. */
const mergeMs = 10_000
/** Longer than any log. Adding it to a length works with every release, since roots compare the lengths that they report. */
const precedence = 2 ** 48

export interface UnreachableServersNeeds extends Pick<
  TreeParts,
  'children' | 'commit' | 'deadpool' | 'host' | 'log' | 'lostServers' | 'options' | 'role' | 'time'
> {
  /** For a root: the known servers outside its tree that do not refuse connections. */
  readonly silent: () => readonly Address[]
  readonly onChanged: () => void
}

export class UnreachableServers implements TreeListener {
  #isAny = false
  #keepsUntilMs = -Infinity
  /** Where the log ended when this server began to keep it. */
  #keptAfter: LogIndex = 0
  /** For a root: the number of lost servers that it waits for. */
  #absent = 0
  /** When this server started, if it resumed a stored log and has not had a parent since. */
  #resumedMs: number | undefined
  #hasStarted = false
  /** Until then, this root has precedence because another has yielded to it. */
  #seniorUntilMs = -Infinity

  constructor(private readonly needs: UnreachableServersNeeds) {}

  get keepsLog(): boolean {
    return this.#isAny || this.needs.time.nowMs < this.#keepsUntilMs
  }

  /**
   * For a root: the length with which it competes in a merge. The loser gives up the entries that it has dropped, and
   * the sessions that depend on them. So a majority whose log has overflowed wins, whatever the other log's length.
   */
  get mergeLength(): number {
    return this.needs.commit.rankedLength + (this.#hasPrecedence ? precedence : 0)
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

  get #hasPrecedence(): boolean {
    const { children, log, time } = this.needs
    const hasOverflowed = this.keepsLog && log.base > this.#keptAfter
    return (hasOverflowed && children.treeSize() > this.#absent) || time.nowMs < this.#seniorUntilMs
  }

  /**
   * Whether this root must refuse a join, so that it loses the merge instead. Restarted servers do not know that they
   * have dropped entries which we lack, but their request shows it. A refused orphan first forms a tree with its peers.
   *
   * We also yield to a side that has banned a user or purged messages, since only a log that is merged into another can
   * lose the messages which that forbids. A purge also works without this, so it does not justify a loss.
   */
  yieldsTo({ base, lineage, revoked, root, size, speaks = 1 }: ServerMessageOf<'AUTHENTICATE'>): boolean {
    const { children, host, log, options, role } = this.needs
    // An earlier release would only repeat its request.
    if (!role.isRoot || options.strict !== undefined || speaks < levelSeven || this.#hasPrecedence)
      return false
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

  /** The root's decision, as a field of the message SOME. */
  forReport(): { readonly unreachable?: true } {
    return this.#isAny ? { unreachable: true } : {}
  }

  /** Adopts the root's decision. */
  learned(isAny: boolean): void {
    const { log, options, time, onChanged } = this.needs
    if (isAny === this.#isAny) return
    if (!this.keepsLog) this.#keptAfter = log.last
    this.#isAny = isAny
    this.#keepsUntilMs = time.nowMs + Math.min(mergeMs, options.limits.retentionMs)
    onChanged()
  }

  parentFound(): void {
    this.#hasStarted = true
    this.#resumedMs = undefined
    this.#seniorUntilMs = -Infinity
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
    const { children, deadpool, silent } = this.needs
    const awaited = this.#awaited()
    this.#absent =
      awaited.length === 0 ? 0 : deadpool.candidates().filter((each) => isAmong(awaited, each)).length
    if (this.#absent === 0) return false
    // A server that refuses connections has usually crashed. But firewalls and proxies refuse too, so a side that has
    // lost most of its cluster does not rely on that.
    return this.#absent > children.treeSize() || silent().some((address) => isAmong(awaited, address))
  }
}

const isAmong = (servers: readonly Address[], address: Address): boolean =>
  servers.some((each) => sameEndpoint(each, address))
