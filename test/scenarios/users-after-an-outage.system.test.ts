/** All servers are killed at once while users are connected; with --data, presence and backlogs outlive them. */
import { join } from 'node:path'
import { connect, type Connection } from '@jwp/client'
import test from 'ava'
import { eventually } from '@jwp/transport'
import { LineClient, type Line } from '../support/line-client.js'
import { NamedClients, secretOf, untilOnline } from '../support/named-clients.js'
import { RealCluster } from '../support/real-cluster.js'

/** More messages than the library keeps in flight. */
const inBulk = 2_000

const numberOf = (line: Line): number => (line['activity'] as { n: number }).n
const numbersOf = (client: LineClient): number[] =>
  client.lines.filter((line) => line['command'] === 'ACTIVITY_BROADCAST').map(numberOf)

/** Whether the numbers are consecutive and end at `last`. */
const isOneRun = (numbers: readonly number[], last: number): boolean =>
  numbers.at(-1) === last && numbers.every((n, i) => n === numbers[0]! + i)

test('after all servers crash and restart, only users who reconnected are online, and no user has missed a message', async (t) => {
  const cluster = new RealCluster(t, { productTimeouts: true })
  await cluster.startClock()
  const start = (letter: string, parent?: string) =>
    cluster.startServer(letter, parent, ['--data', join(cluster.folder, letter), '--data-sync', 'off'])
  const a = await start('a')
  const [b, c] = await Promise.all([start('b', 'a'), start('c', 'a')])
  const clients = new NamedClients(t, cluster)
  const publisher = await clients.observeAt('a')
  for (const username of ['ann', 'bob']) await clients.register(username, 'a')

  // Ann's program lives on, and reconnects; bob's ends together with its server.
  const ann = await connect({ servers: [`localhost:${b.port}`], username: 'ann', secret: secretOf('ann') })
  t.teardown(() => ann.close({ now: true }))
  const heardByAnn: number[] = []
  ann.on('broadcast', ({ activity }) => heardByAnn.push(Number(activity['n'])))
  const login = { command: 'LOGIN', username: 'bob', secret: secretOf('bob') }
  const bob = new LineClient(t, c.port)
  t.is((await bob.ask(login))['command'], 'LOGIN_SUCCESS')
  await untilOnline(publisher, 'bob', true)

  await publisher.send({ n: 1 })
  await eventually('bob has the first', () => numbersOf(bob).length === 1 || undefined)
  // Pause Bob's server, so that message 2 is logged while Bob counts as connected but cannot reach him.
  c.child.kill('SIGSTOP')
  await publisher.send({ n: 2 })
  // When all servers are killed, some of these messages are acknowledged, some in flight and some unsent.
  const sent = Array.from({ length: inBulk - 2 }, (_, i) => publisher.send({ n: i + 3 }))
  await sent[0]
  await cluster.killEverything()
  await bob.untilClosed()
  const before = numbersOf(bob)

  await cluster.startClock()
  await Promise.all([start('a'), start('b', 'a'), start('c', 'a')])
  await cluster.untilOneTree('a', 'b', 'c')
  await Promise.all(sent)
  await untilOnline(publisher, 'bob', false)
  await untilOnline(publisher, 'ann', true)

  const next = new LineClient(t, a.port)
  next.send(login)
  t.is((await next.take('LOGIN_SUCCESS'))['missed'], undefined)
  await untilOnline(publisher, 'bob', true)
  await publisher.send({ n: inBulk + 1 })
  await eventually('bob has the last one', () => numbersOf(next).at(-1) === inBulk + 1 || undefined)
  // Bob may get message 1 again, because it was written to him less than a second before his server stopped. Messages
  // sent after he went offline are not in his backlog.
  const after = numbersOf(next).slice(0, -1)
  t.deepEqual(before, [1])
  t.true(after.includes(2) && after[0]! <= 2)
  t.true(isOneRun(after, after.at(-1)!))

  await eventually('ann has the last one', () => heardByAnn.at(-1) === inBulk + 1 || undefined)
  t.true(isOneRun(heardByAnn, inBulk + 1))
  t.is(heardByAnn.length, inBulk + 1)
})

test('a device that was offline during a full outage gets its messages from before and after the outage', async (t) => {
  const cluster = new RealCluster(t)
  await cluster.startOnDisk('a')
  await cluster.startOnDisk('b', 'a')
  const clients = new NamedClients(t, cluster)
  const publisher = await clients.observeAt('b')
  await clients.register('ann', 'a')
  const logIn = (letter: string): Promise<Connection> => {
    const { port } = cluster.server(letter)
    return connect({
      servers: [`localhost:${port}`],
      username: 'ann',
      secret: secretOf('ann'),
      device: 'phone',
    })
  }
  const say = (text: string, topic: string): Promise<unknown> => publisher.send({ text }, { topic })

  const phone = await logIn('b')
  await phone.subscribe('team/+', { durable: true }).ready
  await phone.close()
  await untilOnline(publisher, 'ann', false)
  await say('before', 'team/red')
  await say('to others', 'lobby')
  await cluster.killEverything()
  await cluster.startOnDisk('a')
  await cluster.startOnDisk('b', 'a')
  await say('after', 'team/blue')

  const again = await logIn('a')
  t.teardown(() => again.close({ now: true }))
  t.deepEqual(again.durable, ['team/+'])
  const heard: unknown[] = []
  for await (const { activity } of again.subscribe('team/+', { durable: true }))
    if (heard.push(activity['text']) === 2) break
  t.deepEqual(heard, ['before', 'after'])
})
