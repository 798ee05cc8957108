/** Payloads of any bytes, with MQTT.js on the other side. */
import test, { type ExecutionContext } from 'ava'
import { connectAsync } from 'mqtt'
import { BadOption, payloadOf, type Broadcast } from '@jwp/client'
import { until } from '@jwp/transport'
import { addressOf, join, start, startTree } from '../support/real-tree.js'
import { ScriptedServer } from '../support/scripted-server.js'

const payloads = [
  ...['', 'ON', '{}', '{ }', '{"t": 21.0}', ' {"a":1}\n', '{"authenticated_user":"x"}', '{"text":"ON"}'],
  ...['{"a":{"authenticated_user":"é"}}', 'é"\\\n\u2028', '\ufeffa', Buffer.of(0, 255, 128)],
  Buffer.alloc(750 * 1_024, 0xfe),
].map((payload) => Buffer.from(payload as string))

const bytesOf = (messages: readonly Broadcast[]) => messages.map((each) => Buffer.from(payloadOf(each)))

/** Comparing large buffers byte by byte would stall the servers in this process. */
const hex = (buffers: readonly Buffer[]) => buffers.map((buffer) => buffer.toString('hex'))

async function setUp(t: ExecutionContext) {
  const server = await start()
  t.teardown(() => server.kill())
  const mqtt = await connectAsync({ host: '127.0.0.1', port: server.port, reconnectPeriod: 0 })
  t.teardown(() => void mqtt.end(true))
  const received: Buffer[] = []
  mqtt.on('message', (_topic, payload) => received.push(payload))
  await mqtt.subscribeAsync('a', { qos: 1 })
  return { address: addressOf(server), mqtt, received }
}

for (const scheme of ['', 'ws://'])
  test(`payloads arrive byte for byte in both directions, and in history (${scheme || 'TCP'})`, async (t) => {
    const { address, mqtt, received } = await setUp(t)
    const connection = await join(t, { servers: [scheme + address] })
    await Promise.all(payloads.map((payload) => connection.sendRaw('a', payload)))
    await until(() => received.length === payloads.length, 'all payloads')
    t.deepEqual(hex(received), hex(payloads))
    t.deepEqual(
      bytesOf((await connection.history('a', { after: 0, limit: 12 })).messages),
      payloads.slice(0, 12),
    )

    const subscription = connection.subscribe('b')
    await subscription.ready
    for (const payload of payloads) mqtt.publish('b', payload)
    const messages: Broadcast[] = []
    for await (const message of subscription) if (messages.push(message) === payloads.length) break
    t.deepEqual(hex(bytesOf(messages)), hex(payloads))
  })

test('an empty payload clears a retained message but "{}" does not, and the raw payload of a JSON message is its JSON text', async (t) => {
  const connection = await join(t, { servers: [(await setUp(t)).address] })
  await connection.sendRaw('r/cleared', 'ON', { retain: true })
  await connection.sendRaw('r/cleared', '', { retain: true })
  await connection.sendRaw('r/kept', '{}', { retain: true })
  await connection.send({ text: 'ON' }, { topic: 'r/activity', retain: true })
  const messages: Broadcast[] = []
  for await (const message of connection.subscribe('r/#')) if (messages.push(message) === 2) break
  t.deepEqual(bytesOf(messages).map(String).sort(), ['{"text":"ON"}', '{}'])
})

test('raw payloads and JSON messages keep their order across a failover', async (t) => {
  const [root, child] = await startTree(2)
  t.teardown(() => root!.kill())
  const subscription = (await join(t, { servers: [addressOf(root!)] })).subscribe('a')
  await subscription.ready
  const connection = await join(t, { servers: [addressOf(child!)] })
  const texts = Array.from({ length: 200 }, (_, n) => String(n))
  const sent = Promise.all(
    texts.map((text, n) =>
      n % 3 ? connection.sendRaw('a', text) : connection.send({ text }, { topic: 'a' }),
    ),
  )
  setImmediate(() => child!.kill())
  await sent
  const heard: unknown[] = []
  for await (const { activity } of subscription) if (heard.push(activity['text']) === texts.length) break
  t.deepEqual(heard, texts)
})

test('a raw publish fails with a clear error if its arguments are invalid', async (t) => {
  const server = await ScriptedServer.start()
  t.teardown(() => server.stop())
  const connection = await join(t, { servers: [server.address] })
  await t.throwsAsync(connection.sendRaw('a/#', 'ON'), { instanceOf: BadOption, message: /invalid topic/ })
  await t.throwsAsync(connection.sendRaw('a', {} as never), { instanceOf: BadOption, message: /use send/ })
  await t.throwsAsync(connection.sendRaw('a', new Uint8Array(768_001)), { message: /exceeds 768000 bytes/ })
})

test('HTTP publishes application/octet-stream as it is, once per idempotency key', async (t) => {
  const { address, received } = await setUp(t)
  const post = async (body: string | Uint8Array, key: string, query = '?topic=a', type = 'octet-stream') => {
    const headers = { 'content-type': `application/${type}`, 'idempotency-key': key }
    return (await fetch(`http://${address}/publish${query}`, { method: 'POST', headers, body })).status
  }
  t.deepEqual([await post('ON', 'k'), await post('ON', 'k'), await post('OFF', 'k')], [200, 200, 422])
  t.is(await post('{"text":"ON"}', 'k', '?topic=a', 'json'), 422)
  t.is(await post('ON', 'no topic', ''), 400)
  for (const [k, payload] of payloads.entries()) t.is(await post(payload, String(k)), 200)
  await until(() => received.length > payloads.length, 'all payloads')
  t.deepEqual(hex(received), hex([Buffer.from('ON'), ...payloads]))
})
