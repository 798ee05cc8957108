/** Builds what the checkers of one run share. */
import type { World } from '../world.js'
import type { CheckedRun } from './checker.js'
import { Coverage } from './coverage.js'
import { DurabilityWitnesses } from './durability-witnesses.js'
import { Forks } from './forks.js'
import { LogRetention } from './log-retention.js'
import { LogShadow } from './log-shadow.js'
import { OrderPrecondition } from './order-precondition.js'
import type { Accuse } from './violation.js'

export function createCheckedRun(world: () => World, accuse: Accuse): CheckedRun {
  const records = {
    world,
    accuse,
    coverage: new Coverage(),
    shadow: new LogShadow(accuse),
    witnesses: new DurabilityWitnesses(world),
    precondition: new OrderPrecondition(world),
  }
  return { ...records, forks: new Forks(records), retention: new LogRetention(records) }
}
