/** Adapts an MQTT simulation plan to test quotas. It makes them small, and adds a user that tries to fill them. */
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
  // The other clients hold less than an equal share, so none of their sessions may give way to the greedy user.
  const maxSessions = Math.max(8 + random.below(8), 2 * plan.mqttClients!.length + 2)
  // With a quota of 0, every burst is repeatedly read from the log.
  const mqttQueueBytes = random.pick([0, 5_000, 50_000])
  return {
    ...plan,
    // Allow more time for recovery with a small queue quota. A client that exceeds it catches up slowly, with only
    // eight messages in flight.
    healWithinMs: (mqttQueueBytes <= 5_000 ? 2 : 1) * plan.healWithinMs,
    faults: [...plan.faults, ...greed].sort((a, b) => a.atMs - b.atMs),
    limits: {
      ...plan.limits,
      quotaMemoryBytes: 1_000_000_000,
      retainedBytes: 20_000,
      maxSessions,
      mqttQueueBytes,
    },
  }
}
