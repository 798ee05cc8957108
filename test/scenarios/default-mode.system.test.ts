/** Servers without a flag are strict, and on one machine they heal without an operator. */
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { connect } from '@jwp/client'
import { eventually } from '@jwp/transport'
import test from 'ava'
import { flood } from '../support/flood.js'
import { LineClient } from '../support/line-client.js'
import { RealCluster } from '../support/real-cluster.js'
import { Workload } from '../support/workload.js'

const untilMembers = (cluster: RealCluster, letter: string, count: number) =>
  eventually(`${count} members commit`, async () => {
    const { members, service } = (await cluster.status(letter))?.strict ?? {}
    return service === 'on' && members?.length === count
  })

async function startStar(cluster: RealCluster, ...flags: string[]): Promise<void> {
  await cluster.startServer('a', undefined, flags)
  await Promise.all(['b', 'c'].map((letter) => cluster.startServer(letter, 'a', flags)))
}

const textsAt = (client: LineClient): string[] =>
  client.lines.flatMap(({ activity }) => (activity as { text?: string } | undefined)?.text ?? [])

test('six servers are killed one by one, the first with the clock, and nothing is lost', async (t) => {
  const cluster = new RealCluster(t)
  await cluster.startSix()
  await untilMembers(cluster, 'a', 3)
  t.is(await cluster.shape(...'abcdef'), 'a b<a c<a d<b e<d f<d')
  const workload = new Workload(t, cluster)
  await workload.join('a', 'c', 'f')
  await workload.publishSteadily()
  cluster.clock!.child.kill('SIGKILL')
  for (let alive = [...'abcdef']; alive.length > 1;) {
    const root = await cluster.untilOneTree(...alive)
    await workload.untilAcknowledged(20)
    await cluster.kill(root)
    alive = alive.filter((letter) => letter !== root)
  }
  await workload.untilAcknowledged(20)
  await workload.assertDelivery()
})

test('the root is killed with its children, and the rest go on', async (t) => {
  const cluster = new RealCluster(t)
  await cluster.startSix()
  await untilMembers(cluster, 'a', 3)
  const workload = new Workload(t, cluster)
  await workload.join('e', 'f')
  await workload.publishSteadily()
  await cluster.kill('a', 'b', 'c')
  await cluster.untilShape('d e<d f<d')
  await workload.untilAcknowledged(20)
  await workload.assertDelivery()
})

test('the first server restarts empty and rejoins, and then all restart empty', async (t) => {
  const cluster = new RealCluster(t)
  await startStar(cluster)
  await untilMembers(cluster, 'a', 3)
  const workload = new Workload(t, cluster)
  await workload.join('b', 'c')
  await workload.publishSteadily()
  await workload.untilAcknowledged(100)
  await cluster.kill('a')
  const first = await cluster.startServer('a')
  await cluster.untilOneTree('a', 'b', 'c')
  await workload.untilAcknowledged(20)
  await workload.assertDelivery()
  t.notRegex(first.printed(), /starts a new cluster/)

  await cluster.kill('a', 'b', 'c')
  await Promise.all([cluster.startServer('a'), cluster.startServer('b', 'a'), cluster.startServer('c', 'a')])
  await untilMembers(cluster, 'a', 3)
})

test('an emptied first server that has served a client rejoins the member that returns with its disk', async (t) => {
  const cluster = new RealCluster(t)
  await cluster.startServer('a')
  await cluster.startOnDisk('b', 'a')
  await untilMembers(cluster, 'a', 2)
  await cluster.kill('a', 'b')
  const { port } = await cluster.startServer('a')
  await flood(port, { count: 50, textBytes: 10 })
  await cluster.startOnDisk('b', 'a')
  await untilMembers(cluster, 'a', 2)
  await cluster.untilShape('a<b b')
  await eventually('b has the messages', async () => (await cluster.status('b'))!.log.applied >= 50)
  t.is((await cluster.status('a'))!.strict!.service, 'on')
})

test('two clusters that know of each other and stay apart both say so', async (t) => {
  const cluster = new RealCluster(t)
  await cluster.startServer('a')
  await cluster.startOnDisk('b', 'a')
  await untilMembers(cluster, 'a', 2)
  await cluster.kill('a', 'b')
  const a = await cluster.startServer('a')
  await cluster.startServer('c', 'a')
  const b = await cluster.startOnDisk('b')
  for (const server of [a, b])
    await eventually(`${server.letter} warns`, () => /different strict clusters/.test(server.printed()))
  t.is(await cluster.shape('a', 'b', 'c'), 'a b c<a')
})

