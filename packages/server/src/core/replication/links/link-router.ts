/**
 * Routes link events to the component that owns the link's purpose. A message that is invalid on its link closes the
 * link: the peer is faulty or hostile.
 */
import type { ForeignMessage, LinkId, ServerMessage } from '@jwp/protocol'
import type { Shared } from '../../base/shared.js'
import { endpointKey } from './endpoint-key.js'
import { versionRefusal, type ForeignServers } from './foreign-servers.js'
import type { HowLost, LinkOwner } from './link-owner.js'
import type { LinkPurpose, LinkTable, PeerLink } from './link-table.js'
import type { Liveness } from './liveness.js'
import type { RetryBudget } from './retry-budget.js'
import { asSeenFrom } from './seen-addresses.js'

export interface LinkRouterNeeds extends Pick<Shared, 'outbox' | 'time' | 'turnChanges'> {
  readonly links: Pick<LinkTable, 'close' | 'forget' | 'get'>
  readonly retry: Pick<RetryBudget, 'answered' | 'settled'>
  readonly liveness: Pick<Liveness, 'heard' | 'progressed' | 'replied' | 'tick' | 'nextDeadlineMs'>
  readonly foreign: Pick<ForeignServers, 'note'>
  readonly linkOwners: Readonly<Record<LinkPurpose, LinkOwner>>
}

export class LinkRouter {
  constructor(private readonly needs: LinkRouterNeeds) {}

  connected(link: LinkId): void {
    const peer = this.needs.links.get(link)
    if (peer !== undefined) this.#ownerOf(peer).connected?.(link)
  }

  opened(link: LinkId, roundTripMs: number | undefined): void {
    const { links, time, retry } = this.needs
    const peer = links.get(link)
    if (peer === undefined) return
    peer.open = true
    peer.heardMs = time.nowMs
    peer.roundTripMs = roundTripMs
    retry.settled(peer)
    this.#ownerOf(peer).opened?.(link)
  }

  failed(link: LinkId, why: 'refused' | 'unreachable', info: string): void {
    const { links, retry } = this.needs
    const peer = links.get(link)
    if (peer !== undefined && why === 'refused') retry.settled(peer)
    this.#lost(links.forget(link), why === 'refused' ? 'gone' : 'unreachable', info)
  }

  closed(link: LinkId, info: string): void {
    this.#lost(this.needs.links.forget(link), 'gone', info)
  }

  message(link: LinkId, message: ServerMessage | ForeignMessage): void {
    const { links, liveness, retry, time } = this.needs
    const peer = links.get(link)
    if (peer === undefined) return
    // The dialler sends its request as soon as its side opens, so it arrives one round trip after our accept.
    if (peer.dialled === undefined) peer.roundTripMs ??= time.nowMs - peer.dialledMs
    else if (peer.purpose !== 'parent') retry.answered(peer.dialled)
    liveness.replied(peer)
    liveness.heard(peer)
    if (message.type === 'FOREIGN') return this.#foreign(peer, message)
    const whyNot = this.#ownerOf(peer).message(
      peer,
      asSeenFrom(peer.dialled?.host ?? peer.remoteHost, message),
    )
    if (whyNot !== undefined) this.#drop(peer, whyNot)
  }

  progressed(link: LinkId): void {
    const peer = this.needs.links.get(link)
    if (peer !== undefined) this.needs.liveness.progressed(peer)
  }

  blocked(link: LinkId, blocked: boolean): void {
    const peer = this.needs.links.get(link)
    if (peer !== undefined) peer.blockedSinceMs = blocked ? this.needs.time.nowMs : undefined
  }

  tick(readUpToMs?: number): void {
    for (const { link, why } of this.needs.liveness.tick(readUpToMs)) {
      const peer = this.needs.links.get(link)
      if (peer !== undefined) this.#drop(peer, why)
    }
  }

  nextDeadlineMs(): number | undefined {
    return this.needs.liveness.nextDeadlineMs()
  }

  /** No common protocol version: an incoming peer gets an error, and a dialled one is unusable. */
  #foreign(peer: PeerLink, message: ForeignMessage): void {
    const { foreign, outbox, time } = this.needs
    const owner = this.#ownerOf(peer)
    const info = versionRefusal('that one', message.versions)
    const at = peer.dialled
    if (at !== undefined && foreign.note(at, info, time.nowMs))
      outbox.report({ event: 'warning', info: `${endpointKey(at)}: ${info}` })
    if (owner.foreign !== undefined) owner.foreign(peer, message, info)
    else this.#drop(peer, info)
  }

  #drop(peer: PeerLink, why: string): void {
    this.needs.links.close(peer.link)
    this.#lost(peer, 'gone', why)
  }

  /** Notifies the owner of a link that is already out of the table. */
  #lost(peer: PeerLink | undefined, how: HowLost, why: string): void {
    this.needs.turnChanges.note()
    if (peer !== undefined) this.#ownerOf(peer).lost(peer.link, how, why)
  }

  #ownerOf({ purpose }: PeerLink): LinkOwner {
    return this.needs.linkOwners[purpose]
  }
}
