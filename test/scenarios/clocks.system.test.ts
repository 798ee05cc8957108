/**
 * Replicated clocks over a real etcd: under any fault, timestamps stay unique and increasing, and no message is lost.
 */
import { EtcdProcess } from '@jwp/cli/dist/actions/chaos/fleet/etcd-process.js'
import { TimestampChecker } from '@jwp/cli/dist/actions/chaos/checks/timestamp-checker.js'
import { connect } from '@jwp/client'
import { eventually, freePort } from '@jwp/transport'
import test, { type ExecutionContext } from 'ava'
import { Workload } from '../support/workload.js'
import { ClockGroup } from '../support/clock-group.js'
import { LineClient } from '../support/line-client.js'
import { RealCluster } from '../support/real-cluster.js'

async function startEtcd(t: ExecutionContext): Promise<EtcdProcess> {
  const etcd = await EtcdProcess.start()
  t.teardown(() => etcd.end())
  return etcd
}

async function put(etcd: EtcdProcess, text: string): Promise<void> {
  const [key, value] = ['jwp/clock', text].map((each) => Buffer.from(each).toString('base64'))
  await fetch(`${etcd.url}/v3/kv/put`, { method: 'POST', body: JSON.stringify({ key, value }) })
}

interface Fixture {
  readonly cluster: RealCluster
  readonly clocks: ClockGroup
  readonly workload: Workload
  readonly checker: TimestampChecker
}

/** Starts three clocks, three servers with a publisher each, and a checker that requests timestamps from all clocks. */
async function busyCluster(t: ExecutionContext, etcd: EtcdProcess): Promise<Fixture> {
  const cluster = new RealCluster(t)
  const clocks = await ClockGroup.start(cluster, etcd.url, 3)
  await cluster.startServer('a')
  // The children are given no working clock address, so they must learn all three from their parent.
  cluster.clockAddresses = undefined
  await Promise.all([cluster.startServer('b', 'a'), cluster.startServer('c', 'a')])
  const checker = new TimestampChecker(
    clocks.names.map((name) => ({ hostname: '127.0.0.1', port: clocks.port(name) })),
    { askEveryMs: 2, aheadMs: 60_000 },
  )
  t.teardown(() => {
    checker.stop()
  })
  const workload = new Workload(t, cluster)
  await workload.join('a', 'b', 'c')
  await workload.publishSteadily()
  await untilMode(cluster, 'a', 'clock')
  return { cluster, clocks, workload, checker }
}

const untilMode = (cluster: RealCluster, letter: string, wanted: string): Promise<true> =>
  eventually(`the root's time is ${wanted}`, async () =>
    (await cluster.status(letter))?.clock.mode === wanted ? true : undefined,
  )

/** Waits until the root gets its timestamps from this clock. */
const untilServedBy = (fixture: Fixture, root: string, name: string): Promise<true> =>
  eventually(`the root is served by ${name}`, async () => {
    const clock = (await fixture.cluster.status(root))?.clock
    return clock?.mode === 'clock' && clock.port === fixture.clocks.port(name) ? true : undefined
  })

async function assertGuarantees(t: ExecutionContext, { workload, checker }: Fixture): Promise<void> {
  await workload.untilAcknowledged(20)
  const { length } = checker.grants
  await eventually(
    'the program that asks all clocks gets more',
    () => checker.grants.length > length + 100 || undefined,
  )
  t.deepEqual(checker.judge(), [])
  await workload.assertDelivery()
}

const untilHealth = (port: number, wanted: number): Promise<true> =>
  eventually(`/healthz of ${port} answers ${wanted}`, async () => {
    try {
      return (await healthOf(port)) === wanted || undefined
    } catch {
      return undefined
    }
  })

const healthOf = async (port: number): Promise<number> =>
  (await fetch(`http://127.0.0.1:${port}/healthz`)).status

