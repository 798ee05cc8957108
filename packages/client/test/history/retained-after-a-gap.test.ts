import test from 'ava'
import { register } from '@jwp/client'
import { until } from '@jwp/transport'
import { take } from '../support/device.js'
import { addressOf, join, start } from '../support/real-tree.js'

test('a subscriber that was offline beyond the retention gets the current retained messages', async (t) => {
  const server = await start(undefined, { retentionMs: 1_000, backlogMs: 0 })
  t.teardown(() => server.kill())
  const servers = addressOf(server)
  const publisher = await join(t, { servers })
  await publisher.send({ k: 'on' }, { topic: 'lamp/a', retain: true })
  const account = { servers, username: 'ann' }
  await register({ ...account, secret: 'horse' })
  // A reconnect waits for this promise, which lets the test keep the client offline.
  let secret = Promise.resolve('horse')
  const relay = await start(server, { retentionMs: 1_000 })
  const reader = await join(t, { ...account, servers: addressOf(relay), secret: () => secret })
  const gaps: unknown[] = []
  reader.on('gap', (gap) => gaps.push(gap))
  const lamps = reader.subscribe('lamp/+')[Symbol.asyncIterator]()
  t.like(await lamps.next(), { value: { activity: { k: 'on' } } })
  let comeBack = (): void => undefined
  secret = new Promise((resolve) => (comeBack = () => resolve('horse')))
  relay.kill()
  const { index } = await publisher.send({ k: 'off' }, { topic: 'lamp/a', retain: true })
  await until(() => server.status().log.first > index!, 'the retention')
  comeBack()
  t.like(await lamps.next(), { value: { activity: { k: 'off' }, past: 'retained' } })
  await publisher.send({ k: 'live' }, { topic: 'lamp/b' })
  t.deepEqual(await take({ [Symbol.asyncIterator]: () => lamps }, 1), ['live'])
  t.is(gaps.length, 1)
})
