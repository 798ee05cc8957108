/** Durable subscriptions and groups begin on the side of a partition that rejoins after its log has overflowed. */
import { connect, register } from '@jwp/client'
import { eventually } from '@jwp/transport'
import test from 'ava'
import { DelayRelay } from '../support/delay-relay.js'
import { flood } from '../support/flood.js'
import { availableMode, RealCluster } from '../support/real-cluster.js'

const account = { username: 'ann', secret: "ann's" }

test('durable subscriptions and groups survive a merge although the log has dropped their creation', async (t) => {
  const cluster = new RealCluster(t, { ...availableMode, productTimeouts: true })
  await cluster.startClock()
  const ports = { a: await cluster.portFor('a'), b: await cluster.portFor('b') }
  const relays = await Promise.all([DelayRelay.to(t, ports.a, 0), DelayRelay.to(t, ports.b, 0)])
  const flagsOf = ({ port }: DelayRelay) => ['--advertise', `localhost:${port}`, '--retention-bytes', '1MiB']
  await cluster.startServer('a', undefined, flagsOf(relays[0]))
  const b = await cluster.startServer('b', 'a', flagsOf(relays[1]), { throughPort: relays[0].port })
  const servers = [`localhost:${ports.b}`]
  const open = async (device: string) => {
    const connection = await connect({ servers, ...account, device, broadcasts: false })
    t.teardown(() => connection.close({ now: true }))
    return connection
  }
  const subscribe = async (device: string) => {
    const connection = await open(device)
    const subscription = connection.subscribe('orders', { durable: true })
    await subscription.ready
    return { connection, subscription }
  }
  await register({ servers, ...account })
  for (const relay of relays) relay.partition()
  await eventually('b has become root', () => b.printed().includes('became root'))

  const online = await subscribe('online')
  const offline = await subscribe('offline')
  const left = await subscribe('left')
  await offline.connection.consume('orders', { group: 'workers' }, () => undefined)
  await offline.connection.close()
  const { last } = (await cluster.status('b'))!.log
  for (const [letter, count] of [
    ['a', 900],
    ['b', 300],
  ] as const) {
    await flood(ports[letter], { count, textBytes: 10_000 })
    await eventually(`${letter} has overflowed`, async () => (await cluster.status(letter))!.log.first > last)
  }
  left.subscription.unsubscribe()
  await online.connection.send({ n: 1 }, { topic: 'orders' })
  for (const relay of relays) relay.heal()
  t.is(await cluster.untilOneTree('a', 'b'), 'a')
  // Each of these takes a round trip through the log, as does each step of the merge.
  for (let k = 0; k < 5; k++) await online.connection.send({}, { topic: 'other' })
  await online.connection.close()
  await left.connection.send({ n: 2 }, { topic: 'orders' })
  await left.connection.close()

  t.deepEqual((await open('left')).durable, [])
  for (const device of ['online', 'offline']) {
    const connection = await open(device)
    t.deepEqual(connection.durable, ['orders'], device)
    const got: unknown[] = []
    void connection
      .subscribe('orders', { durable: true })
      .forEach(({ activity }) => void got.push(activity['n']))
    await eventually(`${device} has its backlog`, () => got.includes(2))
    t.deepEqual(got, [1, 2], device)
  }
  const jobs = new Set<unknown>()
  await (
    await open('worker')
  ).consume('orders', { group: 'workers' }, ({ activity }) => void jobs.add(activity['n']))
  await eventually('the group has both jobs', () => jobs.has(1) && jobs.has(2))
})
