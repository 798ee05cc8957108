/**
 * The members of the tree. Reports go up: how far the subtree of this server has come in the log, how big it is, and
 * a sample of its members. The stable index and a sample of all members come down.
 */
import type { Address, LinkId, ServerMessageOf } from '@jwp/protocol'
import { levelsOf, maxReportedStrangers, maxSampledMembers, sameEndpoint } from '@jwp/protocol'
import type { Commit } from '../log/commit.js'
import type { StabilityDemand } from '../log/stability-demand.js'
import type { StableIndex } from '../log/stable-index.js'
import type { ServerOptions } from '../../options.js'
import type { Self } from '../../self.js'
import type { TurnNews } from '../../turn-news.js'
import type { TurnTime } from '../../turn-time.js'
import type { Children } from './children.js'
import type { Deadpool } from './deadpool.js'
import type { LinkTable, PeerLink } from './link-table.js'
import type { RoleKeeper } from './role.js'
import type { SpokenLevels } from './spoken-levels.js'
import type { Timers } from './timers.js'
import type { TreeListener } from './tree-listener.js'

/**
 * Once so many entries are applied, a report of it is worth a message of its own. Of fewer the heartbeats tell, unless a client waits for
 * that: the log is kept a moment longer, and a lonely message costs each server two messages less.
 */
const worthReporting = 64
/** Servers in a tree, at most: what a child claims must stay a number that we can add to. */
const maxTreeSize = 1_000_000

export interface MembershipNeeds {
  readonly time: TurnTime
  readonly timers: Pick<Timers, 'reportEveryMs'>
  readonly options: Pick<ServerOptions, 'remote'>
  readonly self: Pick<Self, 'address'>
  readonly role: Pick<RoleKeeper, 'isDraining' | 'isRoot' | 'parentLink'>
  readonly children: Pick<
    Children,
    'all' | 'get' | 'isDraining' | 'reported' | 'subtreeOf' | 'sample' | 'treeSize'
  >
  readonly deadpool: Pick<Deadpool, 'met' | 'heardOf' | 'members' | 'membersAre' | 'path'>
  readonly links: Pick<LinkTable, 'send'>
  readonly stable: Pick<StableIndex, 'index' | 'moveTo' | 'reported' | 'appliedBy' | 'appliedBelow'>
  readonly demand: Pick<StabilityDemand, 'upTo'>
  readonly commit: Pick<Commit, 'applied'>
  readonly news: Pick<TurnNews, 'noteTraffic'>
  /** A child begins to be drained, or is so no more: others may be the first heirs now. */
  readonly onDrainingChanged: () => void
  readonly spokenLevels: Pick<SpokenLevels, 'below' | 'whole' | 'learned' | 'heardOf'>
}

export class Membership implements TreeListener {
  readonly #needs: MembershipNeeds
  #sentStable = 0
  #reported = ''
  #sentMembers = ''
  #lastReportMs = 0
  /** What was applied when we reported last. */
  #reportedApplied = 0
  #isDue = false
  /** Heartbeats have told that children have come further. */
  #hasToLook = false
  /** The parent knows that we are being drained. */
  hasToldOfDraining = false

  constructor(needs: MembershipNeeds) {
    this.#needs = needs
  }

