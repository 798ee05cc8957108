/** A closed cluster of release 1e06946f, which stores no settings, is never more open during or after its upgrade. */
import { join } from 'node:path'
import { eventually } from '@jwp/transport'
import test, { type ExecutionContext } from 'ava'
import { RealCluster } from '../support/real-cluster.js'
import { buildOf } from '../support/releases.js'

const closed = ['--anonymous', 'deny', '--registration', 'closed', '--access', 'closed']

async function closedCluster(t: ExecutionContext) {
  const cluster = new RealCluster(t)
  const released = { program: (await buildOf('1e06946f')).jwp }
  const jwp = async (letter: string, ...argv: string[]): Promise<string> => {
    const command = cluster.start(argv[0]!, 0, [...argv, '-rp', String(cluster.server(letter).port)])
    return `${await command.ended} ${command.printed()}`
  }
  const start = (letter: string, parent: string | undefined, flags: string[], program = {}) =>
    cluster.startServer(letter, parent, ['--data', join(cluster.folder, letter), ...flags], program)
  const assertClosed = async (letter: string): Promise<void> => {
    t.regex(await jwp(letter, 'pub', 'news', 'on'), /does not accept anonymous clients/)
    t.regex(await jwp(letter, 'pub', 'secret', 'on', '-u', 'ann', '-s', 'horse'), /ann may not publish/)
    t.regex(await jwp(letter, 'pub', 'news', 'on', '-u', 'ann', '-s', 'horse'), /^0 /)
  }
  await cluster.startClock()
  await start('a', undefined, closed, released)
  await start('b', 'a', closed, released)
  t.regex(await jwp('a', 'users', 'add', 'ann', '--new-secret', 'horse'), /^0 /)
  t.regex(await jwp('a', 'access', 'allow', 'publish', 'news'), /^0 /)
  return { cluster, released, jwp, start, assertClosed }
}

test.serial('a server without settings inherits those of older servers', async (t) => {
  const { start, assertClosed } = await closedCluster(t)
  await start('c', 'b', [])
  for (const letter of ['c', 'a']) await assertClosed(letter)
})

test.serial('jwp restore names the flags that an older backup lacks', async (t) => {
  const { cluster, jwp } = await closedCluster(t)
  const file = join(cluster.folder, 'old.jwp')
  t.regex(await jwp('a', 'backup', file), /^0 /)
  const restore = cluster.start('restore', 0, ['restore', file, '--data', join(cluster.folder, 'r')])
  t.is(await restore.ended, 0)
  t.regex(restore.printed(), /warning: .*--anonymous, --registration and --access/)
})

test.serial('an upgraded cluster stores its settings, and can still be rolled back', async (t) => {
  const { cluster, released, jwp, start, assertClosed } = await closedCluster(t)
  const restart = async (letter: string, other: string, flags: string[], program = {}): Promise<void> => {
    await cluster.kill(letter)
    await cluster.untilOneTree(other)
    await start(letter, other, flags, program)
    await cluster.untilOneTree('a', 'b')
  }
  await restart('b', 'a', closed)
  t.is(await jwp('a', 'access', 'list'), '0 allow publish news --who everyone\n')
  await restart('a', 'b', closed)
  await eventually('the settings are stored', async () =>
    (await jwp('a', 'log', '--admin')).includes('--access closed') ? true : undefined,
  )
  await restart('b', 'a', [])
  await restart('a', 'b', [])
  for (const letter of ['a', 'b']) await assertClosed(letter)
  await restart('b', 'a', [], released)
  t.regex(await jwp('a', 'doctor'), /^1 [^]*--anonymous differs/)
  await restart('b', 'a', closed, released)
  await assertClosed('b')
})
