/** Strict mode needs feature level 5 and no more, so a strict cluster of 873154ce can be upgraded and rolled back. */
import { join } from 'node:path'
import { eventually, freePort } from '@jwp/transport'
import test from 'ava'
import { Audience } from '../support/audience.js'
import { RealNetwork } from '../support/real-network.js'
import { buildOf } from '../support/releases.js'

test.serial('rolling upgrade of a strict cluster and its clock from release 873154ce', async (t) => {
  const released = { program: (await buildOf('873154ce')).jwp }
  const network = new RealNetwork(t)
  const start = (letter: string, parent?: string, version = {}) =>
    network.startServer(letter, parent, ['--strict', '--data', join(network.folder, letter)], version)
  const untilServing = async (): Promise<void> => {
    await network.untilOneTree('a', 'b', 'c')
    await eventually('c serves', async () => (await network.status('c'))?.strict?.service === 'on')
  }
  const replace = async (letter: string, parent: string, version = {}): Promise<void> => {
    network.server(letter).child.kill('SIGTERM')
    t.is(await network.server(letter).ended, 0)
    await start(letter, parent, version)
    await untilServing()
    await audience.untilAcknowledged(10)
  }

  const port = await freePort()
  const clockArgv = ['clock', '-lp', String(port), '--file', join(network.folder, 'clock.json')]
  network.clock = network.start('clock', port, clockArgv, {}, released)
  await start('a', undefined, released)
  await start('b', 'a', released)
  await start('c', 'a', released)
  await untilServing()
  const audience = new Audience(t, network)
  await audience.join('a', 'b', 'c')
  await audience.publishSteadily()

  await replace('b', 'a')
  await replace('c', 'a')
  await replace('a', 'b')
  // The new clock continues from the record that the old one has stored.
  network.clock.child.kill('SIGKILL')
  await network.clock.ended
  await network.startClock()
  await replace('b', 'c', released)
  await replace('c', 'b', released)
  t.like(await network.status('a'), { levels: { log: 5 } })
  await audience.judge()
})
