/** Handles incoming links whose peer has not yet authenticated with this server's secret. */
import { serverProtocolVersions, type ForeignMessage, type LinkId, type ServerMessage } from '@jwp/protocol'
import { equalInConstantTime } from '../../base/equal-in-constant-time.js'
import type { Shared } from '../../base/shared.js'
import type { JoinRequests } from '../joining/join-requests.js'
import { versionRefusal } from '../links/foreign-servers.js'
import type { LinkOwner } from '../links/link-owner.js'
import type { LinkTable, PeerLink } from '../links/link-table.js'
import type { OtherTrees } from '../merging/other-trees.js'
import type { RoleKeeper } from '../tree/role.js'
import type { DispatchHost } from './host.js'

const requestExpected = 'expected AUTHENTICATE, PROBE, OFFER or STATUS first'

export interface UnknownPeersNeeds extends Pick<Shared, 'self'> {
  readonly host: Pick<DispatchHost, 'messages'>
  readonly links: Pick<LinkTable, 'close' | 'proved' | 'send'>
  readonly otherTrees: Pick<OtherTrees, 'probed'>
  readonly role: Pick<RoleKeeper, 'isLeaving'>
  readonly joinRequests: Pick<JoinRequests, 'asked'>
}

export class UnknownPeers implements LinkOwner {
  constructor(private readonly needs: UnknownPeersNeeds) {}

  message(peer: PeerLink, message: ServerMessage): undefined {
    const { links, role, joinRequests, otherTrees, host } = this.needs
    if (
      message.type !== 'AUTHENTICATE' &&
      message.type !== 'PROBE' &&
      message.type !== 'OFFER' &&
      message.type !== 'STATUS'
    ) {
      return this.#deny(peer.link, requestExpected)
    }
    if (!this.#isSecret(message.secret)) return this.#deny(peer.link, 'wrong secret')
    links.proved(peer)
    // During a shutdown, close the link without answering, so that the requester treats this server as dead.
    if (role.isLeaving && message.type !== 'STATUS') links.close(peer.link)
    else if (message.type === 'AUTHENTICATE') joinRequests.asked(peer.link, message)
    else if (message.type === 'PROBE') otherTrees.probed(peer.link, message)
    else if (message.type === 'OFFER') host.messages.offered(peer.link, message)
    else links.send(peer.link, { type: 'STATUS_RESULT', status: host.messages.status() })
    return undefined
  }

  foreign({ link }: PeerLink, { versions, secret }: ForeignMessage): void {
    if (secret === undefined) return this.#deny(link, requestExpected)
    if (!this.#isSecret(secret)) return this.#deny(link, 'wrong secret')
    const { links } = this.needs
    const info = versionRefusal('you', versions)
    links.send(link, { type: 'AUTHENTICATION_FAIL', info, versions: serverProtocolVersions })
    links.close(link)
  }

  lost(): void {
    // No per-link state to release.
  }

  #isSecret(secret: string): boolean {
    return equalInConstantTime(secret, this.needs.self.address.secret)
  }

  #deny(link: LinkId, info: string): undefined {
    const { links } = this.needs
    links.send(link, { type: 'AUTHENTICATION_FAIL', info })
    links.close(link)
  }
}
