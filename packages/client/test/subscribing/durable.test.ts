/** Subscriptions that outlive the program: what the core tells servers, and what the next program of the device gets. */
import test from 'ava'
import { BadOption, connect, register, type Connection, type Subscription } from '@jwp/client'
import { until } from '@jwp/transport'
import { CoreBench, linesIn, welcomeLine } from '../support/core-bench.js'
import { addressOf, start } from '../support/real-tree.js'

const phone = { username: 'aaron', secret: 'horse', device: 'phone' }

const subscribe = (bench: CoreBench, ...filters: string[]): void =>
  bench.give({ type: 'subscribe', filters, durable: true })

test('the client requests only the durable filters that the device does not have yet', (t) => {
  const bench = new CoreBench(phone)
  bench.give({ type: 'start' })
  bench.give({ type: 'connected' })
  bench.take()
  bench.say({ ...welcomeLine(), durable: ['a', 'b'] })
  t.deepEqual(bench.takeAll('durable'), [{ type: 'durable', filters: ['a', 'b'] }])
  subscribe(bench, 'a', 'c')
  t.deepEqual(bench.takeAll('subscribed'), [{ type: 'subscribed', filters: ['a'] }])
  subscribe(bench, 'd')
  t.deepEqual(linesIn(bench.take()), [{ command: 'SUBSCRIBE', filters: ['d'], durable: true }])
  bench.say({ command: 'SUBSCRIBED', filters: ['d'], durable: true, epoch: '1.root#1', index: 3 })
  t.deepEqual(bench.takeAll('subscribed'), [{ type: 'subscribed', filters: ['d'] }])
})

test('unconfirmed durable subscribes and unsubscribes are resent to the next server', (t) => {
  const bench = new CoreBench(phone)
  bench.logIn()
  subscribe(bench, 'a', 'b')
  bench.say({ command: 'SUBSCRIBED', filters: ['a'], durable: true, epoch: '1.root#1', index: 3 })
  bench.give({ type: 'unsubscribe', filters: ['a'] })
  bench.give({ type: 'disconnected' })
  bench.take()
  bench.give({ type: 'connected' })
  t.deepEqual(linesIn(bench.take())[0]!['subscribe'], ['b'], 'it goes on where it was')
  bench.say({ ...welcomeLine(), durable: ['a'] })
  t.deepEqual(linesIn(bench.take()), [
    { command: 'SUBSCRIBE', filters: ['b'], durable: true },
    { command: 'UNSUBSCRIBE', filters: ['a'] },
  ])
})

test("ending a non-durable subscription keeps the device's durable filter", (t) => {
  const bench = new CoreBench(phone)
  bench.logIn({ durable: ['a'] })
  bench.give({ type: 'subscribe', filters: ['a', 'b'], subscription: 1 })
  bench.take()
  bench.give({ type: 'unsubscribe', filters: ['a', 'b'], subscription: 1 })
  t.deepEqual(linesIn(bench.take()), [{ command: 'UNSUBSCRIBE', filters: ['b'] }])
  subscribe(bench, 'a')
  bench.give({ type: 'unsubscribe', filters: ['a'] })
  t.deepEqual(linesIn(bench.take()), [{ command: 'UNSUBSCRIBE', filters: ['a'] }])
})

test("a denied durable filter is reported with the server's reason", (t) => {
  const bench = new CoreBench(phone)
  bench.logIn()
  subscribe(bench, 'a', 'b')
  const why = 'a device has at most 256 durable filters'
  bench.say({ command: 'SUBSCRIBED', filters: ['a'], durable: true, denied: ['b'], why, index: 3 })
  t.deepEqual(bench.takeAll('denied'), [{ type: 'denied', filters: ['b'], info: why }])
})

/** Reads on until the subscription ends. */
function texts(subscription: Subscription): string[] {
  const heard: string[] = []
  void (async () => {
    for await (const { activity } of subscription) heard.push(String(activity['text']))
  })()
  return heard
}

test('a restarted device gets its durable filters back, and each missed message once', async (t) => {
  const server = await start()
  t.teardown(() => server.kill())
  const device = { servers: [addressOf(server)], ...phone }
  await register({ servers: device.servers, username: phone.username, secret: phone.secret })
  const publisher = await connect({ servers: device.servers })
  const say = async (text: string, topic: string): Promise<void> => {
    await publisher.send({ text }, { topic })
  }
  const first = await connect(device)
  t.deepEqual(first.durable, [])
  const lobby = first.subscribe('chat/lobby', { durable: true })
  await Promise.all([lobby.ready, first.subscribe('chat/music', { durable: true }).ready])
  const heard = texts(lobby)
  await say('one', 'chat/lobby')
  await until(() => heard.length > 0, 'the first message')
  await first.close()
  await say('two', 'chat/lobby')
  await say('three', 'chat/music')
  const second: Connection = await connect(device)
  t.deepEqual(second.durable, ['chat/lobby', 'chat/music'])
  await until(() => second.server !== undefined, 'it is there')
  await say('four', 'chat/lobby')
  const rooms = second.durable.map((room) => [room, second.subscribe(room, { durable: true })] as const)
  const later = new Map(rooms.map(([room, subscription]) => [room, texts(subscription)]))
  t.deepEqual(second.durable, [])
  await until(() => later.get('chat/lobby')!.length > 1, 'what was said in the lobby')
  t.deepEqual(later.get('chat/lobby'), ['two', 'four'])
  await until(() => later.get('chat/music')!.length > 0, 'what was said about music')
  t.deepEqual(later.get('chat/music'), ['three'])
  for (const [room, subscription] of rooms) if (room === 'chat/music') subscription.unsubscribe()
  await second.close()
  const third = await connect(device)
  t.deepEqual(third.durable, ['chat/lobby'])
  await Promise.all([third.close(), publisher.close()])
})

test('a second loop over a durable subscription starts with the message at which the first one left', async (t) => {
  const server = await start()
  t.teardown(() => server.kill())
  const servers = [addressOf(server)]
  await register({ servers, username: phone.username, secret: phone.secret })
  const publisher = await connect({ servers })
  const connection = await connect({ servers, ...phone })
  const room = connection.subscribe('a', { durable: true })
  await room.ready
  for (const text of ['one', 'two']) await publisher.send({ text }, { topic: 'a' })
  const heard: unknown[] = []
  for (const last of ['one', 'two'])
    for await (const { activity } of room) {
      heard.push(activity['text'])
      if (activity['text'] === last) break
    }
  t.deepEqual(heard, ['one', 'one', 'two'])
  await Promise.all([connection.close(), publisher.close()])
})

test('a durable subscription without a device throws BadOption', async (t) => {
  const server = await start()
  t.teardown(() => server.kill())
  const connection = await connect({ servers: [addressOf(server)] })
  const error = t.throws(() => connection.subscribe('a', { durable: true }), { instanceOf: BadOption })
  t.regex(error.message, /^a durable subscription requires a user and a device: connect/)
  t.throws(() => connection.subscribe('a', { durable: 1 as unknown as boolean }), { instanceOf: BadOption })
  await connection.close()
})
