/**
 * A cluster under load is upgraded server by server, and one server is rolled back. It keeps its feature level until an
 * operator raises it; then a version that does not speak that level is refused. No loss, no duplicates, one order.
 */
import { connect, register } from '@jwp/client'
import { newestLevel } from '@jwp/protocol'
import test from 'ava'
import { join } from 'node:path'
import { Workload } from '../support/workload.js'
import { RealCluster, type JwpProcess } from '../support/real-cluster.js'
import { buildOf } from '../support/releases.js'

/** @param speaks the newest feature level of that commit */
const upgrade = test.macro(async (t, commit: string, speaks: number) => {
  const { jwp: old } = await buildOf(commit)
  const cluster = new RealCluster(t)
  const run = async (
    letter: string,
    ...argv: string[]
  ): Promise<{ exitCode: number | null; said: string }> => {
    const command = cluster.start(letter, 0, argv)
    return { exitCode: await command.ended, said: command.printed() }
  }
  /** Starts a server with its previous data folder and address. */
  const start = (letter: string, parent?: string, program?: string): Promise<JwpProcess> =>
    cluster.startServer(
      letter,
      parent,
      ['--data', join(cluster.folder, `data-${letter}`)],
      program === undefined ? {} : { program },
    )
  const replace = async (letter: string, parent?: string, program?: string): Promise<void> => {
    const { child, ended } = cluster.server(letter)
    child.kill('SIGTERM')
    t.is(await ended, 0, `${letter} leaves in order`)
    await start(letter, parent, program)
    await cluster.untilOneTree('a', 'b', 'c')
    await workload.untilAcknowledged(10)
  }
  const levelOf = async (letter: string): Promise<unknown> => (await cluster.status(letter))?.levels

  await cluster.startClock()
  await start('a', undefined, old)
  await start('b', 'a', old)
  await start('c', 'a', old)
  const workload = new Workload(t, cluster)
  await workload.join('a', 'b', 'c')
  await workload.publishSteadily()

  await replace('b', 'a')
  if (speaks < newestLevel) {
    const early = await run('early', 'level', String(newestLevel), '-rp', String(cluster.server('b').port))
    t.is(early.exitCode, 1)
    t.regex(early.said, new RegExp(`cannot go to .*localhost:\\d+.*, which speaks? level ${speaks} only`))
  }
  await replace('c', 'a')
  // Roll one server back, and upgrade it again.
  await replace('b', 'a', old)
  await replace('b', 'a')
  await replace('a')
  if (speaks === 1) {
    // All servers are upgraded, but the feature level must not rise by itself, since that would prevent a rollback. A
    // password change needs level 2, so it is still refused.
    const account = { servers: [`localhost:${cluster.server('a').port}`], username: 'ann', secret: 'horse' }
    await register(account)
    const ann = await connect(account)
    await t.throwsAsync(ann.changeSecret('horse', 'battery'), { message: /then run "jwp level 2"/ })
    await ann.close()
  }
  t.like(await levelOf('c'), { log: 1 })

  const raised = await run('raise', 'level', String(newestLevel), '-rp', String(cluster.server('c').port))
  t.is(raised.exitCode, 0, raised.said)
  await workload.untilAcknowledged(10)
  for (const letter of ['a', 'b', 'c'])
    t.deepEqual(await levelOf(letter), { log: newestLevel, speaks: newestLevel })

  if (speaks === newestLevel) return workload.assertDelivery()

  const { port } = cluster.server('a')
  const late = cluster.startCommand('late', 0, [
    ...[process.execPath, old, 'server', '-lp', String(await cluster.portFor('late'))],
    ...['-rp', String(port), '-s', 'aaa', '-ms', 'late'],
  ])
  t.is(await late.ended, 4)
  t.regex(
    late.printed(),
    new RegExp(
      `refused this server: a log at level ${newestLevel} cannot go to localhost:\\d+, which speaks level ${speaks} only`,
    ),
  )

  cluster.server('c').child.kill('SIGTERM')
  await cluster.server('c').ended
  const back = cluster.startCommand('back', 0, [
    ...[process.execPath, old, 'server', '-lp', String(cluster.server('c').port), '-rp', String(port)],
    ...['-s', 'aaa', '-ms', 'ccc', '--data', join(cluster.folder, 'data-c')],
  ])
  t.not(await back.ended, 0)
  t.regex(back.printed(), /was written by another version of JWP/)
  await workload.assertDelivery()
})

test.serial('rolling upgrade from release 1e06946f', upgrade, '1e06946f', 7)
test.serial('rolling upgrade from release 806bf182', upgrade, '806bf182', 7)
test.serial('rolling upgrade from release fde71e2d', upgrade, 'fde71e2d', 6)
test.serial('rolling upgrade from release 873154ce', upgrade, '873154ce', 5)
test.serial('rolling upgrade from release 885565d1', upgrade, '885565d1', 4)
test.serial('rolling upgrade from release 2d5258b8', upgrade, '2d5258b8', 3)
test.serial('rolling upgrade from release cc1a9ffd', upgrade, 'cc1a9ffd', 2)
test.serial('rolling upgrade from commit b8ee1cac, which predates feature levels', upgrade, 'b8ee1cac', 1)
