/**
 * Tree membership. Each server reports to its parent its subtree's applied index, its size and a sample of its servers.
 * The root sends down the index that all servers have applied, and a sample of the whole tree.
 */
import {
  levelsOf,
  maxReportedStrangers,
  maxSampledMembers,
  sameEndpoint,
  type Address,
  type LinkId,
  type ServerMessageOf,
} from '@jwp/protocol'
import type { Shared } from '../../base/shared.js'
import type { Commit } from '../commit/commit.js'
import type { StabilityDemand } from '../commit/stability-demand.js'
import type { StableIndex } from '../commit/stable-index.js'
import type { SupportedLevels } from '../levels/supported-levels.js'
import type { LinkTable, PeerLink } from '../links/link-table.js'
import type { Liveness } from '../links/liveness.js'
import type { Timers } from '../links/timers.js'
import type { Forks } from '../pipeline/forks.js'
import type { Children } from '../tree/children.js'
import type { Deadpool } from '../tree/deadpool.js'
import type { LostServers } from '../tree/lost-servers.js'
import type { RoleKeeper } from '../tree/role.js'
import type { TreeListener } from '../tree/tree-listener.js'
import type { Topology } from './topology.js'

/**
 * A server sends a separate progress report once it has applied this many entries, or if a client is waiting. Smaller
 * progress is piggybacked on heartbeats. That keeps entries in the log slightly longer, but saves each server two
 * messages for an isolated publish.
 */
const reportThreshold = 64
/** Caps the size that a child reports, so that sums stay safe integers. */
const maxTreeSize = 1_000_000

export interface MembershipNeeds extends Pick<Shared, 'options' | 'self' | 'time' | 'turnChanges'> {
  readonly links: Pick<LinkTable, 'send'>
  readonly timers: Pick<Timers, 'reportEveryMs'>
  readonly children: Children
  readonly deadpool: Pick<Deadpool, 'heardOf' | 'members' | 'membersAre' | 'met' | 'path'>
  readonly lostServers: Pick<LostServers, 'forReport' | 'learned'>
  readonly commit: Pick<Commit, 'applied'>
  readonly stable: Pick<StableIndex, 'appliedBelow' | 'appliedBy' | 'index' | 'moveTo' | 'reported'>
  readonly supportedLevels: Pick<SupportedLevels, 'below' | 'heardOf' | 'learned' | 'whole'>
  readonly topology: Pick<Topology, 'announce'>
  readonly forks: Pick<Forks, 'forReport' | 'learned'>
  readonly role: Pick<RoleKeeper, 'isDiskStalled' | 'isDraining' | 'isRoot' | 'parentLink'>
  readonly demand: Pick<StabilityDemand, 'upTo'>
  readonly liveness: Pick<Liveness, 'beat'>
}

export class Membership implements TreeListener {
  #sentStable = 0
  #reported = ''
  #sentMembers = ''
  #lastReportMs = 0
  /** The applied index at the last report. */
  #reportedApplied = 0
  #isDue = false
  /** Heartbeats brought new applied indexes from children. */
  #hasChildProgress = false
  /** The parent knows that we are draining. */
  hasToldOfDraining = false

  constructor(private readonly needs: MembershipNeeds) {}

  /** The applied index has advanced. */
  applied(): void {
    const { commit, demand, stable } = this.needs
    // The difference is negative after a truncation.
    const isMuch = Math.abs(commit.applied - this.#reportedApplied) >= reportThreshold
    if (isMuch || demand.upTo > stable.index) this.changed()
  }

  /** Handles a heartbeat from the parent or a child. */
  heartbeat(peer: PeerLink, message: ServerMessageOf<'HEARTBEAT'>): void {
    // Record the peer's applied index first, so that the heartbeats triggered by this one reflect it.
    this.#learnedApplied(peer, message)
    this.needs.liveness.beat(peer, message)
  }

  #learnedApplied(peer: PeerLink, { applied }: ServerMessageOf<'HEARTBEAT'>): void {
    const { stable, demand, turnChanges } = this.needs
    if (applied === undefined) return
    const isParent = peer.purpose === 'parent'
    const isAwaited = demand.upTo > stable.index
    if (applied === (isParent ? stable.index : stable.appliedBy(peer.link)) && !isAwaited) return
    turnChanges.noteTraffic()
    if (isParent) return stable.moveTo(applied)
    stable.reported(peer.link, applied)
    this.#hasChildProgress = true
    if (isAwaited) this.changed()
  }

  /**
   * Schedules a report.
   * @param isUrgent skips the rate limit. The news of a lost server should arrive before its reconnecting clients do.
   */
  changed(isUrgent = false): void {
    if (isUrgent) this.#lastReportMs = 0
    this.#isDue = true
  }

  childJoined(): void {
    this.changed()
  }

  childLost(): void {
    this.changed()
  }

  /** A new parent needs a full report. */
  parentFound(): void {
    this.#reported = ''
    this.hasToldOfDraining = false
    this.#lastReportMs = 0
    this.changed()
  }

