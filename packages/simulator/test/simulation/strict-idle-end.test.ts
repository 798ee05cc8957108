import test from 'ava'
import { nodePlatform } from '@jwp/simulator'
import { World, type WorldPlan } from '@jwp/simulator/world'

test('idle autoscaled servers leave a strict cluster only down to --min-in-sync', (t) => {
  const server = { skewMs: 0, disk: true }
  const plan: WorldPlan = {
    seed: 1,
    servers: [
      { ...server, name: 's0', remote: undefined, startAtMs: 0 },
      ...['s1', 's2'].map((name) => ({ ...server, name, remote: 's0', startAtMs: 200, isGrown: true })),
    ],
    clients: [],
    faults: [],
    network: { latencyMs: [1, 3], jitter: 0.2 },
    growth: { maxClients: 10, maxServers: 3, endWhenIdleMs: 10_000, startTakesMs: [1, 1], failing: 0 },
    minInSync: 2,
    maxChildren: 8,
    codec: false,
    harmMs: 40_000,
    healWithinMs: 30_000,
  }
  const world = new World(plan, nodePlatform, [])
  world.advance(plan.harmMs)
  t.deepEqual(
    world.alive().map(({ core }) => core.status().strict?.service),
    ['on', 'on'],
  )
})
