/** A strict cluster of the last release is upgraded server by server, and one of an earlier release with a full stop. */
import { join } from 'node:path'
import { eventually, freePort } from '@jwp/transport'
import test, { type ExecutionContext } from 'ava'
import { Workload } from '../support/workload.js'
import { RealCluster } from '../support/real-cluster.js'
import { buildOf } from '../support/releases.js'

/** Starts a clock and three servers of the release. */
async function startStrict(t: ExecutionContext, commit: string) {
  const released = { program: (await buildOf(commit)).jwp }
  const cluster = new RealCluster(t)
  const start = (letter: string, parent?: string, version = {}) =>
    cluster.startServer(
      letter,
      parent,
      ['--strict', '--level', 'keep', '--data', join(cluster.folder, letter)],
      version,
    )
  const untilServing = async (): Promise<void> => {
    await cluster.untilOneTree('a', 'b', 'c')
    await eventually('c serves', async () => (await cluster.status('c'))?.strict?.service === 'on')
  }
  const replace = async (letter: string, parent: string, version = {}): Promise<void> => {
    cluster.server(letter).child.kill('SIGTERM')
    t.is(await cluster.server(letter).ended, 0)
    await start(letter, parent, version)
    await untilServing()
  }

  const port = await freePort()
  const clockArgv = ['clock', '-lp', String(port), '--file', join(cluster.folder, 'clock.json')]
  cluster.clock = cluster.start('clock', port, clockArgv, {}, released)
  await start('a', undefined, released)
  await start('b', 'a', released)
  await start('c', 'a', released)
  await untilServing()
  return { cluster, released, start, untilServing, replace }
}

test.serial(
  'rolling upgrade and rollback of a strict cluster and its clock from release 1e06946f',
  async (t) => {
    const { cluster, released, replace: restart } = await startStrict(t, '1e06946f')
    const workload = new Workload(t, cluster)
    await workload.join('a', 'b', 'c')
    await workload.publishSteadily()
    const replace = async (letter: string, parent: string, version = {}): Promise<void> => {
      await restart(letter, parent, version)
      await workload.untilAcknowledged(10)
    }
    t.like(await cluster.status('a'), { levels: { log: 5 } })
    await replace('b', 'a')
    await replace('c', 'a')
    await replace('a', 'b')
    // Upgrade the clock server. It must continue from the term and membership that the old release has stored.
    cluster.clock!.child.kill('SIGKILL')
    await cluster.clock!.ended
    await cluster.startClock()
    await replace('b', 'c', released)
    await replace('c', 'b', released)
    t.like(await cluster.status('a'), { levels: { log: 7 } })
    await workload.assertDelivery()
  },
)

for (const commit of ['873154ce', 'fde71e2d', '806bf182'])
  test.serial(
    `a strict cluster and its clock from release ${commit} continue after a full stop`,
    async (t) => {
      const { cluster, released, start, untilServing } = await startStrict(t, commit)
      const jwp = async (argv: string[], version = {}): Promise<string> => {
        const command = cluster.start(
          'jwp',
          0,
          [...argv, '-rp', String(cluster.server('c').port)],
          {},
          version,
        )
        t.is(await command.ended, 0, command.printed())
        return command.printed()
      }
      await jwp(['pub', 'lamp/a', '{"is":"before"}', '--retain'], released)
      const { term } = (await cluster.status('a'))!.strict!
      for (const { child, ended } of [
        ...['c', 'b', 'a'].map((name) => cluster.server(name)),
        cluster.clock!,
      ]) {
        child.kill('SIGKILL')
        await ended
      }
      await cluster.startClock()
      await Promise.all([start('a'), start('b', 'a'), start('c', 'a')])
      await untilServing()
      await jwp(['pub', 'lamp/b', '{"is":"after"}', '--retain'])
      t.regex(await jwp(['get', 'lamp/a']), /before/)
      t.regex(await jwp(['get', 'lamp/b']), /after/)
      const status = (await cluster.status('a'))!
      t.true(status.strict!.term > term, 'the clock has read its record')
      t.is(status.levels!.log, 7)
    },
  )
