/**
 * Feature level 4 and its formats stay compatible with release 885565d1. Anything that it cannot read needs level 5.
 */
import { join } from 'node:path'
import { connect } from '@jwp/client'
import { eventually } from '@jwp/transport'
import test, { type ExecutionContext } from 'ava'
import { RawMqtt } from '../support/raw-mqtt.js'
import { RealCluster } from '../support/real-cluster.js'
import { buildOf } from '../support/releases.js'

async function setUp(t: ExecutionContext) {
  const released = { program: (await buildOf('885565d1')).jwp }
  const cluster = new RealCluster(t)
  const data = (name: string): string[] => ['--data', join(cluster.folder, name)]
  const run = async (argv: string[], limits = {}): Promise<string> => {
    const command = cluster.start(argv[0]!, 0, argv, {}, limits)
    return `${await command.ended} ${command.printed()}`
  }
  await cluster.startClock()
  return { released, cluster, data, run }
}

test.serial(
  'sessions and consumer groups at feature level 4 survive a move to a server of release 885565d1, and a rollback',
  async (t) => {
    const { released, cluster, data, run } = await setUp(t)
    const old = await cluster.startServer('a', undefined, data('a'), released)
    t.regex(await run(['level', '4', '-rp', String(old.port)]), /^0 /)
    const { port } = await cluster.startServer('b', 'a', data('b'))
    const atNew = ['-rp', String(port)]

    const session = { clientId: 'lamp', clean: false }
    const lamp = new RawMqtt(t, port, 4)
    await lamp.connect(session)
    await lamp.publish('state', 'on', { retain: true })
    for (const qos of [2, 1] as const) await lamp.subscribe('commands', { qos })
    await lamp.disconnect()
    const backend = await connect({ servers: [`localhost:${port}`], broadcasts: false })
    t.teardown(() => backend.close({ now: true }))
    const consumer = await backend.consume('jobs', { group: 'mailer' }, () => undefined)
    await consumer.stop()
    await backend.send({ to: 'ann' }, { topic: 'jobs' })
    await backend.send({ turn: 'off' }, { topic: 'commands' })
    await backend.close()
    t.regex(await run(['groups', 'retry', 'mailer', ...atNew]), /^1 .*then run "jwp level 5"/s)
    const backup = join(cluster.folder, 'backup')
    t.regex(await run(['backup', backup, ...atNew]), /^0 /)
    t.regex(await run(['restore', backup, ...data('restored')], released), /^0 /)

    await cluster.kill('b')
    await cluster.kill('a')
    t.notRegex(old.printed(), /malformed|protocol error/)
    await cluster.startServer('b', undefined, data('b'), released)
    t.like(await cluster.status('b'), { levels: { log: 4 } })
    const returned = new RawMqtt(t, port, 4)
    t.true((await returned.connect(session)).sessionPresent)
    t.regex(await returned.text(), /"turn":"off"/)
    await returned.subscribe('state')
    t.is(await returned.text(), 'on')
    const worker = await connect({ servers: [`localhost:${port}`], broadcasts: false })
    t.teardown(() => worker.close({ now: true }))
    const jobs: unknown[] = []
    await worker.consume('jobs', { group: 'mailer' }, ({ activity }) => void jobs.push(activity['to']))
    t.is(await eventually('the job runs', () => jobs[0]), 'ann')
  },
)

test.serial(
  'release 885565d1 refuses to join a strict cluster, or to use its data folder or backup',
  async (t) => {
    const { released, cluster, data, run } = await setUp(t)
    const { port } = await cluster.startServer('a', undefined, [
      '--strict',
      '--min-in-sync',
      '1',
      ...data('a'),
    ])
    const backup = join(cluster.folder, 'backup')
    await eventually('a serves', async () => (await cluster.status('a'))?.strict?.service === 'on')
    t.regex(await run(['backup', backup, '-rp', String(port)]), /^0 /)
    t.regex(await run(['restore', backup, ...data('restored')], released), /^[1-9].*a newer version of JWP/s)

    const own = ['server', '-lp', String(await cluster.portFor('b')), '-ms', 'bbb']
    t.regex(await run([...own, '-rp', String(port), '-s', 'aaa'], released), /^4 /)
    await cluster.kill('a')
    t.regex(await run([...own, ...data('a')], released), /^[1-9].*written by another version of JWP/s)
  },
)
