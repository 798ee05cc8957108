/** Dispatches messages from the parent. */
import type { LinkId, ServerMessage } from '@jwp/protocol'
import type { Shared } from '../../base/shared.js'
import type { Attachment } from '../joining/attachment.js'
import type { JoinRequests } from '../joining/join-requests.js'
import type { Membership } from '../joining/membership.js'
import type { HowLost, LinkOwner } from '../links/link-owner.js'
import type { PeerLink } from '../links/link-table.js'
import { LogGap } from '../log/log.js'
import type { LogIntake } from '../pipeline/log-intake.js'
import type { SnapshotInstall } from '../pipeline/snapshot-install.js'
import type { Uplink } from '../pipeline/uplink.js'
import type { Deadpool } from '../tree/deadpool.js'
import type { LostServers } from '../tree/lost-servers.js'
import type { DispatchHost } from './host.js'

export interface ParentLinkNeeds extends Pick<Shared, 'outbox'> {
  readonly host: Pick<DispatchHost, 'messages'>
  readonly deadpool: Pick<Deadpool, 'path'>
  readonly lostServers: Pick<LostServers, 'leaves'>
  readonly uplink: Pick<Uplink, 'held'>
  readonly membership: Pick<Membership, 'heartbeat' | 'learnedMembers' | 'learnedStable'>
  readonly attachment: Pick<Attachment, 'pathChanged' | 'parentLeaves' | 'lost'>
  readonly joinRequests: Pick<JoinRequests, 'checkAnswered'>
  readonly intake: Pick<LogIntake, 'received'>
  readonly snapshotInstall: Pick<SnapshotInstall, 'partReceived' | 'snapshotReceived'>
}

export class ParentLink implements LinkOwner {
  constructor(private readonly needs: ParentLinkNeeds) {}

  message(peer: PeerLink, message: ServerMessage): string | undefined {
    // On an established link, this means that our software is too old for the parent's next log entries.
    if (message.type === 'AUTHENTICATION_FAIL') return message.info
    try {
      return this.#dispatch(peer, message) ? undefined : `a parent does not send ${message.type}`
    } catch (error) {
      if (!(error instanceof LogGap) && !(error instanceof RangeError)) throw error
      // The parent's log does not continue ours. Reattaching finds the common prefix again.
      this.needs.outbox.report({
        event: 'warning',
        info: `the parent sent entries that contradict this server's log: ${error.message}`,
      })
      return 'its log contradicts the log of this server'
    }
  }

  lost(_link: LinkId, _how: HowLost, why: string): void {
    this.needs.attachment.lost(why, undefined)
  }

  /**
   * @returns whether a parent may send this message
   * @throws LogGap or RangeError when its log conflicts with ours
   */
  #dispatch(peer: PeerLink, message: ServerMessage): boolean {
    const { link } = peer
    const { attachment, joinRequests, membership, intake, snapshotInstall, uplink, host } = this.needs
    switch (message.type) {
      case 'LOG':
        intake.received(message)
        return true
      case 'HELD':
        uplink.held(message.batch)
        return true
      case 'PATH':
        attachment.pathChanged(message)
        return true
      case 'CHECK_RESULT':
        joinRequests.checkAnswered(message)
        return true
      case 'EVERYWHERE':
        membership.learnedStable(message)
        return true
      case 'SOME':
        membership.learnedMembers(message)
        return true
      case 'SNAPSHOT_PART':
        snapshotInstall.partReceived(message)
        return true
      case 'SNAPSHOT':
        snapshotInstall.snapshotReceived(message)
        return true
      case 'LEAVE':
        this.needs.lostServers.leaves(this.needs.deadpool.path[0]?.address.name, message)
        attachment.parentLeaves(link)
        return true
      // A late answer to a request sent before this became the parent link.
      case 'REFUSE':
        return true
      case 'HEARTBEAT':
        membership.heartbeat(peer, message)
        return true
      default:
        return host.messages.handle(link, message, 'parent')
    }
  }
}
