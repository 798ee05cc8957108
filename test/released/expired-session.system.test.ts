/** A library that returns after its session has expired does not publish its old messages again. */
import { join } from 'node:path'
import * as current from '@jwp/client'
import { eventually } from '@jwp/transport'
import test from 'ava'
import { RealCluster } from '../support/real-cluster.js'
import { buildOf } from '../support/releases.js'

/** Publishes once, and once more on SIGUSR2. */
const program = `
  const [library, server, options] = process.argv.slice(1)
  const connection = await (await import(library)).connect({ servers: [server] })
  process.on('SIGUSR2', () => connection.send({ text: 'awake' }))
  await connection.send({ text: 'version 1' }, JSON.parse(options))
  console.log('sent')`

const returns = test.macro(async (t, commit: string | undefined, isStrict: boolean) => {
  const library = commit === undefined ? import.meta.resolve('@jwp/client') : (await buildOf(commit)).client
  const cluster = new RealCluster(t)
  const flags = ['--session-lifetime', '2s', '--data', join(cluster.folder, 'a')]
  if (isStrict) flags.push('--strict', '--min-in-sync', '1')
  await cluster.startClock()
  const { port } = await cluster.startServer('a', undefined, flags)
  const retained = { topic: 'config', retain: true }
  const options = { ...retained, ...(isStrict && { ifLast: null }) }
  const argv = [
    '--input-type=module',
    '--eval',
    program,
    library,
    `localhost:${port}`,
    JSON.stringify(options),
  ]
  const ann = cluster.startCommand('ann', 0, [process.execPath, ...argv])
  await eventually('ann has published', () => ann.printed().includes('sent'))
  ann.child.kill('SIGSTOP')
  // The restart ends ann's connection without a wait for its timeout.
  await cluster.kill('a')
  await cluster.startServer('a', undefined, flags)

  const log = async (): Promise<string> => {
    const command = cluster.start('log', 0, ['log', '-rp', String(port), '--from', '1', '--json'])
    t.is(await command.ended, 0, command.printed())
    return command.printed()
  }
  const bob = await current.connect({ servers: [`localhost:${port}`], broadcasts: false })
  t.teardown(() => bob.close({ now: true }))
  await bob.send({ text: 'version 2' }, retained)
  await eventually("ann's session expires", async () => (await log()).includes('"kind":"expire"'))
  ann.child.kill('SIGCONT')
  ann.child.kill('SIGUSR2')
  await eventually('ann publishes again', async () => (await log()).includes('awake'))

  t.deepEqual((await log()).match(/version \d|awake/g), ['version 1', 'version 2', 'awake'])
})

test.serial(
  'the current client library republishes no old message after its session has expired',
  returns,
  undefined,
  false,
)
test.serial(
  'the current library repeats no compare-and-set after its session has expired',
  returns,
  undefined,
  true,
)
test.serial(
  'the client library of release 1e06946f republishes no old message after its session has expired',
  returns,
  '1e06946f',
  true,
)
