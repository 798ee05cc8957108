/**
 * Outside strict mode, a cluster can have two roots for a while. These tests cause that by pausing the root, and by
 * keeping one link broken.
 */
import test from 'ava'
import { nodePlatform } from '@jwp/simulator'
import { runPlan, World, type WorldPlan } from '@jwp/simulator/world'

const planOf = (seed: number, faults: WorldPlan['faults'], harmMs: number): WorldPlan => ({
  seed,
  servers: ['s0', 's1', 's2'].map((name, i) => ({
    name,
    remote: i === 0 ? undefined : 's0',
    startAtMs: i * 200,
    skewMs: 0,
  })),
  clients: ['s0', 's0', 's0', 's0', 's1', 's2'].map((server, k) => ({
    name: `c${k}`,
    program: 'library',
    servers: [server],
    startAtMs: 600,
    ackLevel: 'logged',
    publishEveryMs: 120,
  })),
  faults,
  network: { latencyMs: [1, 3], jitter: 0.2 },
  maxChildren: 8,
  codec: false,
  harmMs,
  healWithinMs: 30_000,
})

test('pausing a root that serves most of the publishers truncates no delivered message from the log', (t) => {
  for (const forMs of [1_500, 2_000, 2_500, 4_000, 8_000]) {
    const pause = { kind: 'pause', atMs: 1_500, forMs, target: { part: 'root' } } as const
    const { violations, orderPromise } = runPlan(planOf(forMs, [pause], forMs + 2_000), nodePlatform)
    t.deepEqual(violations, [])
    t.is(orderPromise, 'holds')
  }
})

test('roots that cannot reach each other merge through a server that reaches both', (t) => {
  const cut = { kind: 'partition', atMs: 1_500, side: ['s0'], direction: 'both' } as const
  const faults = [
    { ...cut, against: ['s1'], forMs: 60_000 },
    { ...cut, against: ['s2'], forMs: 6_000 },
  ]
  const world = new World(planOf(1, faults, 60_000), nodePlatform, [])
  const roots = (): string[] =>
    world.alive().flatMap(({ host, core }) => (core.status().role === 'root' ? [host] : []))
  world.advance(7_000)
  t.deepEqual(roots(), ['s0', 's1'])
  world.advance(10_000)
  t.deepEqual(
    world
      .alive()
      .map(({ core }) => core.status().role)
      .sort(),
    ['child', 'child', 'root'],
  )
})
