/** Attaches to a parent, tracks changes in the path to the root, and handles the parent's loss. */
import type { Address, Ancestor, LinkId, ServerMessageOf } from '@jwp/protocol'
import { serverNameOf } from '@jwp/protocol'
import type { ClockChoice } from '../log/clock-choice.js'
import type { Log } from '../log/log.js'
import type { ServerOptions } from '../../options.js'
import type { Outbox } from '../../outbox.js'
import type { Self } from '../../self.js'
import type { TurnTime } from '../../turn-time.js'
import type { Deadpool } from './deadpool.js'
import type { JoinRequests } from './join-requests.js'
import type { LinkTable } from './link-table.js'
import type { ParentSearch } from './parent-search.js'
import type { RoleKeeper } from './role.js'
import { settingMismatches } from './setting-mismatches.js'
import type { SupportedLevels } from './supported-levels.js'
import type { Terms } from './terms.js'
import type { Topology } from './topology.js'
import type { TreeListener } from './tree-listener.js'
import type { ReplicationHost } from '../host.js'

export interface AttachmentNeeds {
  readonly host: Pick<ReplicationHost, 'stamps'>
  readonly self: Pick<Self, 'id' | 'address' | 'seenAs'>
  readonly options: Pick<ServerOptions, 'settings'>
  readonly time: TurnTime
  readonly role: Pick<RoleKeeper, 'now' | 'parentLink' | 'attach'>
  readonly terms: Pick<Terms, 'saw'>
  readonly log: Pick<Log, 'commonWith'>
  readonly links: Pick<LinkTable, 'get' | 'close'>
  readonly deadpool: Pick<Deadpool, 'path' | 'pathChanged'>
  readonly clocks: Pick<ClockChoice, 'learn'>
  readonly topology: Pick<Topology, 'announce'>
  readonly search: Pick<ParentSearch, 'begin' | 'end' | 'lost' | 'backOff' | 'stayed'>
  readonly joinRequests: Pick<JoinRequests, 'orphaned'>
  readonly supportedLevels: Pick<SupportedLevels, 'whyNotWith'>
  readonly listeners: Required<Pick<TreeListener, 'parentFound' | 'parentLost'>>
  readonly outbox: Pick<Outbox, 'report'>
  /** A merge request ended without success. */
  readonly onMergeLost: (link: LinkId) => void
}

export class Attachment {
  readonly #needs: AttachmentNeeds
  /** When the parent accepted us. */
  #attachedMs = 0

  constructor(needs: AttachmentNeeds) {
    this.#needs = needs
  }

  /** Handles AUTHENTICATION_SUCCESS for the pending join or merge request. */
  accepted(link: LinkId, answer: ServerMessageOf<'AUTHENTICATION_SUCCESS'>): void {
    const { self, time, role, terms, log, links, clocks, search, supportedLevels, listeners, outbox } =
      this.#needs
    const peer = links.get(link)
    if (peer === undefined) return
    // Safety net behind the CHECK walk: neither a cycle nor incompatible feature levels may exist, even briefly.
    const whyNot = this.#hasSelf(answer.path)
      ? 'its path to the root leads through this server'
      : supportedLevels.whyNotWith(answer.path[0]?.address.name ?? '', answer.levels)
    if (whyNot !== undefined) {
      links.close(link)
      search.lost(link, 'gone', whyNot)
      this.#needs.onMergeLost(link)
      return
    }
    peer.purpose = 'parent'
    this.#attachedMs = time.nowMs
    role.attach(link, answer.id)
    search.end(link)
    terms.saw(answer.epochNumber)
    clocks.learn(answer.clock)
    self.seenAs(answer.you.host)
    // Against the root's lineage, not the parent's: the parent may merely lag.
    listeners.parentFound({ link, answer, common: log.commonWith(answer.rootLineage) })
    outbox.report({ event: 'became-child', parent: answer.id })
    const name = serverNameOf(answer.id)
    for (const warning of settingMismatches(name, this.#needs.options.settings, answer.settings))
      outbox.report(warning)
  }

  pathChanged({ path, succession, epochNumber, resumedStamp, clock }: ServerMessageOf<'PATH'>): void {
    const { terms, host, deadpool, clocks, topology, search } = this.#needs
    terms.saw(epochNumber)
    host.stamps.sawStamp(resumedStamp)
    if (this.#hasSelf(path)) {
      search.backOff()
      this.leaveParent('its path to the root leads through this server')
      return
    }
    deadpool.pathChanged(path, succession)
    clocks.learn(clock)
    topology.announce()
  }

  /** LEAVE: the parent is shutting down gracefully, and is treated as dead. */
  parentLeaves(link: LinkId): void {
    const { deadpool, links } = this.#needs
    const address = deadpool.path[0]?.address
    links.close(link)
    this.lost('it shut down gracefully', address)
  }

  /** @param left the parent's address, if it sent LEAVE */
  lost(why: string, left: Address | undefined): void {
    const { time, role, search, joinRequests, listeners, outbox } = this.#needs
    const parent = role.now.name === 'child' ? role.now.parentId : undefined
    outbox.report({ event: 'orphaned', parent, why })
    listeners.parentLost()
    if (left === undefined) search.stayed(time.nowMs - this.#attachedMs)
    search.begin({ left })
    joinRequests.orphaned()
  }

  /** This server stepped down as root; its children elect a successor among themselves. */
  steppedDown(): void {
    const { search, joinRequests, listeners } = this.#needs
    listeners.parentLost()
    search.begin({ left: undefined })
    joinRequests.orphaned()
  }

  /** Detaches from a parent that violates the protocol. */
  leaveParent(why: string): void {
    const link = this.#needs.role.parentLink
    if (link === undefined) return
    this.#needs.links.close(link)
    this.lost(why, undefined)
  }

  #hasSelf(path: readonly Ancestor[]): boolean {
    return path.some((ancestor) => ancestor.id === this.#needs.self.id)
  }
}
