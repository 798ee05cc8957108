/** Links whose round trip exceeds the default timeouts: servers still join, rejoin, merge and reach the clock. */
import test from 'ava'
import { eventually } from '@jwp/transport'
import { Workload } from '../support/workload.js'
import { flood } from '../support/flood.js'
import { DelayRelay } from '../support/delay-relay.js'
import { availableMode, RealCluster } from '../support/real-cluster.js'

/**
 * How long the test waits for a partitioned server to become root. It exceeds the time for which a new server waits for
 * its parent.
 */
const defaultLimitMs = 120_000

for (const oneWayMs of [70, 200]) {
  test(`over a ${2 * oneWayMs} ms round trip, a server joins instead of founding its own cluster`, async (t) => {
    const cluster = new RealCluster(t, { productTimeouts: true })
    await cluster.startClock()
    const a = await cluster.startServer('a')
    const relay = await DelayRelay.to(t, a.port, oneWayMs)
    const b = await cluster.startServer('b', 'a', [], { throughPort: relay.port })
    t.is((await cluster.status('b'))!.role, 'child')
    t.notRegex(b.printed(), /became root/)
    await eventually('a has its child', async () =>
      (await cluster.status('a'))?.children.length === 1 ? true : undefined,
    )
    const workload = new Workload(t, cluster)
    await workload.join('a', 'b')
    await workload.publishSteadily()
    await workload.untilAcknowledged(20)
    await workload.assertDelivery()
    t.notRegex(
      `${a.printed()}${b.printed()}`,
      /lost child|lost its parent/,
      'the slow link is never declared dead',
    )
  })
}

test('over a 400 ms round trip, a server rejoins after restarting from its disk', async (t) => {
  const cluster = new RealCluster(t, { productTimeouts: true })
  await cluster.startClock()
  const a = await cluster.startServer('a')
  const relay = await DelayRelay.to(t, a.port, 200)
  const data = ['--data', `${cluster.folder}/b`]
  await cluster.startServer('b', 'a', data, { throughPort: relay.port })
  await flood(a.port, { count: 50, textBytes: 100 })
  await eventually('b has what was sent', async () =>
    (await cluster.status('b'))!.log.applied >= 50 ? true : undefined,
  )
  await cluster.kill('b')
  await flood(a.port, { count: 50, textBytes: 100 })
  const b = await cluster.startServer('b', 'a', data, { throughPort: relay.port })
  t.is(await cluster.untilOneTree('a', 'b'), 'a')
  t.notRegex(b.printed(), /became root/)
  await eventually('b has the rest', async () =>
    (await cluster.status('b'))!.log.applied >= 100 ? true : undefined,
  )
})

test('over a 400 ms round trip, two trees merge after a partition', async (t) => {
  const cluster = new RealCluster(t, { ...availableMode, productTimeouts: true })
  await cluster.startClock()
  // Each server advertises only its relay's address.
  const toA = await cluster.portFor('a')
  const toB = await cluster.portFor('b')
  const relays = await Promise.all([DelayRelay.to(t, toA, 200), DelayRelay.to(t, toB, 200)])
  await cluster.startServer('a', undefined, ['--advertise', `localhost:${relays[0].port}`])
  await cluster.startServer('b', 'a', ['--advertise', `localhost:${relays[1].port}`], {
    throughPort: relays[0].port,
  })
  for (const relay of relays) relay.partition()
  await eventually(
    'b has founded a tree of its own',
    async () => ((await cluster.status('b'))?.role === 'root' ? true : undefined),
    defaultLimitMs,
  )
  for (const letter of ['a', 'b']) await flood(cluster.server(letter).port, { count: 20, textBytes: 100 })
  for (const relay of relays) relay.heal()
  await cluster.untilOneTree('a', 'b')
  const logs = await eventually('both have everything', async () => {
    const both = await Promise.all(['a', 'b'].map(async (letter) => (await cluster.status(letter))!.log))
    return both.every(({ applied }) => applied >= 40 && applied === both[0]!.applied) ? both : undefined
  })
  t.is(logs[0]!.last, logs[1]!.last)
})

test('over a 300 ms round trip, a lone root gets timestamps from its clock', async (t) => {
  const cluster = new RealCluster(t, { productTimeouts: true })
  const clock = await cluster.startClock()
  const relay = await DelayRelay.to(t, clock.port, 150)
  cluster.clockAddresses = `localhost:${relay.port}`
  const a = await cluster.startServer('a')
  await flood(a.port, { count: 1, textBytes: 10 })
  await eventually('a uses the clock', async () =>
    (await cluster.metrics('a'))['jwp_clock_is_lost'] === 0 && /clock connection restored/.test(a.printed())
      ? true
      : undefined,
  )
  await flood(a.port, { count: 20, textBytes: 10 })
  t.is((await cluster.status('a'))!.clock.mode, 'clock')
})
