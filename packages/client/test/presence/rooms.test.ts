/** Room presence, at real servers within this process. */
import test, { type ExecutionContext } from 'ava'
import { BadOption, NotAllowed, NotConnected, Refused, register, type Room } from '@jwp/client'
import type { RunningServer } from '@jwp/server'
import { until } from '@jwp/transport'
import { addressOf, join, start, startTree } from '../support/real-tree.js'

const operatorToken = 'only operators know this'
const json = { 'content-type': 'application/json' }
const ann = { username: 'ann', secret: 'horse' }

async function one(t: ExecutionContext, options: Parameters<typeof start>[1] = {}) {
  const server = await start(undefined, { operatorToken, ...options })
  t.teardown(() => server.kill())
  return { server, servers: addressOf(server) }
}

const post = (server: RunningServer, path: string, body: object): Promise<Response> =>
  fetch(`http://${addressOf(server)}${path}`, {
    method: 'POST',
    headers: { authorization: `Bearer ${operatorToken}` },
    body: JSON.stringify(body),
  })

function record<State>(room: Room<State>): string[] {
  const events: string[] = []
  for (const event of ['join', 'update', 'leave'] as const)
    room.on(event, (_id, { state }) => events.push(`${event} ${JSON.stringify(state)}`))
  return events
}

test('room members join, change their state and leave, and a client that only watches is not a member', async (t) => {
  const { servers } = await one(t)
  await register({ servers, ...ann })
  const [watcher, first, second, guest] = await Promise.all([
    join(t, { servers }),
    join(t, { servers, ...ann }),
    join(t, { servers, ...ann }),
    join(t, { servers }),
  ])
  const tab = first.presence<string>('room/42')
  t.is(first.presence<string>('room/42'), tab)
  await tab.set('first')
  t.deepEqual([...tab.members], [[tab.id, { user: 'ann', state: 'first' }]])
  await second.presence<string>('room/42/below').set('elsewhere')

  const room = watcher.presence<string>('room/42')
  const events = record(room)
  await room.ready
  t.is(room.members.size, 1)
  await second.presence<string>('room/42').set('second')
  await guest.presence<string>('room/42').set('guest')
  await until(() => room.members.size === 3, 'all are in the room')
  t.deepEqual(
    [...room.members.values()].map(({ user }) => user),
    ['ann', 'ann', 'anonymous'],
  )
  await tab.set('typing')
  await tab.leave()
  t.is(tab.members.size, 2, 'it goes on watching')
  await second.close()
  await until(() => room.members.size === 1, 'a close is a leave')
  await guest.presence('room/42').close()
  await until(() => room.members.size === 0, 'the room is empty')
  t.deepEqual(events, [
    ...['join "first"', 'join "second"', 'join "guest"', 'update "typing"'],
    ...['leave "typing"', 'leave "second"', 'leave "guest"'],
  ])
})

test("rapid changes of a room member's state are coalesced, and the last one wins", async (t) => {
  const { servers } = await one(t)
  const room = (await join(t, { servers })).presence<number>('room')
  await room.ready
  const events = record(room)
  await Promise.all(Array.from({ length: 1_000 }, (_, k) => room.set(k)))
  t.deepEqual(events, ['join 0', 'update 999'])
})

test('a failover causes no leave, join or update event in a room', async (t) => {
  const tree = await startTree(3)
  for (const server of tree) t.teardown(() => server.kill())
  const connections = await Promise.all(tree.map((server) => join(t, { servers: addressOf(server) })))
  const rooms = connections.map((connection) => connection.presence<number>('room', { graceMs: 0 }))
  await Promise.all(rooms.map((room, k) => room.set(k)))
  await until(() => rooms.every(({ members }) => members.size === 3), 'all see all')
  const events = rooms.map(record)
  tree[0]!.kill()
  await rooms[0]!.set(0)
  await rooms[0]!.set(7)
  await until(() => events.every(({ length }) => length > 0), 'all see the change')
  t.deepEqual(events, Array(3).fill(['update 7']))
})

