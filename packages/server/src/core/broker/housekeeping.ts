/**
 * The steps at the end of a turn that are about who is where, and not about messages. They are left out of a turn that has
 * only brought traffic, unless one of them waits for the log.
 */
import type { EventsTopic } from './publishing/events-topic.js'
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

  /** What may publish, so that it travels with this turn's entries. */
  beforeTraffic(): void {
    const { provisioning, capacity, takeovers, eventsTopic } = this.#needs
    // First: a client that gets a place now may speak at once, and a started server may have brought that place.
    provisioning.advance()
    capacity.advance()
    takeovers.flush()
    eventsTopic.flush()
  }

  /** After all that was applied has been written: only then does no client miss anything by a move. */
  afterTraffic(): void {
    const { serverList, balance, draining, loads, sweep, idleEnd } = this.#needs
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

  /** None of them has anything to do before news comes, or its deadline. */
  get areAtRest(): boolean {
    const { role, loads, capacity, balance, idleEnd } = this.#needs
    if (role.isOrphan || role.isLeaving || role.isDraining || this.hasMore) return false
    return loads.isReady && capacity.waitingCount === 0 && balance.isAtRest && !idleEnd.isOn
  }
}
