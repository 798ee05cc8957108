/** Message history in clusters that include servers of earlier releases. */
import { readdirSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { connect, Refused } from '@jwp/client'
import test from 'ava'
import { Workload } from '../support/workload.js'
import { ChatHistory, numbers, smallLog, until } from '../support/chat-history.js'
import { RealCluster } from '../support/real-cluster.js'
import { buildOf } from '../support/releases.js'

test('a history request gets a clear error from a server of release cc1a9ffd, and the connection stays usable', async (t) => {
  const { jwp: program } = await buildOf('cc1a9ffd')
  const cluster = new RealCluster(t)
  const { port } = await cluster.startServer('a', undefined, [], { program })
  const connection = await connect({ servers: [`localhost:${port}`] })
  t.teardown(() => connection.close({ now: true }))
  await t.throwsAsync(connection.history('chat/#'), {
    instanceOf: Refused,
    code: 'unknown-command',
    message: /does not support history/,
  })
  await t.notThrowsAsync(connection.send({ text: 'hello' }))
})

test('history survives a rollback to release cc1a9ffd under load, and a second upgrade', async (t) => {
  const { jwp: old } = await buildOf('cc1a9ffd')
  const cluster = new RealCluster(t)
  const chat = new ChatHistory(cluster)
  const workload = new Workload(t, cluster)
  const start = (letter: string, parent?: string, program?: string) =>
    cluster.startServer(
      letter,
      parent,
      [...smallLog, '--data', join(cluster.folder, letter)],
      program === undefined ? {} : { program },
    )
  const replace = async (letter: string, parent: string, program?: string): Promise<void> => {
    cluster.server(letter).child.kill('SIGTERM')
    t.is(await cluster.server(letter).ended, 0)
    await start(letter, parent, program)
    await cluster.untilOneTree('a', 'b')
    await workload.untilAcknowledged(10)
  }
  /** Publishes few enough messages for the default policy, then pushes them out of the log with another topic. */
  const publish = async (from: number): Promise<void> => {
    await chat.publish('a', numbers(from, from + 6))
    const writer = await connect({ servers: [`localhost:${cluster.server('a').port}`], broadcasts: false })
    const text = 'x'.repeat(8_000)
    for (let k = 0; k < 10; k++)
      await Promise.all(numbers(0, 20).map(() => writer.send({ text }, { topic: 'flood' })))
    await writer.close()
    await workload.untilAcknowledged(10)
  }

  await cluster.startClock()
  await start('a', undefined, old)
  await start('b', 'a', old)
  await workload.join('a', 'b')
  await workload.publishSteadily()
  await chat.publish('a', numbers(0, 3))
  await replace('b', 'a')
  await replace('a', 'b')
  await publish(3)
  await chat.untilInHistory('b', 9)
  t.deepEqual(await chat.read('b'), { numbers: numbers(0, 9) })

  // The old release drops these messages from its log, and keeps no history.
  await replace('b', 'a', old)
  await publish(9)
  t.true(readdirSync(join(cluster.folder, 'b', 'history')).some((name) => name.endsWith('.segment')))
  await replace('b', 'a')

  await chat.operate('b', 'level', '3')
  await chat.operate('b', 'retention', 'set', 'chat/#', '--age', '30d')
  await chat.publish('b', numbers(15, 300))
  for (const letter of ['a', 'b']) t.deepEqual(await chat.read(letter), { numbers: numbers(0, 300) })
  await workload.assertDelivery()
})

test('release 873154ce can read a current data folder and snapshot, despite their added records of past ACL rules, expired messages and losses', async (t) => {
  const { jwp: program } = await buildOf('873154ce')
  const cluster = new RealCluster(t)
  const chat = new ChatHistory(cluster)
  const flags = [...smallLog, '--level', 'keep', '--data', join(cluster.folder, 'a')]
  await cluster.startClock()
  const current = await cluster.startServer('a', undefined, flags)
  await chat.operate('a', 'level', '5')
  for (const verdict of ['deny', 'reset']) await chat.operate('a', 'access', verdict, 'subscribe', 'chat/#')
  for (const count of ['1', '100']) await chat.operate('a', 'retention', 'set', 'chat/#', '--messages', count)
  await chat.publish('a', numbers(0, 900))
  await until('the log has rolled over', async () => (await cluster.status('a'))!.log.first > 700)
  await cluster.startServer('b', 'a', smallLog, { program })
  await chat.publish('b', [900])
  t.deepEqual((await chat.read('b')).numbers, numbers(601, 901))
  await cluster.kill('b')
  current.child.kill('SIGTERM')
  t.is(await current.ended, 0)
  t.is(await cluster.start('downgrade', 0, ['downgrade', '--data', join(cluster.folder, 'a')]).ended, 0)
  await cluster.startServer('a', undefined, flags, { program })
  await chat.publish('a', [901])
  t.deepEqual((await chat.read('a')).numbers, numbers(602, 902))
})

test('history survives a rolling upgrade from release fde71e2d, a rollback and a second upgrade under load', async (t) => {
  const { jwp: old } = await buildOf('fde71e2d')
  const cluster = new RealCluster(t)
  const chat = new ChatHistory(cluster)
  const workload = new Workload(t, cluster)
  const folderOf = (letter: string): string => join(cluster.folder, letter)
  const start = (letter: string, parent?: string, program?: string) =>
    cluster.startServer(
      letter,
      parent,
      [...smallLog, '--data', folderOf(letter)],
      program === undefined ? {} : { program },
    )
  const downgrade = async (letter: string) => {
    const command = cluster.start(`downgrade-${++commands}`, 0, ['downgrade', '--data', folderOf(letter)])
    return [await command.ended, command.printed()] as const
  }
  let [published, commands] = [0, 0]
  const publishAndRead = async (): Promise<void> => {
    await chat.publish('a', numbers(published, (published += 200)))
    const left = numbers(0, published).filter((n) => n >= 200 || n % 3 !== 1)
    for (const letter of published > 200 ? ['a', 'b'] : [])
      t.deepEqual(await chat.read(letter), { numbers: left })
  }
  /** @param copies whether the server may have to copy its history from the other */
  const replace = async (letter: string, parent: string, program?: string, copies = false): Promise<void> => {
    cluster.server(letter).child.kill('SIGTERM')
    t.is(await cluster.server(letter).ended, 0)
    if (program !== undefined && !copies) t.like(await downgrade(letter), [0])
    await start(letter, parent, program)
    await cluster.untilOneTree('a', 'b')
    await workload.untilAcknowledged(10)
    await publishAndRead()
    t.is(
      readdirSync(folderOf(letter)).some((name) => name.startsWith('aside-')),
      copies,
    )
    t.notRegex(cluster.server(letter).printed(), /is (corrupt|damaged)/)
  }

  await cluster.startClock()
  await start('a', undefined, old)
  await start('b', 'a', old)
  await chat.operate('a', 'retention', 'set', 'chat/#', '--age', '30d')
  await workload.join('a', 'b')
  await workload.publishSteadily()
  await publishAndRead()
  await chat.operate('a', 'purge', 'chat/room-1')
  await publishAndRead()
  for (const program of [undefined, old, undefined]) {
    await replace('b', 'a', program)
    t.is(/migrated \d+ MiB of history/.test(cluster.server('b').printed()), program === undefined)
    await replace('a', 'b', program)
  }
  t.regex((await downgrade('a'))[1], /stop it/)
  // Without the command, the old release sets the history aside rather than misread it.
  await replace('b', 'a', old, true)
  await workload.assertDelivery()

  await cluster.kill('b')
  await start('b', 'a')
  await cluster.untilOneTree('a', 'b')
  await chat.operate('a', 'level', '7')
  await publishAndRead()
  await cluster.kill('a')
  const [code, printed] = await downgrade('a')
  t.is(code, 1)
  t.regex(printed, /at feature level 7/)
})

test('a history that release fde71e2d has set aside after a skipped downgrade can be put back', async (t) => {
  const { jwp: program } = await buildOf('fde71e2d')
  const cluster = new RealCluster(t)
  const chat = new ChatHistory(cluster)
  const folder = join(cluster.folder, 'a')
  const flags = [...smallLog, '--data', folder]
  await cluster.startClock()
  await cluster.startServer('a', undefined, flags)
  await chat.operate('a', 'retention', 'set', 'chat/#', '--age', '30d')
  await chat.publish('a', numbers(0, 400))
  await chat.untilInHistory('a', 200)
  await cluster.kill('a')
  await cluster.startServer('a', undefined, flags, { program })
  await cluster.kill('a')

  const aside = readdirSync(folder).find((name) => name.startsWith('aside-'))!
  rmSync(join(folder, 'history'), { recursive: true })
  renameSync(join(folder, aside, 'history'), join(folder, 'history'))
  t.is(await cluster.start('downgrade', 0, ['downgrade', '--data', folder]).ended, 0)
  await cluster.startServer('a', undefined, flags, { program })
  t.deepEqual((await chat.read('a')).numbers.slice(0, 200), numbers(0, 200))
})
