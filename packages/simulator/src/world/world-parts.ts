/** The event queue, random generator, network, platform and observers that all simulated processes share. */
import type { Observers } from './observers.js'
import type { SeenBy } from './surroundings.js'

export type WorldParts = SeenBy<Observers>
