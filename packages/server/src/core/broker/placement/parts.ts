/**
 * The dependencies of broker components that use load balancing, publishing or subscribing, including everything that
 * those build on.
 */
import type { DeliveryParts } from '../delivery/parts.js'
import type { Balance } from './balance.js'
import type { Capacity } from './capacity.js'
import type { Loads } from './loads.js'
import type { ServerList } from './server-list.js'
import type { Acknowledgements } from '../publishing/acknowledgements.js'
import type { Backpressure } from '../publishing/backpressure.js'
import type { Publishing } from '../publishing/publishing.js'
import type { Subscribing } from '../delivery/subscribing.js'

export interface PlacementParts extends DeliveryParts {
  readonly subscribing: Subscribing
  readonly acknowledgements: Acknowledgements
  readonly backpressure: Backpressure
  readonly publishing: Publishing
  readonly loads: Loads
  readonly capacity: Capacity
  readonly balance: Balance
  readonly serverList: ServerList
}
