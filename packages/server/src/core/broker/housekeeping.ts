/**
 * End-of-turn steps for membership and placement. Skipped in traffic-only turns, unless one of them is waiting for the
 * log.
 */
import type { EventsTopic } from './publishing/events-topic.js'
import type { Copier } from './history/copying/copier.js'
import type { Pages } from './history/pages.js'
import type { ServerList } from './sessions/server-list.js'
import type { Takeovers } from './sessions/takeovers.js'
import type { Balance } from './placement/balance.js'
import type { Capacity } from './placement/capacity.js'
import type { Draining } from './placement/draining.js'
import type { IdleEnd } from './placement/idle-end.js'
import type { Loads } from './placement/loads.js'
import type { Provisioning } from './placement/provisioning.js'
import type { MembershipSweep } from './presence/membership-sweep.js'
import type { RoleKeeper } from '../replication/tree/role.js'

export interface HousekeepingNeeds {
  readonly role: Pick<RoleKeeper, 'isDraining' | 'isLeaving' | 'isOrphan'>
  readonly provisioning: Pick<Provisioning, 'advance'>
  readonly capacity: Pick<Capacity, 'advance' | 'waitingCount'>
  readonly takeovers: Pick<Takeovers, 'flush' | 'hasNews'>
  readonly eventsTopic: Pick<EventsTopic, 'flush' | 'hasMore'>
  readonly copier: Pick<Copier, 'advance'>
  readonly pages: Pick<Pages, 'flush'>
  readonly serverList: Pick<ServerList, 'advance'>
  readonly balance: Pick<Balance, 'advance' | 'isAtRest'>
  readonly draining: Pick<Draining, 'advance'>
  readonly loads: Pick<Loads, 'tick' | 'isReady'>
  readonly sweep: Pick<MembershipSweep, 'flush'>
  readonly idleEnd: Pick<IdleEnd, 'advance' | 'isOn'>
}

export class Housekeeping {
  readonly #needs: HousekeepingNeeds

  constructor(needs: HousekeepingNeeds) {
    this.#needs = needs
  }

  /** Steps that may publish, so that their entries leave in this turn. */
  beforeTraffic(): void {
    const { provisioning, capacity, takeovers, eventsTopic } = this.#needs
    // First, since a new server may provide slots and an admitted client may publish at once.
    provisioning.advance()
    capacity.advance()
    takeovers.flush()
    eventsTopic.flush()
    this.#needs.copier.advance()
  }

  /** Runs after delivery, so that a moved client misses nothing. */
  afterTraffic(): void {
    const { pages, serverList, balance, draining, loads, sweep, idleEnd } = this.#needs
    pages.flush()
    serverList.advance()
    balance.advance()
    draining.advance()
    loads.tick()
    sweep.flush()
    idleEnd.advance()
  }

  /** Something came too late to be published in this turn. */
  get hasMore(): boolean {
    return this.#needs.takeovers.hasNews || this.#needs.eventsTopic.hasMore
  }

  /** No step has work before the next state change or deadline. */
  get areAtRest(): boolean {
    const { role, loads, capacity, balance, idleEnd } = this.#needs
    if (role.isOrphan || role.isLeaving || role.isDraining || this.hasMore) return false
    return loads.isReady && capacity.waitingCount === 0 && balance.isAtRest && !idleEnd.isOn
  }
}
