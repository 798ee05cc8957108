/** The environment of every simulated process. */
import type { Platform, Random } from '@jwp/protocol'
import type { EventQueue } from './event-queue.js'
import type { Network } from './network/network.js'

export interface Surroundings {
  readonly queue: EventQueue
  readonly random: Random
  readonly network: Network
  readonly platform: Platform
}

/** The environment plus the observers. Each kind of process declares the events that it reports. */
export type SeenBy<Watch> = Surroundings & { readonly observers: Watch }
