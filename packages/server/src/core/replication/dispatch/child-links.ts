/** Dispatches messages from children. */
import type { LinkId, ServerMessage } from '@jwp/protocol'
import type { Shared } from '../../base/shared.js'
import type { Commit } from '../commit/commit.js'
import type { ChildHandover } from '../joining/child-handover.js'
import type { JoinRequests } from '../joining/join-requests.js'
import type { Membership } from '../joining/membership.js'
import type { HowLost, LinkOwner } from '../links/link-owner.js'
import type { PeerLink } from '../links/link-table.js'
import type { Liveness } from '../links/liveness.js'
import type { Downlink } from '../pipeline/downlink.js'
import type { Uplink } from '../pipeline/uplink.js'
import type { Children } from '../tree/children.js'
import type { LostServers } from '../tree/lost-servers.js'
import type { RoleKeeper } from '../tree/role.js'
import type { DispatchHost } from './host.js'

export interface ChildLinksNeeds extends Pick<Shared, 'options'> {
  readonly host: Pick<DispatchHost, 'messages'>
  readonly children: Pick<Children, 'drop' | 'get'>
  readonly lostServers: Pick<LostServers, 'leaves'>
  readonly commit: Pick<Commit, 'acknowledged'>
  readonly uplink: Pick<Uplink, 'received'>
  readonly membership: Pick<Membership, 'heartbeat' | 'received'>
  readonly role: Pick<RoleKeeper, 'isRoot'>
  readonly downlink: Pick<Downlink, 'acknowledged'>
  readonly liveness: Pick<Liveness, 'mayBeReplaced'>
  readonly childHandover: Pick<ChildHandover, 'yieldTo'>
  readonly joinRequests: Pick<JoinRequests, 'checkAsked'>
}

export class ChildLinks implements LinkOwner {
  constructor(private readonly needs: ChildLinksNeeds) {}

  message(peer: PeerLink, message: ServerMessage): string | undefined {
    if (message.type === 'LEAVE') {
      this.needs.lostServers.leaves(this.needs.children.get(peer.link)?.address.name, message)
      return 'graceful shutdown'
    }
    return this.#dispatch(peer, message) ? undefined : `a child does not send ${message.type}`
  }

  lost(link: LinkId, _how: HowLost, why: string): void {
    const { children, role, options, liveness, childHandover } = this.needs
    const child = children.get(link)
    if (child === undefined) return
    if (role.isRoot && liveness.mayBeReplaced && options.strict === undefined)
      childHandover.yieldTo(child, why)
    else children.drop(child, why)
  }

  /** @returns whether a child may send this message */
  #dispatch(peer: PeerLink, message: ServerMessage): boolean {
    const { link } = peer
    const { joinRequests, membership, uplink, downlink, commit, host } = this.needs
    switch (message.type) {
      case 'UP':
        uplink.received(link, message)
        return true
      case 'ACK':
        commit.acknowledged(link, message.index)
        downlink.acknowledged(link, message.index)
        return true
      case 'REPORT':
        membership.received(link, message)
        return true
      case 'CHECK':
        joinRequests.checkAsked(link, message)
        return true
      case 'HEARTBEAT':
        membership.heartbeat(peer, message)
        return true
      default:
        return host.messages.handle(link, message, 'child')
    }
  }
}
