/**
 * Quota faults: a greedy user connects and tries to fill the quotas, a modest user connects and needs very little, or
 * an operator deletes the greedy user's data.
 */
import type { Random } from '@jwp/protocol'
import { greedyUser, modestUser, type GreedyVisit } from '../processes/mqtt/greedy-client.js'
import type { FaultScene } from './fault-scene.js'

export type GreedFault = { readonly kind: 'greed'; readonly atMs: number } & (
  | { readonly visit: GreedyVisit }
  /** `server` selects the live server that gets the operator's request. */
  | { readonly clears: 'sessions' | 'retained'; readonly server: number }
)

export function drawGreed(random: Random, servers: readonly string[], harmMs: number): GreedFault[] {
  return Array.from({ length: 6 + random.below(20) }, (_, k): GreedFault => {
    const atMs = Math.floor(random.between(500, Math.max(1_000, harmMs - 1_000)))
    if (random.chance(0.1))
      return {
        kind: 'greed',
        atMs,
        clears: random.pick(['sessions', 'retained'] as const),
        server: random.below(8),
      }
    const server = random.pick(servers)
    if (random.chance(0.25))
      return {
        kind: 'greed',
        atMs,
        visit: {
          user: modestUser,
          server,
          name: `g${k}`,
          filters: 1,
          retains: { first: 0, count: 1, bytes: 400 },
        },
      }
    const retains = {
      first: random.below(100),
      count: random.pick([0, 5, 80]),
      bytes: random.pick([0, 50, 400, 400]),
    }
    const visit = { user: greedyUser, server, name: `g${k}`, filters: 1 + random.below(30), retains } as const
    return { kind: 'greed', atMs, visit }
  })
}

export function strikeGreed(scene: FaultScene, fault: GreedFault): void {
  if ('visit' in fault) return scene.startGreedy(fault.visit)
  const alive = scene.alive()
  const removal = { kind: fault.clears, username: greedyUser }
  alive[fault.server % alive.length]?.receive({ type: 'remove-stored', by: '', request: 0, removal })
}

export const describeGreed = (fault: GreedFault): string =>
  'visit' in fault
    ? `${fault.visit.name} takes ${fault.visit.filters} filters and retains ${fault.visit.retains.count} messages at ${fault.visit.server}`
    : `an operator clears the ${fault.clears} of ${greedyUser}`
