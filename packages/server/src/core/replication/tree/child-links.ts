/** Dispatches messages from children. */
import type { LinkId, ServerMessage } from '@jwp/protocol'
import type { Commit } from '../log/commit.js'
import type { Uplink } from '../log/uplink.js'
import type { Children } from './children.js'
import type { JoinRequests } from './join-requests.js'
import type { HowLost, LinkOwner } from './link-owner.js'
import type { PeerLink } from './link-table.js'
import type { LostServers } from './lost-servers.js'
import type { Membership } from './membership.js'
import type { NeighbourMessages } from './neighbour-messages.js'
import type { ReplicationHost } from '../host.js'

export interface ChildLinksNeeds {
  readonly host: Pick<ReplicationHost, 'messages'>
  readonly neighbours: Pick<NeighbourMessages, 'handle'>
  readonly children: Pick<Children, 'get' | 'drop'>
  readonly joinRequests: Pick<JoinRequests, 'checkAsked'>
  readonly membership: Pick<Membership, 'received'>
  readonly lostServers: Pick<LostServers, 'leaves'>
  readonly uplink: Pick<Uplink, 'received'>
  readonly commit: Pick<Commit, 'acknowledged'>
}

export class ChildLinks implements LinkOwner {
  readonly #needs: ChildLinksNeeds

  constructor(needs: ChildLinksNeeds) {
    this.#needs = needs
  }

  message(peer: PeerLink, message: ServerMessage): string | undefined {
    if (message.type === 'LEAVE') {
      const { lostServers, children } = this.#needs
      lostServers.leaves(children.get(peer.link)?.address.name, message)
      return 'graceful shutdown'
    }
    return this.#dispatch(peer, message) ? undefined : `a child does not send ${message.type}`
  }

  lost(link: LinkId, _how: HowLost, why: string): void {
    const { children } = this.#needs
    const child = children.get(link)
    if (child !== undefined) children.drop(child, why)
  }

  /** @returns whether a child may send this message */
  #dispatch(peer: PeerLink, message: ServerMessage): boolean {
    const { link } = peer
    const { joinRequests, membership, uplink, commit, neighbours, host } = this.#needs
    switch (message.type) {
      case 'UP':
        uplink.received(link, message)
        return true
      case 'ACK':
        commit.acknowledged(link, message.index)
        return true
      case 'REPORT':
        membership.received(link, message)
        return true
      case 'CHECK':
        joinRequests.checkAsked(link, message)
        return true
      default:
        return neighbours.handle(peer, message) || host.messages.handle(link, message, 'child')
    }
  }
}
