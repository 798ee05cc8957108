/** Moves a strict plan's clock to the hosts of its first three servers, as in a production deployment. */
import { Random } from '@jwp/protocol'
import type { Fault } from '../faults/fault.js'
import type { Target } from '../faults/target.js'
import type { WorldPlan } from './world-plan.js'

const firstFailureMs = 4_000
const electionsMs = [1_000, 1_300, 1_600, 2_000, 3_000, 4_000]

const randomOf = ({ seed }: WorldPlan): Random => new Random(Math.imul(seed, 0xc2b2ae35) ^ 0x3c10c5)

/** Changes one plan in four. */
export function withClockReplicas(plan: WorldPlan): WorldPlan {
  const random = randomOf(plan)
  if (!random.chance(0.25) || plan.minInSync === undefined || plan.servers.length < 3) return plan
  const hosts = plan.servers.slice(0, 3).map(({ name }) => name)
  return { ...plan, clockReplicas: { hosts, electionMs: random.pick(electionsMs) } }
}

/** In half of the plans with replicated clocks, replaces the faults: one whole host after another fails and returns. */
export function withHostFailures(plan: WorldPlan): WorldPlan {
  const hosts = plan.clockReplicas?.hosts
  if (hosts === undefined || plan.seed % 2 === 0) return plan
  const random = randomOf(plan)
  const all = plan.servers.map(({ name }): Target => ({ part: 'named', name }))
  const faults: Fault[] = []
  let atMs = firstFailureMs
  for (let failures = 2 + random.below(3); failures > 0; failures--) {
    const target: Target = { part: 'named', name: random.pick(hosts) }
    const forMs = random.pick([5_500, 7_000, 12_000])
    faults.push({ kind: 'cut', atMs, forMs, target, from: all, direction: 'both' })
    // A host that loses power closes no connection, so it is cut off first.
    if (random.chance(0.5))
      faults.push({ kind: 'crash', atMs, target }, { kind: 'restart', atMs: atMs + forMs, order: 0 })
    atMs += forMs + random.pick([1_200, 2_000, 4_000])
  }
  return { ...plan, minInSync: 2, faults, harmMs: atMs }
}
