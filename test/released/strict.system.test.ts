/** Strict mode needs only feature level 5, so a strict cluster of a release can be upgraded and rolled back. */
import { join } from 'node:path'
import { eventually, freePort } from '@jwp/transport'
import test from 'ava'
import { Workload } from '../support/workload.js'
import { RealCluster } from '../support/real-cluster.js'
import { buildOf } from '../support/releases.js'

const upgrade = test.macro(async (t, commit: string) => {
  const released = { program: (await buildOf(commit)).jwp }
  const cluster = new RealCluster(t)
  const start = (letter: string, parent?: string, version = {}) =>
    cluster.startServer(letter, parent, ['--strict', '--data', join(cluster.folder, letter)], version)
  const untilServing = async (): Promise<void> => {
    await cluster.untilOneTree('a', 'b', 'c')
    await eventually('c serves', async () => (await cluster.status('c'))?.strict?.service === 'on')
  }
  const replace = async (letter: string, parent: string, version = {}): Promise<void> => {
    cluster.server(letter).child.kill('SIGTERM')
    t.is(await cluster.server(letter).ended, 0)
    await start(letter, parent, version)
    await untilServing()
    await workload.untilAcknowledged(10)
  }

  const port = await freePort()
  const clockArgv = ['clock', '-lp', String(port), '--file', join(cluster.folder, 'clock.json')]
  cluster.clock = cluster.start('clock', port, clockArgv, {}, released)
  await start('a', undefined, released)
  await start('b', 'a', released)
  await start('c', 'a', released)
  await untilServing()
  const workload = new Workload(t, cluster)
  await workload.join('a', 'b', 'c')
  await workload.publishSteadily()

  const { log: level } = (await cluster.status('a'))!.levels!
  await replace('b', 'a')
  await replace('c', 'a')
  await replace('a', 'b')
  // Upgrade the clock server. It must continue from the term and membership that the old release has stored.
  cluster.clock.child.kill('SIGKILL')
  await cluster.clock.ended
  await cluster.startClock()
  await replace('b', 'c', released)
  await replace('c', 'b', released)
  t.like(await cluster.status('a'), { levels: { log: level } })
  await workload.assertDelivery()
})

for (const commit of ['873154ce', 'fde71e2d', '806bf182', '1e06946f'])
  test.serial(`rolling upgrade of a strict cluster and its clock from release ${commit}`, upgrade, commit)
