/** The base of the checkers: access to the run, and to what other observers have recorded of it. */
import type { World } from '../world.js'
import type { Coverage } from './coverage.js'
import type { DurabilityWitnesses } from './durability-witnesses.js'
import type { Forks } from './forks.js'
import type { LogRetention } from './log-retention.js'
import type { LogShadow } from './log-shadow.js'
import type { OrderPrecondition } from './order-precondition.js'
import type { Accuse } from './violation.js'

export interface CheckedRun {
  /** A function, because the world is created after its observers. */
  readonly world: () => World
  readonly accuse: Accuse
  readonly coverage: Coverage
  readonly shadow: LogShadow
  readonly witnesses: DurabilityWitnesses
  readonly precondition: OrderPrecondition
  readonly forks: Forks
  readonly retention: LogRetention
}

export abstract class Checker {
  protected readonly run: CheckedRun

  constructor(run: CheckedRun) {
    this.run = run
  }

  protected get world(): World {
    return this.run.world()
  }

  /** Converts a time of the event queue to the time since the start of the run, which plans and forks use. */
  protected elapsedAt(queueMs: number): number {
    return queueMs - this.world.queue.nowMs + this.world.elapsedMs
  }

  protected accuse(promise: string, what: string): void {
    this.run.accuse(promise, what)
  }
}

/** Whether the log never forked: no applied entry was truncated or lost with a server. */
export const isOneHistory = ({ shadow, precondition }: CheckedRun): boolean =>
  shadow.cutApplied === 0 && precondition.promise() === 'holds'
