/**
 * Read permission is revoked and restored. A subscription gets a message only if it has permission both at publication
 * and at delivery.
 */
import test from 'ava'
import { NotAllowed, register, type Subscription } from '@jwp/client'
import type { RunningServer } from '@jwp/server'
import { addressOf, join, start } from '../support/real-tree.js'

const operatorToken = 'only operators know this'
const ann = { username: 'ann', secret: 'horse' }

async function rule(server: RunningServer, verdict: 'deny' | 'default'): Promise<void> {
  const answer = await fetch(`http://${addressOf(server)}/access`, {
    method: 'POST',
    headers: { authorization: `Bearer ${operatorToken}` },
    body: JSON.stringify({ who: 'everyone', may: 'subscribe', filter: 'room', verdict }),
  })
  if (answer.status !== 200) throw new Error(await answer.text())
}

async function readUpTo(subscription: Subscription, last: string): Promise<unknown[]> {
  const heard: unknown[] = []
  for await (const { activity } of subscription) {
    heard.push(activity['text'])
    if (activity['text'] === last) break
  }
  return heard
}

test('a durable subscription resumes automatically when its permission is restored', async (t) => {
  const server = await start(undefined, { operatorToken })
  t.teardown(() => server.kill())
  const servers = addressOf(server)
  await register({ servers, ...ann })
  const publisher = await join(t, { servers })
  const say = (text: string): Promise<unknown> => publisher.send({ text }, { topic: 'room' })
  const phone = { servers, ...ann, device: 'phone' }
  const first = await join(t, phone)
  const warnings: string[] = []
  first.on('warning', (text) => warnings.push(text))
  const room = first.subscribe('room', { durable: true })
  await room.ready
  await say('one')
  await rule(server, 'deny')
  await say('secret')
  await rule(server, 'default')
  await say('two')
  t.deepEqual(await readUpTo(room, 'two'), ['one', 'two'])
  t.deepEqual(warnings, ['ann may not read room now: delivery is suspended until access is restored'])

  await first.close()
  await say('three')
  await rule(server, 'deny')
  await say('secret')
  const second = await join(t, phone)
  const again = second.subscribe('room', { durable: true })
  await rule(server, 'default')
  await say('four')
  t.deepEqual(await readUpTo(again, 'four'), ['four'], 'its backlog was forbidden when it logged in')
})

test('further subscriptions to a denied durable filter also wait for permission, and do not end the first', async (t) => {
  const server = await start(undefined, { operatorToken })
  t.teardown(() => server.kill())
  const servers = addressOf(server)
  await register({ servers, ...ann })
  const phone = await join(t, { servers, ...ann, device: 'phone' })
  const rooms = [phone.subscribe('room', { durable: true })]
  await rooms[0]!.ready
  await rule(server, 'deny')
  rooms.push(phone.subscribe('room', { durable: true }), phone.subscribe('room'))
  await Promise.all(rooms.map(({ ready }) => ready))
  await rule(server, 'default')
  await phone.send({ text: 'one' }, { topic: 'room' })
  for (const room of rooms) t.deepEqual(await readUpTo(room, 'one'), ['one'])
})

test('a subscriber that reconnects after its permission was withdrawn gets nothing more of the topic', async (t) => {
  const root = await start(undefined, { operatorToken })
  const home = await start(root, { operatorToken })
  t.teardown(() => {
    for (const server of [root, home]) server.kill()
  })
  const publisher = await join(t, { servers: addressOf(root) })
  const say = (text: string): Promise<unknown> => publisher.send({ text }, { topic: 'room' })
  const reader = await join(t, { servers: addressOf(home), maxBuffered: 1 })
  const room = reader.subscribe('room')
  await room.ready
  const texts = Array.from({ length: 3 }, (_, k) => `${k}`)
  // The reader buffers one message and then pauses, so it does not yet notice that its server is dead.
  for (const text of texts) await say(text)
  home.kill()
  await say('last')
  await rule(root, 'deny')
  await say('secret')
  const heard: unknown[] = []
  await t.throwsAsync(
    async () => {
      for await (const { activity } of room) heard.push(activity['text'])
    },
    { instanceOf: NotAllowed },
  )
  t.deepEqual(heard, texts.slice(0, heard.length), 'only what the first server had sent')
})