test('two clusters share a machine, and compare-and-set works in both', async (t) => {
  const cluster = new RealCluster(t)
  await cluster.startClock()
  await Promise.all(['a', 'x'].map((letter) => cluster.startServer(letter)))
  await Promise.all([cluster.startServer('b', 'a'), cluster.startServer('y', 'x')])
  await Promise.all(['a', 'x'].map((letter) => untilMembers(cluster, letter, 2)))
  await cluster.kill('a', 'x')
  for (const letter of ['b', 'y']) {
    const connection = await connect({ servers: [`localhost:${cluster.server(letter).port}`] })
    t.teardown(() => connection.close({ now: true }))
    const claim = () => connection.send({ by: letter }, { topic: 'lock', retain: true, ifLast: null })
    await claim()
    await t.throwsAsync(claim())
  }
})

test('a cluster with disks restarts after its state folder was deleted', async (t) => {
  const cluster = new RealCluster(t)
  const startAll = () => Promise.all([cluster.startOnDisk('a'), cluster.startOnDisk('b', 'a')])
  await cluster.startOnDisk('a')
  await cluster.startOnDisk('b', 'a')
  await untilMembers(cluster, 'a', 2)
  const register = { command: 'REGISTER', username: 'ann', secret: 'secret' }
  t.like(await new LineClient(t, cluster.server('b').port).ask(register), { command: 'REGISTER_SUCCESS' })
  await cluster.kill('a', 'b')
  rmSync(join(cluster.folder, 'clusters'), { recursive: true })
  await startAll()
  await untilMembers(cluster, 'a', 2)
  t.like(await new LineClient(t, cluster.server('a').port).ask(register), { command: 'REGISTER_FAILED' })
})

test("a server that cannot use its cluster's state folder is refused, with the remedy", async (t) => {
  const cluster = new RealCluster(t)
  await cluster.startServer('a')
  const environment = { JWP_RUNTIME_DIR: join(cluster.folder, 'of another user') }
  const stranger = await cluster.launchServer('b', 'a', [], { environment })
  t.is(await stranger.ended, 4)
  t.regex(stranger.printed(), /founded on loopback.*-lh HOST and a clock/)
  await untilMembers(cluster, 'a', 1)
})

test('a cluster on a network waits for its clock, says so, and shares it with its successor', async (t) => {
  const cluster = new RealCluster(t)
  await cluster.startClock()
  cluster.clock!.child.kill('SIGKILL')
  const flags = ['--bind', '0.0.0.0']
  for (const round of [1, 2]) {
    await cluster.startServer('a', undefined, flags)
    const second = await cluster.launchServer('b', 'a', flags)
    if (round === 1) {
      await eventually('b says why it waits', () =>
        /cannot use the record at the clock/.test(second.printed()),
      )
      await cluster.startClock()
    }
    await untilMembers(cluster, 'a', 2)
    t.is((await cluster.status('a'))?.strict?.home, 'clock')
    await cluster.kill('a')
    await untilMembers(cluster, 'b', 1)
    await cluster.kill('b')
  }
})

test('a server without a flag adopts the available mode, and one with --no-strict cannot join a strict cluster', async (t) => {
  const cluster = new RealCluster(t)
  await Promise.all([cluster.startServer('a', undefined, ['--no-strict']), cluster.startServer('x')])
  await cluster.startServer('b', 'a')
  t.is((await cluster.status('b'))!.strict, undefined)
  const refused = await cluster.launchServer('y', 'x', ['--no-strict'])
  t.is(await refused.ended, 4)
  t.regex(refused.printed(), /the mode must match/)
})

test('messages wait while a server is apart, and those of a user who was banned meanwhile are not delivered', async (t) => {
  const cluster = new RealCluster(t, { productTimeouts: true })
  await cluster.startServer('a')
  await cluster.startServer('b', 'a')
  await cluster.startServer('c', 'b', ['-time_before_reconnect', '9000'])
  const logIn = async (letter: string, username: string): Promise<LineClient> => {
    const client = new LineClient(t, cluster.server(letter).port)
    await client.ask({ command: 'REGISTER', username, secret: 'secret' })
    client.send({ command: 'LOGIN', username, secret: 'secret' })
    await client.take('LOGIN_SUCCESS')
    return client
  }
  const [reader, eve, ann] = await Promise.all([logIn('a', 'reader'), logIn('c', 'eve'), logIn('c', 'ann')])
  await cluster.kill('b')
  await cluster.untilShape('a c~')
  t.is(
    await cluster.start('operator', 0, ['users', 'ban', 'eve', '-rp', String(cluster.server('a').port)])
      .ended,
    0,
  )
  eve.send({ command: 'ACTIVITY_MESSAGE', activity: { text: 'banned' } })
  ann.send({ command: 'ACTIVITY_MESSAGE', activity: { text: 'waited' } })
  const late = new LineClient(t, cluster.server('c').port)
  late.send({ command: 'LOGIN', username: 'anonymous' })
  t.is(await cluster.shape('c'), 'c~')

  await Promise.all([eve.untilClosed(), late.take('LOGIN_SUCCESS')])
  ann.send({ command: 'ACTIVITY_MESSAGE', activity: { text: 'end' } })
  await eventually('the last message arrives', () => textsAt(reader).includes('end'))
  t.deepEqual(textsAt(reader), ['waited', 'end'])
})
