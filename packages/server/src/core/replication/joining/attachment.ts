/** Attaches to a parent, tracks changes in the path to the root, and handles the parent's loss. */
import { serverNameOf, type Address, type Ancestor, type LinkId, type ServerMessageOf } from '@jwp/protocol'
import type { Effects } from '../../base/outbox.js'
import type { Shared } from '../../base/shared.js'
import type { ParentSearch } from '../election/parent-search.js'
import type { SearchBackoff } from '../election/search-backoff.js'
import type { StopEffect } from '../election/stop-code.js'
import type { SupportedLevels } from '../levels/supported-levels.js'
import type { LinkTable } from '../links/link-table.js'
import type { Log } from '../log/log.js'
import type { Forks } from '../pipeline/forks.js'
import type { ClockChoice } from '../time/clock-choice.js'
import type { Deadpool } from '../tree/deadpool.js'
import type { RoleKeeper } from '../tree/role.js'
import type { Terms } from '../tree/terms.js'
import type { TreeListeners } from '../tree/tree-listener.js'
import type { JoiningHost } from './host.js'
import type { JoinRequests } from './join-requests.js'
import { settingMismatches } from './setting-mismatches.js'
import { modeMismatch, type StrictJoining } from './strict-joining.js'
import type { Topology } from './topology.js'

export interface AttachmentNeeds extends Pick<Shared, 'options' | 'self' | 'time'> {
  readonly outbox: Effects<StopEffect>
  readonly host: Pick<JoiningHost, 'stamps'>
  readonly links: Pick<LinkTable, 'close' | 'get'>
  readonly deadpool: Pick<Deadpool, 'path' | 'pathChanged'>
  readonly supportedLevels: Pick<SupportedLevels, 'whyNotWith'>
  readonly backoff: Pick<SearchBackoff, 'foundCycle' | 'stayed'>
  readonly search: Pick<ParentSearch, 'begin' | 'end' | 'lost'>
  readonly forks: Pick<Forks, 'mergeFailed'>
  readonly log: Pick<Log, 'commonWith'>
  readonly role: Pick<RoleKeeper, 'attach' | 'now' | 'parentLink'>
  readonly terms: Pick<Terms, 'saw'>
  readonly clocks: Pick<ClockChoice, 'learn'>
  readonly treeListeners: Pick<TreeListeners, 'parentFound' | 'parentLost'>
  readonly strict?: Pick<StrictJoining, 'clusterMode' | 'join' | 'learned' | 'wouldLoseCommitted'> | undefined
  readonly topology: Pick<Topology, 'announce'>
  readonly joinRequests: Pick<JoinRequests, 'orphaned'>
}

export class Attachment {
  /** When the parent accepted us. */
  #attachedMs = 0

  constructor(private readonly needs: AttachmentNeeds) {}

  /** Handles AUTHENTICATION_SUCCESS for the pending join or merge request. */
  accepted(link: LinkId, answer: ServerMessageOf<'AUTHENTICATION_SUCCESS'>): void {
    const { self, time, role, terms, log, links, clocks, search, supportedLevels, treeListeners, outbox } =
      this.needs
    const { strict } = this.needs
    const peer = links.get(link)
    if (peer === undefined) return
    // The join request has already been checked on its way to the root. Check again, since neither a cycle nor
    // incompatible feature levels may exist, even briefly.
    const whyNot = this.#hasSelf(answer.path)
      ? 'its path to the root leads through this server'
      : (supportedLevels.whyNotWith(answer.path[0]?.address.name ?? '', answer.levels) ??
        modeMismatch(self.address.name, strict?.join, serverNameOf(answer.id), answer.strict?.record))
    if (whyNot !== undefined) {
      links.close(link)
      search.lost(link, 'gone', whyNot)
      this.needs.forks.mergeFailed(link)
      return
    }
    const whyUnfit = strict?.clusterMode.whyCannotAdopt(answer.strict!)
    if (whyUnfit !== undefined) return outbox.push({ type: 'stop', exitCode: 4, info: whyUnfit })
    // Find the common prefix with the root's log, not the parent's, since the parent may merely lag.
    const common = log.commonWith(answer.rootLineage)
    if (strict?.wouldLoseCommitted(answer, common) === true) {
      const info = `stopped: the root lacks committed entries after index ${common}. A data directory or the clock's record was rolled back. Keep this server's data: stop the other servers, start it, and run "jwp promote ${self.address.name} --accept-loss"`
      return outbox.push({ type: 'stop', exitCode: 1, info })
    }
    peer.purpose = 'parent'
    this.#attachedMs = time.nowMs
    role.attach(link, answer.id)
    search.end(link)
    terms.saw(answer.epochNumber)
    clocks.learn(answer.clock)
    self.seenAs(answer.you.host)
    treeListeners.parentFound({ link, answer, common })
    outbox.report({ event: 'became-child', parent: answer.id })
    const name = serverNameOf(answer.id)
    for (const warning of settingMismatches(name, this.needs.options.settings, answer.settings))
      outbox.report(warning)
  }

  pathChanged({ path, succession, epochNumber, resumedStamp, clock, strict }: ServerMessageOf<'PATH'>): void {
    const { terms, host, deadpool, clocks, topology, backoff } = this.needs
    terms.saw(epochNumber)
    host.stamps.sawStamp(resumedStamp)
    if (this.#hasSelf(path)) {
      backoff.foundCycle()
      this.leaveParent('its path to the root leads through this server')
      return
    }
    deadpool.pathChanged(path, succession)
    clocks.learn(clock)
    if (strict !== undefined) this.needs.strict?.learned(strict)
    topology.announce()
  }

  /** LEAVE: the parent is shutting down, draining or stepping down, and is treated as dead. */
  parentLeaves(link: LinkId): void {
    const address = this.needs.deadpool.path[0]?.address
    this.needs.links.close(link)
    this.lost('it has handed over its children', address)
  }

  /**
   * Starts the search for a new parent, when the link to the old one has closed or missed its heartbeats.
   * @param left the parent's address, if it sent LEAVE
   * @param first a server to try before any poll
   */
  lost(why: string, left: Address | undefined, first?: Address, cause?: 'move-up'): void {
    const { time, role, search, backoff, joinRequests, treeListeners, outbox } = this.needs
    const parent = role.now.name === 'child' ? role.now.parentId : undefined
    outbox.report({ event: 'orphaned', parent, why, ...(cause && { cause }) })
    treeListeners.parentLost()
    if (left === undefined) backoff.stayed(time.nowMs - this.#attachedMs)
    search.begin({ left, first })
    joinRequests.orphaned()
  }

  /** This server stepped down as root; its children elect a successor among themselves. */
  steppedDown(): void {
    const { search, joinRequests, treeListeners } = this.needs
    treeListeners.parentLost()
    search.begin({ left: undefined })
    joinRequests.orphaned()
  }

  /** Detaches from a parent that violates the protocol. */
  leaveParent(why: string): void {
    const link = this.needs.role.parentLink
    if (link === undefined) return
    this.needs.links.close(link)
    this.lost(why, undefined)
  }

  /** Leaves the parent to join `address`, and searches as usual if that fails. */
  moveTo(address: Address, why: string, cause?: 'move-up'): void {
    const link = this.needs.role.parentLink
    if (link === undefined) return
    this.needs.links.close(link)
    this.lost(why, undefined, address, cause)
  }

  #hasSelf(path: readonly Ancestor[]): boolean {
    return path.some((ancestor) => ancestor.id === this.needs.self.id)
  }
}
