/**
 * Strict mode with real processes: partitions, loss of or damage to the cluster state that the clock stores, and
 * switching an existing cluster to strict mode.
 */
import { copyFileSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { isolate } from '#dist/actions/chaos/fleet/partitions.js'
import { connect, MessageRefused, type Connection } from '@jwp/client'
import { eventually, freePort } from '@jwp/transport'
import { FleetUnderTest } from './support/fleet-under-test.js'
import { runJwp, startJwp } from './support/run-jwp.js'

const strict = { strict: true, data: true }

const addressOf = ({ fleet }: FleetUnderTest, name: string): string =>
  `${fleet.endpoint(name).hostname}:${fleet.endpoint(name).port}`

async function clientAt(t: ExecutionContext, under: FleetUnderTest, name: string): Promise<Connection> {
  const connection = await connect({ servers: [addressOf(under, name)] })
  t.teardown(() => connection.close({ now: true }))
  return connection
}

async function healthOf({ fleet }: FleetUnderTest, name: string): Promise<number> {
  const { host, port } = fleet.statusTarget(name)
  return (await fetch(`http://${host}:${port}/healthz`)).status
}

async function untilTrouble(under: FleetUnderTest, name: string, words: RegExp): Promise<void> {
  let trouble: string | undefined
  await eventually(
    () => `${name} reports ${words}, not ${trouble}`,
    async () => words.test((trouble = (await under.statusOf(name))?.strict?.trouble) ?? ''),
  )
}

async function assertOneOrder(t: ExecutionContext, under: FleetUnderTest): Promise<void> {
  const { lost, twice, outOfOrder, unacknowledged, examples } = await under.judge()
  t.deepEqual([lost, twice, outOfOrder, unacknowledged], [0, 0, 0, 0], examples.join('\n'))
}

test.serial(
  'with etcd, total order survives a root that is isolated, restarted, stalled and killed',
  async (t) => {
    t.timeout(300_000)
    const under = await FleetUnderTest.start(t, { ...strict, hasSeveralClocks: true })
    const { fleet } = under
    const first = await under.untilHealed()
    await under.startClients('a', 'b', 'c')

    const reconnect = fleet.cut(isolate(first, 'both'))
    await eventually('the isolated root stops serving', async () => (await healthOf(under, first)) === 503)
    await under.untilReceived(30)
    await fleet.process(first).kill()
    await fleet.startAgain(first)
    await untilTrouble(under, first, /cannot use the record/)
    t.is(await under.parentOf(first), 'orphan')
    reconnect()

    const second = await under.untilHealed()
    t.not(second, first)
    fleet.process(second).pause()
    const others = fleet.names.filter((name) => name !== second)
    await eventually('another root', async () => others.includes((await under.rootsOf(others[0]!))[0]!))
    await under.untilReceived(30)
    fleet.process(second).resume()

    const third = await under.untilHealed()
    await fleet.process(third).kill()
    await under.untilReceived(30)
    await assertOneOrder(t, under)
  },
)

test.serial(
  "if the clock's stored term, root and members are damaged, missing or rolled back, no root is elected until an operator promotes one",
  async (t) => {
    t.timeout(300_000)
    const under = await FleetUnderTest.start(t, strict)
    const { fleet } = under
    const folder = join(under.folder, 'data', 'clock')
    const record = join(folder, 'clock.json.cluster')
    const old = join(under.folder, 'old-record')
    await under.untilHealed()
    await under.startClients('b', 'c')
    copyFileSync(record, old)
    await fleet.process('a').kill()
    await under.untilReceived(10)
    await fleet.startAgain('a')
    const root = await under.untilHealed()
    const others = fleet.names.filter((name) => name !== root)

    await fleet.process('clock').kill()
    writeFileSync(record, readFileSync(record, 'utf8').replace('"term":', '"term":9'))
    const damaged = await runJwp(['clock', '-lp', String(await freePort()), '--data', folder])
    t.not(damaged.exitCode, 0)
    t.regex(damaged.stderr, /cannot use the cluster record .* checksum/)

    copyFileSync(old, record)
    await fleet.startClock('clock')
    await fleet.process(root).kill()
    for (const name of others) await untilTrouble(under, name, /rolled-back record/)
    await fleet.process('clock').kill()
    rmSync(record)
    await fleet.startClock('clock')
    for (const name of others) await untilTrouble(under, name, /has no record of this cluster/)
    for (const name of others) t.not(await under.parentOf(name), 'root')
    t.regex((await under.jwp('doctor')).stdout, /is not committing: .* no record/)

    const file = join(under.folder, 'backup.jwp')
    writeFileSync(file, 'newer')
    await eventually(
      'it stops serving',
      async () => (await under.statusOf(others[0]!))?.strict?.service !== 'on',
    )
    const refused = await under.jwp('backup', file)
    t.is(refused.exitCode, 1)
    t.regex(refused.stderr, /may be stale[^]*--allow-stale/)
    t.is(readFileSync(file, 'utf8'), 'newer')
    t.is((await under.jwp('backup', file, '--allow-stale')).exitCode, 0)

    t.is((await under.jwp('promote', others[0]!)).exitCode, 2)
    let promoted = await under.jwp('promote', others[0]!, '--accept-loss')
    if (/longer log/.test(promoted.stderr)) promoted = await under.jwp('promote', others[1]!, '--accept-loss')
    t.regex(promoted.stdout, /is the root in term/, promoted.stderr)
    await fleet.startAgain(root)
    await under.untilHealed()
    await under.untilReceived(10)
    await assertOneOrder(t, under)
  },
)

test.serial(
  'a cluster restarted with --strict keeps its data, and then refuses servers that cannot run in that mode',
  async (t) => {
    t.timeout(300_000)
    const options = { data: true, strict: false }
    const under = await FleetUnderTest.start(t, options)
    const { fleet } = under
    const before = await clientAt(t, under, 'b')
    const { cursor } = await before.send({ turn: 1 }, { topic: 'game', retain: true })
    await t.throwsAsync(before.send({ turn: 2 }, { topic: 'game', retain: true, ifLast: cursor! }), {
      message: /strict/,
    })
    await before.close()

    for (const name of fleet.names) await fleet.process(name).leave()
    options.strict = true
    for (const name of fleet.names) await fleet.startAgain(name)
    await under.untilHealed()
    const after = await clientAt(t, under, 'a')
    await after.send({ turn: 2 }, { topic: 'game', retain: true, ifLast: cursor! })
    const { messages } = await after.history('game')
    t.deepEqual(
      messages.map(({ activity }) => activity.turn),
      [1, 2],
    )

    const { hostname, port } = fleet.endpoint('a')
    const parent = ['-rh', hostname, '-rp', String(port), '-s', fleet.statusTarget('a').secret]
    const diskless = await runJwp(['server', '-lp', String(await freePort()), ...parent])
    t.is(diskless.exitCode, 4)
    t.regex(diskless.stderr, /runs with --strict, which requires --data/)
    const available = await runJwp(['server', '-lp', String(await freePort()), '--no-strict', ...parent])
    t.is(available.exitCode, 4)
    t.regex(available.stderr, /the mode must match/)

    await fleet.process('c').leave()
    await eventually('doctor warns', async () => /no spare server/.test((await under.jwp('doctor')).stdout))
    t.regex((await under.jwp('drain', 'b')).stderr, /cannot commit without this server/)
    const data = ['--data', join(under.folder, 'data', 'c'), '--name', 'c']
    const reverted = await runJwp(['server', '-lp', String(await freePort()), '--no-strict', ...data])
    t.is(reverted.exitCode, 2)
    t.regex(reverted.stdout + reverted.stderr, /belongs to a strict cluster/)
  },
)

test.serial(
  'exactly one of several simultaneous compare-and-set publishes succeeds, and only its message is delivered',
  async (t) => {
    t.timeout(300_000)
    const under = await FleetUnderTest.start(t, strict)
    const root = await under.untilHealed()
    const clients = await Promise.all(under.fleet.names.map((name) => clientAt(t, under, name)))
    const winners: number[] = []
    let ifLast: string | null = null
    let firstCursor = ''
    for (let round = 0; round < 6; round++) {
      const sends: Promise<{ readonly cursor?: string | undefined }>[] = clients.map((client, k) =>
        client.send({ move: 10 * round + k }, { topic: 'turn', retain: true, ifLast }),
      )
      if (round === 3) await under.fleet.process(root).kill()
      const results = await Promise.allSettled(sends)
      t.is(results.filter(({ status }) => status === 'fulfilled').length, 1)
      for (const [k, result] of results.entries()) {
        if (result.status === 'rejected') {
          t.true(result.reason instanceof MessageRefused && result.reason.reason === 'conflict')
          continue
        }
        winners.push(10 * round + k)
        ifLast = result.value.cursor!
        firstCursor ||= ifLast
      }
    }
    const replayed: unknown[] = []
    for await (const { activity } of clients[0]!.subscribe('turn', { from: { cursor: firstCursor } })) {
      replayed.push(activity.move)
      if (activity.move === winners.at(-1)) break
    }
    t.deepEqual(replayed, winners.slice(1))
    const { messages } = await clients[1]!.history('#', { after: firstCursor })
    t.deepEqual(
      messages.map(({ activity }) => activity.move),
      winners.slice(1),
    )
  },
)

test.serial("a strict server does not start a new cluster on another cluster's clock", async (t) => {
  t.timeout(300_000)
  const under = await FleetUnderTest.start(t, strict)
  const root = await under.untilHealed()
  const stranger = startJwp([
    ...['server', '-lp', String(await freePort()), '--strict', '--min-in-sync', '1'],
    ...['--data', join(under.folder, 'stranger'), '--clock', addressOf(under, 'clock')],
  ])
  t.teardown(() => stranger.child.kill('SIGKILL'))
  await eventually(
    () => `it names the clock: ${stranger.printed()}`,
    () => stranger.printed().includes('if that is another cluster, check --clock'),
  )
  t.is(await under.untilHealed(), root)
})

test.serial(
  'in the available mode, total order survives a failover from a paused root that serves most publishers',
  async (t) => {
    t.timeout(300_000)
    const under = await FleetUnderTest.start(t, {})
    await under.startClients('a', 'a', 'a', 'a', 'b', 'c')
    under.fleet.process('a').pause()
    await eventually('another root', async () => ['b', 'c'].includes((await under.rootsOf('b'))[0]!))
    under.fleet.process('a').resume()
    t.not(await under.untilHealed(), 'a')
    await under.untilReceived(30)
    await assertOneOrder(t, under)
  },
)
