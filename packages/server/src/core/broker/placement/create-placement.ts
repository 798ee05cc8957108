/** Builds load balancing, draining and autoscaling. */
import type { Effects } from '../../base/outbox.js'
import type { ClientState } from '../common/client-state.js'
import type { DeliveryParts } from '../delivery/parts.js'
import { Balance } from './balance.js'
import { Capacity } from './capacity.js'
import { DrainTargets } from './drain-targets.js'
import { Draining, type DrainingNeeds } from './draining.js'
import { IdleShutdown } from './idle-shutdown.js'
import { Loads } from './loads.js'
import { Movable } from './movable.js'
import { Provisioning, type GrowthEffect } from './provisioning.js'
import { ServerList } from './server-list.js'
import { StartPermits } from './start-permits.js'

export type Placement = ReturnType<typeof createPlacement>

/** @param staysForBalance the client is moved only by a drain */
export function createPlacement(
  base: DeliveryParts & Pick<DrainingNeeds, 'copier'> & { readonly outbox: Effects<GrowthEffect> },
  staysForBalance: (client: ClientState) => boolean,
) {
  const serverList = new ServerList(base)
  const loads: Loads = new Loads({
    ...base,
    livingClients: () => capacity.livingCount,
    clientLimit: () => capacity.limit,
    expectedCount: () => balance.expectedCount,
    isSnapshotDue: () => base.snapshotInstall.isWaiting,
  })
  const capacity: Capacity = new Capacity({
    ...base,
    loads,
    onPlaced: (client) => balance.placed(client),
    onClosed: () => provisioning.close(),
    startAnother: () => provisioning.ask(),
  })
  const needs = { ...base, serverList, loads, capacity }
  const movable = new Movable(needs)
  const canMove = (client: ClientState): boolean => !staysForBalance(client) && movable.canMove(client)
  const canResume = (client: ClientState): boolean => movable.canResume(client)
  const balance = new Balance({ ...needs, movable: { canMove, canResume } })
  const startPermits = new StartPermits(needs)
  const provisioning = new Provisioning({ ...needs, startPermits })
  const drainTargets = new DrainTargets(needs)
  const draining = new Draining({ ...needs, movable, drainTargets })
  const idleEnd = new IdleShutdown({ ...needs, provisioning })
  return { serverList, loads, capacity, balance, startPermits, provisioning, drainTargets, draining, idleEnd }
}
