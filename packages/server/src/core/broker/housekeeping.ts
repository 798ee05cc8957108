/**
 * End-of-turn work, such as tracking which servers are alive and balancing clients between them. A turn that only
 * carried messages skips it, unless some of the work is waiting for the log.
 */
import type { ReplicationServices } from '../replication/services.js'
import type { SettingChanges } from './acl/setting-changes.js'
import type { Balance } from './placement/balance.js'
import type { Capacity } from './placement/capacity.js'
import type { Draining } from './placement/draining.js'
import type { IdleShutdown } from './placement/idle-shutdown.js'
import type { Loads } from './placement/loads.js'
import type { OutageDisconnects } from './placement/outage-disconnects.js'
import type { Provisioning } from './placement/provisioning.js'
import type { ServerList } from './placement/server-list.js'
import type { ClientsTopic } from './publishing/clients-topic.js'
import type { EventsTopic } from './publishing/events-topic.js'
import type { Copier } from './history/copying/copier.js'
import type { Pages } from './delivery/pages.js'
import type { MembershipSweep } from './presence/membership-sweep.js'
import type { RoomMembers } from './rooms/room-members.js'
import type { Takeovers } from './sessions/takeovers.js'

export interface HousekeepingNeeds extends Pick<ReplicationServices, 'role'> {
  readonly balance: Pick<Balance, 'advance' | 'isAtRest'>
  readonly capacity: Pick<Capacity, 'advance' | 'waitingCount'>
  readonly draining: Pick<Draining, 'advance'>
  readonly idleEnd: Pick<IdleShutdown, 'advance' | 'isOn'>
  readonly loads: Pick<Loads, 'isReady' | 'tick'>
  readonly outageDisconnects: Pick<OutageDisconnects, 'advance'>
  readonly provisioning: Pick<Provisioning, 'advance'>
  readonly serverList: Pick<ServerList, 'advance'>
  readonly takeovers: Pick<Takeovers, 'flush' | 'hasPending'>
  readonly eventsTopic: Pick<EventsTopic, 'flush' | 'hasMore'>
  readonly clientsTopic: Pick<ClientsTopic, 'flush' | 'hasMore'>
  readonly copier: Pick<Copier, 'advance'>
  readonly pages: Pick<Pages, 'flush'>
  readonly roomMembers: Pick<RoomMembers, 'flush' | 'hasPending'>
  readonly settingChanges: Pick<SettingChanges, 'advance'>
  readonly sweep: Pick<MembershipSweep, 'flush'>
}

export class Housekeeping {
  constructor(private readonly needs: HousekeepingNeeds) {}

  /**
   * The end-of-turn steps that may publish log entries. They run early, so that those entries are sent in the same
   * turn.
   */
  beforeTraffic(): void {
    const { provisioning, capacity, takeovers, eventsTopic } = this.needs
    this.needs.settingChanges.advance()
    // Autoscaling and admission run first, since a new server may provide client slots and an admitted client may
    // publish at once.
    provisioning.advance()
    capacity.advance()
    takeovers.flush()
    // Log session takeovers first. A session's former server then gives up its room memberships before it sees this
    // server publish them.
    this.needs.roomMembers.flush()
    eventsTopic.flush()
    this.needs.clientsTopic.flush()
    this.needs.copier.advance()
  }

  /** Runs after delivery, so that a moved client misses nothing. */
  afterTraffic(): void {
    const { pages, serverList, balance, draining, loads, sweep, idleEnd } = this.needs
    pages.flush()
    this.needs.outageDisconnects.advance()
    serverList.advance()
    balance.advance()
    draining.advance()
    loads.tick()
    sweep.flush()
    idleEnd.advance()
  }

  /** Whether some work arrived too late to be published in this turn. */
  get hasMore(): boolean {
    const { takeovers, eventsTopic, clientsTopic, roomMembers } = this.needs
    return takeovers.hasPending || eventsTopic.hasMore || clientsTopic.hasMore || roomMembers.hasPending
  }

  /** No step has work before the next state change or deadline. */
  get areAtRest(): boolean {
    const { role, loads, capacity, balance, idleEnd } = this.needs
    if (role.isOrphan || role.isLeaving || role.isDraining || this.hasMore) return false
    return loads.isReady && capacity.waitingCount === 0 && balance.isAtRest && !idleEnd.isOn
  }
}
