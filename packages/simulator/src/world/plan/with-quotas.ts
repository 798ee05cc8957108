/** Gives a run about MQTT small quotas, and a user that tries to fill them. */
import { Random } from '@jwp/protocol'
import { drawGreed } from '../faults/greed-fault.js'
import type { WorldPlan } from './world-plan.js'

export function withQuotas(plan: WorldPlan): WorldPlan {
  const random = new Random(Math.imul(plan.seed, 0xc2b2ae35) ^ 0x9075)
  const greed = drawGreed(
    random,
    plan.servers.map(({ name }) => name),
    plan.harmMs,
  )
  return {
    ...plan,
    faults: [...plan.faults, ...greed].sort((a, b) => a.atMs - b.atMs),
    limits: {
      ...plan.limits,
      quotaMemoryBytes: 1_000_000_000,
      retainedBytes: 20_000,
      maxSessions: 8 + random.below(8),
      // With none at all, every burst is read from the log again and again.
      mqttQueueBytes: random.pick([0, 5_000, 50_000]),
    },
  }
}