test.serial(
  'after kill -9 of the clock leader, another clock takes over and the root finds it',
  async (t) => {
    const fixture = await busyCluster(t, await startEtcd(t))
    const { clocks, workload } = fixture
    for (let round = 0; round < 3; round++) {
      const leader = await clocks.untilLed()
      await untilServedBy(fixture, 'a', leader)
      await clocks.kill(leader)
      const next = await clocks.untilLed(clocks.others(leader))
      await untilServedBy(fixture, 'a', next)
      await workload.untilAcknowledged(20)
      await clocks.start(leader)
    }
    await assertGuarantees(t, fixture)
  },
)

test.serial('a clock leader that is paused beyond its lease resumes as a standby', async (t) => {
  const fixture = await busyCluster(t, await startEtcd(t))
  const { clocks } = fixture
  for (let round = 0; round < 2; round++) {
    const leader = await clocks.untilLed()
    const { child, port } = clocks.process(leader)
    child.kill('SIGSTOP')
    const next = await clocks.untilLed(clocks.others(leader))
    await untilServedBy(fixture, 'a', next)
    child.kill('SIGCONT')
    await eventually(`${leader} stands by`, async () => {
      const status = await clocks.status(leader)
      return status?.isLeader === false && status.leader?.port === clocks.port(next) ? true : undefined
    })
    t.is(await healthOf(port), 200)
    t.is(await clocks.leader(), next)
  }
  await assertGuarantees(t, fixture)
})

test.serial(
  'when the root and the clock leader die together, the new root finds the new clock leader',
  async (t) => {
    const fixture = await busyCluster(t, await startEtcd(t))
    const { clocks, cluster } = fixture
    const leader = await clocks.untilLed()
    await Promise.all([cluster.kill('a'), clocks.kill(leader)])
    const root = await cluster.untilOneTree('b', 'c')
    await untilServedBy(fixture, root, await clocks.untilLed(clocks.others(leader)))
    await assertGuarantees(t, fixture)
  },
)

test.serial(
  'when etcd is killed, the clock leader stops at the end of its lease, reports why, and recovers with etcd',
  async (t) => {
    const etcd = await startEtcd(t)
    const fixture = await busyCluster(t, etcd)
    const { clocks, cluster, workload } = fixture
    for (let round = 0; round < 2; round++) {
      const leader = await clocks.untilLed()
      await etcd.kill()
      await untilMode(cluster, 'a', 'hybrid')
      for (const name of clocks.names) await untilHealth(clocks.port(name), 503)
      const asked = new LineClient(t, clocks.port(leader))
      t.deepEqual(await asked.ask({ command: 'GET_TIME' }), { command: 'NOT_LEADER' })
      t.regex(clocks.process(leader).printed(), /lost clock leadership: etcd at http:\S+ is unreachable: /)
      await workload.untilAcknowledged(20)
      await etcd.start()
      await clocks.untilLed()
      await untilMode(cluster, 'a', 'clock')
    }
    await assertGuarantees(t, fixture)
  },
)

test.serial(
  'a clock leader that stops gracefully releases its lease, so its successor need not wait',
  async (t) => {
    const etcd = await startEtcd(t)
    const gone = { leader: 'x', place: { host: 'x', port: 1 }, leaseMs: 1_000, ceiling: 1, released: true }
    await put(etcd, JSON.stringify(gone))
    const cluster = new RealCluster(t)
    const clocks = new ClockGroup(cluster, etcd.url, 2)
    // The lease outlasts this test's wait for a new leader, so c2 can take over in time only if c1 releases it.
    await clocks.start('c1', ['--lease', '60s'])
    await clocks.untilLed(['c1'])
    await clocks.start('c2')
    await untilHealth(clocks.port('c2'), 200)
    const { child, ended } = clocks.process('c1')
    child.kill('SIGTERM')
    t.is(await ended, 0)
    t.is(await clocks.untilLed(['c2']), 'c2')
  },
)