  /** More of the log is applied. */
  applied(): void {
    const { commit, demand, stable } = this.#needs
    // Back at a lower index: the log was cut.
    const isMuch = Math.abs(commit.applied - this.#reportedApplied) >= worthReporting
    if (isMuch || demand.upTo > stable.index) this.changed()
  }

  /** HEARTBEAT, from parent or child. */
  learnedApplied(peer: PeerLink, { applied }: ServerMessageOf<'HEARTBEAT'>): void {
    const { stable, demand, news } = this.#needs
    if (applied === undefined) return
    const isParent = peer.purpose === 'parent'
    const isAwaited = demand.upTo > stable.index
    if (applied === (isParent ? stable.index : stable.appliedBy(peer.link)) && !isAwaited) return
    news.noteTraffic()
    if (isParent) return stable.moveTo(applied)
    stable.reported(peer.link, applied)
    this.#hasToLook = true
    if (isAwaited) this.changed()
  }

  /** Something that reports tell has changed: tell it soon. */
  changed(): void {
    this.#isDue = true
  }

  childJoined(): void {
    this.changed()
  }

  childLost(): void {
    this.changed()
  }

  /** A new parent knows nothing of us yet. */
  parentFound(): void {
    this.#reported = ''
    this.hasToldOfDraining = false
    this.#lastReportMs = 0
    this.changed()
  }

  /** REPORT, from a child. */
  received(link: LinkId, message: ServerMessageOf<'REPORT'>): void {
    const { children, deadpool, stable, spokenLevels, onDrainingChanged } = this.#needs
    const child = children.get(link)
    if (child === undefined) return
    const { applied, members, strangers = [], draining: isDraining = false } = message
    const wasDraining = children.isDraining(link)
    const size = Math.min(message.size, maxTreeSize)
    const levels = levelsOf(child.address.name, message.levels)
    stable.reported(link, applied)
    children.reported(link, { size, members, unknownPeers: strangers, levels, isDraining })
    spokenLevels.heardOf(levels)
    if (isDraining !== wasDraining) onDrainingChanged()
    deadpool.met(members)
    deadpool.heardOf(strangers)
    this.changed()
  }

  /** EVERYWHERE, from the parent. */
  learnedStable({ index }: ServerMessageOf<'EVERYWHERE'>): void {
    this.#needs.stable.moveTo(index)
    this.changed()
  }

  /** SOME, from the parent. */
  learnedMembers({ members, levels }: ServerMessageOf<'SOME'>): void {
    const { deadpool, spokenLevels } = this.#needs
    deadpool.membersAre(members)
    deadpool.met(members)
    spokenLevels.learned(deadpool.path[0]?.address.name ?? '', levels)
    this.changed()
  }

  tick(): void {
    const { time, timers, commit, role } = this.#needs
    if (!this.#isDue && !this.#hasToLook && !role.isRoot) return
    if (time.nowMs < this.#lastReportMs + timers.reportEveryMs()) return
    this.#hasToLook = false
    if (!this.#isDue) return this.#lookAtStable()
    this.#isDue = false
    this.#reportedApplied = commit.applied
    this.#lastReportMs = time.nowMs
    this.#reportUp()
    this.#sendDown()
  }

  nextDeadlineMs(): number | undefined {
    return this.#isDue || this.#hasToLook
      ? this.#lastReportMs + this.#needs.timers.reportEveryMs()
      : undefined
  }

  /** Heartbeats of the children have told a root that all have come further; its own tell them so. */
  #lookAtStable(): void {
    const { role, stable } = this.#needs
    if (role.isRoot) stable.moveTo(stable.appliedBelow())
  }

  #reportUp(): void {
    const { role, links, children, deadpool, stable, spokenLevels } = this.#needs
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
      levels: spokenLevels.below(),
    }
    const text = JSON.stringify(report)
    if (text === this.#reported) return
    this.#reported = text
    links.send(parent, { type: 'REPORT', ...report })
    this.hasToldOfDraining = role.isDraining
  }

  /**
   * Servers outside the tree. Only a root looks for other trees, but only this server may know where they are: a
   * server whose configured parent was away when it began ends up below a parent that has never heard of that one,
   * and the two trees would never meet.
   */
  #unknownPeers(): Address[] {
    const { children, deadpool, options, self } = this.#needs
    const told = options.remote === undefined ? [] : [options.remote]
    for (const child of children.all()) told.push(...children.subtreeOf(child).unknownPeers)
    const seen = [
      self.address,
      ...deadpool.members,
      ...children.sample(),
      ...deadpool.path.map((ancestor) => ancestor.address),
    ]
    return told
      .filter((address) => !seen.some((other) => sameEndpoint(other, address)))
      .slice(0, maxReportedStrangers)
  }

  #sendDown(): void {
    const { children, links, deadpool, stable, spokenLevels } = this.#needs
    const members = deadpool.members.slice(0, maxSampledMembers)
    const levels = spokenLevels.whole()
    const text = JSON.stringify([members, levels, [...children.all()].map((child) => child.link)])
    const sendMembers = text !== this.#sentMembers
    this.#sentMembers = text
    for (const child of children.all()) {
      if (sendMembers && members.length > 0) links.send(child.link, { type: 'SOME', members, levels })
      // A new child was sent the index of that moment, which may have gone back and forth since the others got it.
      if (sendMembers || stable.index !== this.#sentStable)
        links.send(child.link, { type: 'EVERYWHERE', index: stable.index })
    }
    this.#sentStable = stable.index
  }
}
