/** A deny rule whose entry was dropped from the log still applies to a backlog, at restarted and new servers. */
import { join } from 'node:path'
import { connect, register } from '@jwp/client'
import test from 'ava'
import { ChatHistory, numbers, smallLog } from '../support/chat-history.js'
import { RealCluster } from '../support/real-cluster.js'

test('a durable subscriber gets no denied message from a disk, or from a snapshot with copied history', async (t) => {
  const cluster = new RealCluster(t)
  const chat = new ChatHistory(cluster)
  const start = (letter: string, parent?: string) =>
    cluster.startServer(letter, parent, [...smallLog, '--data', join(cluster.folder, letter)])
  const at = (letter: string) => ({
    servers: [`localhost:${cluster.server(letter).port}`],
    username: 'ann',
    secret: 'a long password',
  })
  await cluster.startClock()
  await start('a')
  await register(at('a'))
  for (const device of ['a', 'b']) {
    const before = await connect({ ...at('a'), device })
    await before.subscribe('chat/#', { durable: true }).ready
    await before.close()
  }
  await chat.publish('a', [0])
  await chat.operate('a', 'access', 'deny', 'subscribe', 'chat/#', '--who', 'user:ann')
  await chat.publish('a', [1])
  await chat.operate('a', 'access', 'reset', 'subscribe', 'chat/#', '--who', 'user:ann')
  await chat.publish('a', numbers(2, 400))
  await chat.untilInHistory('a', 100)
  cluster.server('a').child.kill('SIGTERM')
  await cluster.server('a').ended
  await start('a')
  await start('b', 'a')
  for (const letter of ['a', 'b']) {
    const after = await connect({ ...at(letter), device: letter })
    t.teardown(() => after.close({ now: true }))
    const received: unknown[] = []
    for await (const { activity } of after.subscribe('chat/#', { durable: true }))
      if (received.push(activity['n']) === 3) break
    t.deepEqual(received, [0, 2, 3], letter)
  }
})
