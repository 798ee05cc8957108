/** History beside the released servers, which lack the feature. */
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { connect, Refused } from '@jwp/client'
import test from 'ava'
import { Audience } from '../support/audience.js'
import { ChatHistory, numbers, smallLog, until } from '../support/chat-history.js'
import { RealNetwork } from '../support/real-network.js'
import { buildOf } from '../support/releases.js'

test('history fails clearly at a server of cc1a9ffd, and the connection stays usable', async (t) => {
  const { jwp: program } = await buildOf('cc1a9ffd')
  const network = new RealNetwork(t)
  const { port } = await network.startServer('a', undefined, [], { program })
  const connection = await connect({ servers: [`localhost:${port}`] })
  t.teardown(() => connection.close({ now: true }))
  await t.throwsAsync(connection.history('chat/#'), {
    instanceOf: Refused,
    code: 'unknown-command',
    message: /does not support history/,
  })
  await t.notThrowsAsync(connection.send({ text: 'hello' }))
})

test('history survives a rollback to cc1a9ffd under load, and a second upgrade', async (t) => {
  const { jwp: old } = await buildOf('cc1a9ffd')
  const network = new RealNetwork(t)
  const chat = new ChatHistory(network)
  const audience = new Audience(t, network)
  const start = (letter: string, parent?: string, program?: string) =>
    network.startServer(
      letter,
      parent,
      [...smallLog, '--data', join(network.folder, letter)],
      program === undefined ? {} : { program },
    )
  const replace = async (letter: string, parent: string, program?: string): Promise<void> => {
    network.server(letter).child.kill('SIGTERM')
    t.is(await network.server(letter).ended, 0)
    await start(letter, parent, program)
    await network.untilOneTree('a', 'b')
    await audience.untilAcknowledged(10)
  }
  /** Publishes few enough messages for the default policy, then pushes them out of the log with another topic. */
  const publish = async (from: number): Promise<void> => {
    await chat.publish('a', numbers(from, from + 6))
    const writer = await connect({ servers: [`localhost:${network.server('a').port}`], broadcasts: false })
    const text = 'x'.repeat(8_000)
    for (let k = 0; k < 10; k++)
      await Promise.all(numbers(0, 20).map(() => writer.send({ text }, { topic: 'flood' })))
    await writer.close()
    await audience.untilAcknowledged(10)
  }

  await network.startClock()
  await start('a', undefined, old)
  await start('b', 'a', old)
  await audience.join('a', 'b')
  await audience.publishSteadily()
  await chat.publish('a', numbers(0, 3))
  await replace('b', 'a')
  await replace('a', 'b')
  await publish(3)
  await chat.untilArchived('b', 9)
  t.deepEqual(await chat.read('b'), { numbers: numbers(0, 9) })

  // The old release drops these messages from its log, and archives nothing.
  await replace('b', 'a', old)
  await publish(9)
  t.true(readdirSync(join(network.folder, 'b', 'history')).some((name) => name.endsWith('.segment')))
  await replace('b', 'a')

  await chat.operate('b', 'level', '3')
  await chat.operate('b', 'retention', 'set', 'chat/#', '--age', '30d')
  await chat.publish('b', numbers(15, 300))
  for (const letter of ['a', 'b']) t.deepEqual(await chat.read(letter), { numbers: numbers(0, 300) })
  await audience.judge()
})

test('873154ce reads a folder and a snapshot that contain past ACL verdicts, policy cutoffs and loss ranges', async (t) => {
  const { jwp: program } = await buildOf('873154ce')
  const network = new RealNetwork(t)
  const chat = new ChatHistory(network)
  const flags = [...smallLog, '--level', 'keep', '--data', join(network.folder, 'a')]
  await network.startClock()
  const current = await network.startServer('a', undefined, flags)
  await chat.operate('a', 'level', '5')
  for (const verdict of ['deny', 'reset']) await chat.operate('a', 'access', verdict, 'subscribe', 'chat/#')
  for (const count of ['1', '100']) await chat.operate('a', 'retention', 'set', 'chat/#', '--messages', count)
  await chat.publish('a', numbers(0, 900))
  await until('the log has rolled over', async () => (await network.status('a'))!.log.first > 700)
  await network.startServer('b', 'a', smallLog, { program })
  await chat.publish('b', [900])
  t.deepEqual((await chat.read('b')).numbers, numbers(601, 901))
  await network.kill('b')
  current.child.kill('SIGTERM')
  t.is(await current.ended, 0)
  await network.startServer('a', undefined, flags, { program })
  await chat.publish('a', [901])
  t.deepEqual((await chat.read('a')).numbers, numbers(602, 902))
})