test.serial("a standby clock gives clients the leader's address", async (t) => {
  const etcd = await startEtcd(t)
  const clocks = await ClockGroup.start(new RealCluster(t), etcd.url, 2)
  const leader = await clocks.untilLed()
  const [standby] = clocks.others(leader)
  await untilHealth(clocks.port(standby!), 200)
  const atStandby = new LineClient(t, clocks.port(standby!))
  t.deepEqual(await atStandby.ask({ command: 'GET_TIME' }), {
    command: 'NOT_LEADER',
    hostname: 'localhost',
    port: clocks.port(leader),
  })
  await atStandby.untilClosed()
  const atLeader = new LineClient(t, clocks.port(leader))
  t.regex(String((await atLeader.ask({ command: 'GET_TIME' }))['time']), /^\d{13}$/)
  const metrics = async (name: string): Promise<string> =>
    (await fetch(`http://127.0.0.1:${clocks.port(name)}/metrics`)).text()
  t.regex(await metrics(leader), /^jwp_clock_is_leader 1$/m)
  t.regex(await metrics(leader), /^jwp_clock_ceiling \d{15}/m)
  t.regex(await metrics(leader), /^jwp_clock_lease_left_ms [1-9]/m)
  t.regex(await metrics(standby!), /^jwp_clock_is_leader 0$/m)
})

test.serial(
  'a clock that starts without etcd logs that it is waiting, and serves once etcd is up',
  async (t) => {
    const etcd = await startEtcd(t)
    await etcd.kill()
    const cluster = new RealCluster(t)
    const port = await freePort()
    const clock = cluster.start('clock', port, ['clock', '-lp', String(port), '--peers', etcd.url])
    await eventually(
      'it says so',
      () =>
        /waiting for etcd: etcd at http:\S+ is unreachable: connect ECONNREFUSED/.test(clock.printed()) ||
        undefined,
    )
    t.is(await healthOf(port), 503)
    t.deepEqual(await new LineClient(t, port).ask({ command: 'GET_TIME' }), { command: 'NOT_LEADER' })
    await etcd.start()
    await untilHealth(port, 200)
    await etcd.kill()
    clock.child.kill('SIGTERM')
    t.is(await clock.ended, 0, 'the clock stops gracefully, with or without etcd')
  },
)

test.serial('a clock neither overwrites nor leads on an etcd key that holds foreign data', async (t) => {
  const etcd = await startEtcd(t)
  await put(etcd, '{"a":1}')
  const cluster = new RealCluster(t)
  const port = await freePort()
  const clock = cluster.start('clock', port, ['clock', '-lp', String(port), '--peers', etcd.url])
  await eventually(
    'it says so',
    () => /jwp\/clock does not hold a clock record .*use another --key/.test(clock.printed()) || undefined,
  )
  t.is(await healthOf(port), 503)
  const other = await freePort()
  cluster.start('other', other, ['clock', '-lp', String(other), '--peers', etcd.url, '--key', 'mine'])
  await untilHealth(other, 200)
})

test.serial(
  'idle clocks create no etcd revisions, serve at once when asked, and replace a dead leader',
  async (t) => {
    const etcd = await startEtcd(t)
    const cluster = new RealCluster(t)
    const clocks = await ClockGroup.start(cluster, etcd.url, 3)
    await cluster.startServer('a')
    const revision = async (): Promise<string> => {
      const answer = await fetch(`${etcd.url}/v3/kv/range`, { method: 'POST', body: '{"key":"AA=="}' })
      return ((await answer.json()) as { header: { revision: string } }).header.revision
    }
    let last = { revision: '', sinceMs: 0 }
    await eventually('the revision stays the same for four leases', async () => {
      const now = await revision()
      if (now !== last.revision) last = { revision: now, sinceMs: performance.now() }
      return performance.now() - last.sinceMs > 4_000 || undefined
    })
    const leader = await clocks.untilLed()
    clocks.process(leader).child.kill('SIGKILL')
    const next = await clocks.untilLed(clocks.names.filter((name) => name !== leader))
    const served = async (): Promise<number> =>
      (await Promise.all(clocks.names.map((name) => clocks.status(name)))).reduce(
        (sum, status) => sum + (status?.served ?? 0),
        0,
      )
    t.is((await clocks.status(next))!.served, 0)
    const client = await connect({ servers: [`localhost:${cluster.server('a').port}`] })
    t.teardown(() => client.close({ now: true }))
    const before = await served()
    await eventually('a clock serves', async () => {
      await client.send({ text: 'hello' })
      return (await served()) > before || undefined
    })
  },
)