  /** Handles REPORT from a child. */
  received(link: LinkId, message: ServerMessageOf<'REPORT'>): void {
    const { children, deadpool, stable, supportedLevels, topology } = this.needs
    const child = children.get(link)
    if (child === undefined) return
    const { applied, members, strangers = [], draining: isDraining = false, diskStalled = false } = message
    const wasDraining = children.isDraining(link)
    const size = Math.min(message.size, maxTreeSize)
    const levels = levelsOf(child.address.name, message.levels)
    stable.reported(link, applied)
    children.reported(link, {
      size,
      members,
      unknownPeers: strangers,
      levels,
      isDraining,
      isDiskStalled: diskStalled,
    })
    supportedLevels.heardOf(levels)
    // That may change the order of the root's successors.
    if (isDraining !== wasDraining) topology.announce()
    deadpool.met(members)
    deadpool.heardOf(strangers)
    this.needs.lostServers.learned(message.states)
    this.changed()
  }

  /** Handles the parent's EVERYWHERE message, which gives the log index that all servers have applied. */
  learnedStable({ index }: ServerMessageOf<'EVERYWHERE'>): void {
    this.needs.stable.moveTo(index)
    this.changed()
  }

  /** Handles SOME, a sample of the tree's members, from the parent. */
  learnedMembers({ members, levels, states, unreachable = false }: ServerMessageOf<'SOME'>): void {
    const { deadpool, supportedLevels } = this.needs
    this.needs.forks.learned(unreachable)
    this.needs.lostServers.learned(states)
    deadpool.membersAre(members)
    deadpool.met(members)
    supportedLevels.learned(deadpool.path[0]?.address.name ?? '', levels)
    this.changed()
  }

  tick(): void {
    const { time, timers, commit, role } = this.needs
    if (!this.#isDue && !this.#hasChildProgress && !role.isRoot) return
    if (time.nowMs < this.#lastReportMs + timers.reportEveryMs()) return
    this.#hasChildProgress = false
    if (!this.#isDue) return this.#updateStable()
    this.#isDue = false
    this.#reportedApplied = commit.applied
    this.#lastReportMs = time.nowMs
    this.#reportUp()
    this.#sendDown()
  }

  nextDeadlineMs(): number | undefined {
    return this.#isDue || this.#hasChildProgress
      ? this.#lastReportMs + this.needs.timers.reportEveryMs()
      : undefined
  }

  /**
   * The root recomputes the index that every server has applied, from its children's heartbeats. Its own heartbeats
   * pass the result down the tree.
   */
  #updateStable(): void {
    const { role, stable } = this.needs
    if (role.isRoot) stable.moveTo(stable.appliedBelow())
  }

  #reportUp(): void {
    const { role, links, children, deadpool, stable, supportedLevels } = this.needs
    const applied = stable.appliedBelow()
    if (role.isRoot) {
      deadpool.membersAre(children.sample())
      stable.moveTo(applied)
      return
    }
    const parent = role.parentLink
    if (parent === undefined) return
    const strangers = this.#unknownPeers()
    const report = {
      applied,
      size: children.treeSize(),
      members: children.sample(),
      ...(strangers.length > 0 ? { strangers } : {}),
      ...(role.isDraining ? { draining: true } : {}),
      ...(role.isDiskStalled ? { diskStalled: true } : {}),
      levels: supportedLevels.below(),
      ...this.needs.lostServers.forReport(),
    }
    const text = JSON.stringify(report)
    if (text === this.#reported) return
    this.#reported = text
    links.send(parent, { type: 'REPORT', ...report })
    this.hasToldOfDraining = role.isDraining
  }

  /**
   * The configured parents of this subtree's servers that are not in the tree. A server attaches elsewhere if its
   * configured parent is down at startup, and that parent may later form its own tree. Only the root probes for other
   * trees, so it must be told these addresses, or the two would never merge.
   */
  #unknownPeers(): Address[] {
    const { children, deadpool, options, self } = this.needs
    const configured = options.remote === undefined ? [] : [options.remote]
    for (const child of children.all()) configured.push(...children.subtreeOf(child).unknownPeers)
    const seen = [
      self.address,
      ...deadpool.members,
      ...children.sample(),
      ...deadpool.path.map((ancestor) => ancestor.address),
    ]
    return configured
      .filter((address) => !seen.some((other) => sameEndpoint(other, address)))
      .slice(0, maxReportedStrangers)
  }

  #sendDown(): void {
    const { children, links, deadpool, stable, supportedLevels } = this.needs
    const members = deadpool.members.slice(0, maxSampledMembers)
    const levels = supportedLevels.whole()
    const states = { ...this.needs.lostServers.forReport(), ...this.needs.forks.forReport() }
    const text = JSON.stringify([members, levels, states, [...children.all()].map((child) => child.link)])
    const sendMembers = text !== this.#sentMembers
    this.#sentMembers = text
    for (const child of children.all()) {
      if (sendMembers && members.length > 0)
        links.send(child.link, { type: 'SOME', members, levels, ...states })
      // Also resend an unchanged stable index when the membership has changed. A new child may have been given a
      // different value when it joined, between two of these broadcasts.
      if (sendMembers || stable.index !== this.#sentStable)
        links.send(child.link, { type: 'EVERYWHERE', index: stable.index })
    }
    this.#sentStable = stable.index
  }
}