test('watching needs permission to subscribe to the room, and joining to publish to it', async (t) => {
  const { server, servers } = await one(t)
  const deny = (may: string, filter: string) =>
    post(server, '/access', { who: 'anonymous', may, filter, verdict: 'deny' })
  await register({ servers, ...ann })
  await deny('subscribe', 'blind')
  await deny('publish', 'mute/#')
  const [guest, named] = await Promise.all([join(t, { servers }), join(t, { servers, ...ann })])
  const warnings: string[] = []
  guest.on('warning', (text) => warnings.push(text))

  const blind = guest.presence('blind')
  await blind.set({})
  await t.throwsAsync(blind.ready, { instanceOf: NotAllowed })
  await t.throwsAsync(guest.presence('mute/1').set({}), { instanceOf: NotAllowed, message: /"mute\/1"/ })
  await guest.presence('mute/1').ready

  const all = guest.subscribe('$members/#')
  await named.presence('blind').set({})
  t.is(named.presence('blind').members.size, 2)
  const open = guest.presence('open')
  await open.set({})
  const first: unknown = (await all[Symbol.asyncIterator]().next()).value
  t.like(first, { topic: `$members/open/${open.id}`, activity: { state: {} } }, 'it skips the denied room')

  const seen = named.presence('open')
  await seen.ready
  await deny('publish', 'open')
  await until(() => seen.members.size === 0 && warnings.length > 0, 'the member is removed')
  t.regex(warnings.join(), /^this client was removed from the room "open": anonymous may not publish/)
  const closed = new Promise((resolve) => open.once('closed', resolve))
  await deny('subscribe', 'open')
  t.true((await closed) instanceof NotAllowed)

  const rule = await post(server, '/access', {
    who: 'everyone',
    may: 'subscribe',
    filter: '$members/#',
    verdict: 'deny',
  })
  t.regex(await rule.text(), /the rules for a room's topic apply to its members/)
})

test("a room member's state that exceeds the quota is refused, and its previous state is kept", async (t) => {
  const { servers } = await one(t, { retainedBytes: 8_192 })
  const room = (await join(t, { servers })).presence<string>('room')
  await t.throwsAsync(room.set('x'.repeat(10_000)), { instanceOf: Refused, code: 'no-room' })
  await room.set('small')
  const events = record(room)
  await t.throwsAsync(room.set('x'.repeat(10_000)), { instanceOf: Refused, code: 'no-room' })
  await room.set('also small')
  t.deepEqual(events, ['update "also small"'])
})

test("clearing a user's retained messages does not remove the user from rooms", async (t) => {
  const { server, servers } = await one(t)
  const connection = await join(t, { servers })
  await connection.presence('room').set({})
  await connection.send({ is: 'on' }, { topic: 'lamp', retain: true })
  const answer = await post(server, '/usage', { does: 'clear', kind: 'retained', username: 'anonymous' })
  t.like(await answer.json(), { count: 1 })
})

test('a room member is removed without a grace period when it is banned, or leaves from a resumed session', async (t) => {
  const { server, servers } = await one(t)
  await register({ servers, ...ann })
  const [named, guest] = await Promise.all([join(t, { servers, ...ann }), join(t, { servers })])
  for (const each of [named, guest]) await each.presence('room', { graceMs: 30_000 }).set({})
  const watcher = await join(t, { servers })
  const banned = new Promise((resolve) => named.once('closed', resolve))
  await post(server, '/users', { does: 'ban', username: 'ann' })
  await banned
  await (await join(t, { servers, resume: guest.save() })).presence('room').leave()
  const room = watcher.presence('room')
  await room.ready
  t.is(room.members.size, 0)
})

test('presence has no history, and no client publishes to its topics', async (t) => {
  const { servers } = await one(t)
  await register({ servers, ...ann })
  const connection = await join(t, { servers, ...ann, device: 'phone' })
  const room = connection.presence<number>('room')
  for (const state of [1, 2, 3]) await room.set(state)
  await t.throwsAsync(connection.history('$members/#'), { message: /presence is not kept in history/ })
  t.deepEqual((await connection.history('#')).messages, [])
  t.throws(() => connection.subscribe('$members/#', { durable: true }), { instanceOf: BadOption })
  await t.throwsAsync(connection.send({}, { topic: `$members/room/${room.id}` }), { instanceOf: BadOption })
  const replay = connection.subscribe('$members/#', { from: { last: 10 } })
  t.like((await replay[Symbol.asyncIterator]().next()).value, { past: 'retained', activity: { state: 3 } })
})

test('invalid rooms and states are refused before anything is sent', async (t) => {
  const { servers } = await one(t)
  const connection = await join(t, { servers })
  for (const topic of ['', 'a/+', '#', '$user/ann', 'x'.repeat(471), 'a/'.repeat(30) + 'a', 7])
    t.throws(() => connection.presence(topic as string), { instanceOf: BadOption })
  t.throws(() => connection.presence('room', { graceMs: -1 }), { instanceOf: BadOption })
  const nested = (depth: number): unknown => JSON.parse('['.repeat(depth) + ']'.repeat(depth))
  const room = connection.presence<unknown>('a/'.repeat(29) + 'x'.repeat(412))
  for (const state of ['é'.repeat(8_192), 1n, () => 1, nested(127)])
    await t.throwsAsync(room.set(state), { instanceOf: BadOption })
  for (const state of [
    nested(126),
    'x'.repeat(16_382),
    null,
    {},
    { authenticated_user: 'root' },
    '\u2028\ud800',
  ]) {
    await room.set(state)
    t.deepEqual([...room.members.values()], [{ user: 'anonymous', state }])
  }
  await connection.close()
  await t.throwsAsync(room.set({}), { instanceOf: NotConnected })
  await t.throwsAsync(connection.presence('late').ready, { instanceOf: NotConnected })
})

test('rooms and topic filters count towards the same per-connection limit', async (t) => {
  const { servers } = await one(t)
  const connection = await join(t, { servers })
  const rooms = Array.from({ length: 1_024 }, (_, k) => connection.presence(`room/${k}`))
  await Promise.all(rooms.map((room) => room.set({})))
  t.true(rooms.every(({ members }) => members.size === 1))
  t.throws(() => connection.presence('another'), { instanceOf: BadOption })
  t.throws(() => connection.subscribe('another'), { instanceOf: BadOption })
  await rooms[0]!.close()
  await connection.presence('another').set({})
})

test("a returning device sees a room's current members, and those updates do not make it skip missed messages that were published over HTTP", async (t) => {
  const { servers } = await one(t)
  await register({ servers, ...ann })
  const phone = { servers, ...ann, device: 'phone', window: 4 }
  const first = await join(t, phone)
  await first.subscribe('news', { durable: true }).ready
  await first.close()
  const theirs = (await join(t, { servers })).presence<number>('room')
  for (let k = 0; k < 20; k++) {
    // The server itself is the publisher of HTTP messages, as it is of room members.
    await fetch(`http://${servers}/publish?topic=news`, {
      method: 'POST',
      headers: json,
      body: JSON.stringify({ k }),
    })
    await theirs.set(k)
  }
  const connection = await join(t, phone)
  const news = connection.subscribe('news', { durable: true })
  const room = connection.presence<number>('room')
  const events = record(room)
  const heard: unknown[] = []
  for await (const { activity } of news) if (heard.push(activity['k']) === 20) break
  await room.ready
  await theirs.set(20)
  await until(() => events.length > 1, 'the change is seen')
  t.deepEqual(events, ['join 19', 'update 20'])
  t.deepEqual(heard, [...Array(20).keys()])
})
