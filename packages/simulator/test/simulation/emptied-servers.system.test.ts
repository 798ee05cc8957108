/** Servers that restart empty, with and without a peer list; and the servers that a cluster reports as lost. */
import { nodePlatform } from '@jwp/simulator'
import { runPlan, World, type WorldPlan } from '@jwp/simulator/world'
import test from 'ava'
import { emptiedPlan } from '../support/emptied-plan.js'

const seeds = Array.from({ length: Number(process.env['EMPTIED_SEEDS'] ?? 12) }, (_, k) => k + 1)

for (const hasPeers of [false, true])
  test(`all guarantees hold when servers restart without their data, ${hasPeers ? 'with' : 'without'} a peer list`, (t) => {
    let discards = 0
    for (const seed of seeds) {
      const { violations } = runPlan(emptiedPlan(seed, { hasPeers }), nodePlatform, () => ({
        serverReports: (_server, event) => {
          if (event.event === 'warning' && event.info.includes('discarded')) discards++
        },
      }))
      t.deepEqual(violations, [], `seed ${seed}`)
    }
    t.is(discards > 0, !hasPeers)
  })

test("a restart or partition while a wiped server's messages await their ACL check lets no forbidden message in", (t) => {
  for (const seed of seeds) {
    let hasStruck = false
    const plan = emptiedPlan(seed, { hasPeers: false })
    // Tells the checkers that this world has partitions.
    const partition = { kind: 'partition', atMs: 2_000, forMs: 1, side: ['a'], direction: 'both' } as const
    const { violations } = runPlan(
      { ...plan, faults: [partition, ...plan.faults] },
      nodePlatform,
      (world) => ({
        serverReports: (server, event) => {
          if (event.event !== 'entries-cut' || server.id !== 'a#2' || hasStruck) return
          hasStruck = true
          world.queue.after(seed % 3 === 0 ? seed % 20 : 0, () => {
            if (seed % 2 === 0) {
              server.crash()
              world.startAgain('a')
            } else world.atHeal(world.network.cut((from, to) => from === 'a' || to === 'a'))
          })
        },
      }),
    )
    t.deepEqual(violations, [], `seed ${seed}`)
  }
})

function quietWorld(seed: number, more: Partial<WorldPlan> = {}): World {
  const { servers, network } = emptiedPlan(seed, { hasPeers: false })
  const plan = {
    seed,
    servers,
    network,
    clients: [],
    faults: [],
    maxChildren: 2,
    codec: true,
    harmMs: 0,
    healWithinMs: 0,
  }
  return new World({ ...plan, timing: { lostForMs: 60_000 }, ...more }, nodePlatform, [])
}

const roles = (world: World): string[] =>
  world
    .alive()
    .map(({ core }) => core.status().role)
    .sort()

test('servers on the peer list start a new cluster only once all of them are up, and an unlisted server never starts one', (t) => {
  const servers = ['a', 'b', 'c', 'd'].map((name) => ({
    name,
    remote: undefined,
    skewMs: 0,
    startAtMs: name === 'd' ? 30_000 : 0,
  }))
  const world = quietWorld(1, { servers, peers: ['b', 'c', 'd'] })
  world.advance(29_000)
  t.deepEqual(roles(world), ['orphan', 'orphan', 'orphan'])
  world.advance(3_000)
  t.deepEqual(roles(world), ['child', 'child', 'child', 'root'])
  t.is(world.server('b')!.core.status().role, 'root')
})

test('every server reports exactly the crashed servers as lost, until they return or the report expires', (t) => {
  for (const seed of seeds) {
    const world = quietWorld(seed)
    const names = ['a', 'b', 'c', 'd']
    const [first, second, leaver] = [0, 1, 2].map((k) => names[(seed + k) % 4]!) as [string, string, string]
    const expect = (lost: string[]): void => {
      world.advance(8_000)
      for (const { core, host } of world.alive())
        t.deepEqual(
          core
            .status()
            .lost?.map(({ name }): string => name)
            .sort(),
          lost.sort(),
          `seed ${seed}, at ${host}`,
        )
    }
    expect([])
    for (const name of [first, second]) world.server(name)!.crash()
    expect([first, second])
    world.startServer(first, { remote: leaver })
    expect([second])
    world.server(leaver)!.askToLeave()
    expect([second])
    world.advance(30_000)
    expect([])
  }
})
