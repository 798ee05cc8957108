/** Whatever fits `--mqtt-max-packet` is delivered and stored, on every path that a message can take. */
import { createHash, randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { join } from 'node:path'
import { connect as connectLibrary, payloadOf, type Broadcast } from '@jwp/client'
import { eventually } from '@jwp/transport'
import test, { type ExecutionContext } from 'ava'
import { connect, type IClientOptions } from 'mqtt'
import { RawMqtt } from '../support/raw-mqtt.js'
import type { JwpProcess } from '../support/loopback-cluster.js'
import { RealCluster } from '../support/real-cluster.js'

const mebibyte = 1_048_576
const largest = ['--mqtt-max-packet', '16MiB']
const session = { clientId: 'history', clean: false }
const digestOf = (payload: Uint8Array): string => createHash('sha256').update(payload).digest('hex')
/** A payload that makes a 3.1.1 PUBLISH at QoS 1 or 2, to a topic of three bytes, exactly this long. */
const filling = (packetBytes: number): Buffer =>
  randomBytes(packetBytes - (packetBytes > 2 * mebibyte ? 12 : 11))

async function open(t: ExecutionContext, { port }: JwpProcess, options: IClientOptions = {}) {
  const mqtt = connect({ host: '127.0.0.1', port, reconnectPeriod: 0, ...options })
  t.teardown(() => void mqtt.end(true))
  const digests: string[] = []
  mqtt.on('message', (_topic, payload) => digests.push(digestOf(payload))).on('error', () => undefined)
  await once(mqtt as never, 'connect')
  const take = (count: number) =>
    eventually(`${count} messages`, () => digests.length >= count && digests.splice(0))
  return { mqtt, take }
}

async function retainedAt(t: ExecutionContext, server: JwpProcess, topic: string): Promise<string[]> {
  const { mqtt, take } = await open(t, server)
  await mqtt.subscribeAsync(topic, { qos: 1 })
  return take(1)
}

test.serial('by default, any packet of 2 MiB is delivered, to the library too', async (t) => {
  const cluster = new RealCluster(t)
  const a = await cluster.startServer('a')
  const b = await cluster.startServer('b', 'a')
  const publisher = await open(t, a)
  const subscriber = await open(t, b)
  await subscriber.mqtt.subscribeAsync('big', { qos: 2 })
  const read = async () => {
    const library = await connectLibrary({ servers: [`localhost:${b.port}`], broadcasts: false })
    t.teardown(() => library.close({ now: true }))
    const missed: number[] = []
    library.on('gap', (gap) => missed.push(gap.missed))
    const subscription = library.subscribe('#')
    await subscription.ready
    return {
      missed,
      next: async () => (await subscription[Symbol.asyncIterator]().next()).value as Broadcast,
    }
  }
  const live = await read()
  const payloads = [
    randomBytes(1_900_000),
    Buffer.alloc(2_000_000),
    Buffer.alloc(2_000_000, '"'),
    filling(2 * mebibyte),
  ]
  for (const payload of payloads) await publisher.mqtt.publishAsync('big', payload, { qos: 1, retain: true })
  t.deepEqual(await subscriber.take(4), payloads.map(digestOf))
  const response = await fetch(`http://127.0.0.1:${b.port}/retained?topic=big`)
  t.is(digestOf(new Uint8Array(await response.arrayBuffer())), digestOf(payloads[3]!))

  const late = await read()
  await publisher.mqtt.publishAsync('end', 'small', { qos: 1 })
  for (const payload of payloads) t.is(digestOf(payloadOf(await live.next())), digestOf(payload))
  t.is(digestOf(payloadOf(await late.next())), digestOf(payloads[3]!))
  for (const { next } of [live, late]) t.like(await next(), { topic: 'end' })
  t.deepEqual([live.missed, late.missed], [[], []])

  for (const version of [4, 5] as const) {
    const client = new RawMqtt(t, a.port, version)
    await client.connect()
    client.send(client.publishPacket('big', filling(2 * mebibyte + 2), { qos: 1 }))
    t.is(await client.closed(), version === 5 ? 0x95 : undefined)
    t.false(client.packets.some(({ cmd }) => cmd === 'puback'))
  }
})

test.serial(
  'packets of 16 MiB survive a failover, the history, a snapshot, a restart and a backup',
  async (t) => {
    const cluster = new RealCluster(t)
    const flags = (letter: string) => [
      ...largest,
      '--retention-bytes',
      '1MiB',
      '--data',
      join(cluster.folder, letter),
    ]
    const jwp = async (...argv: string[]) => t.is(await cluster.start(argv[0]!, 0, argv).ended, 0)
    await cluster.startClock()
    await cluster.startServer('a', undefined, flags('a'))
    const b = await cluster.startServer('b', 'a', flags('b'))
    await jwp('retention', 'set', 'big', '--age', '1h', '-rp', String(b.port))
    const offline = await open(t, b, session)
    await offline.mqtt.subscribeAsync('big', { qos: 2 })
    await offline.mqtt.endAsync()
    const publisher = await open(t, b, { protocol: 'ws' })
    const devices = Array.from({ length: 40_000 }, (_, k) => ({ id: k, name: 'Küche', unit: '°C' }))
    const payloads = [
      Buffer.from(JSON.stringify({ devices }, null, 2)),
      filling(16 * mebibyte),
      filling(16 * mebibyte),
    ]
    await Promise.all(
      payloads.map((payload) => publisher.mqtt.publishAsync('big', payload, { qos: 2, retain: true })),
    )
    const digests = payloads.map(digestOf)

    await cluster.kill('a')
    await cluster.untilOneTree('b')
    await publisher.mqtt.publishAsync('other', 'x'.repeat(1_500_000), { qos: 1 })
    const hasHistory = (letter: string) =>
      eventually(`the history at ${letter}`, async () => {
        const { history } = (await cluster.status(letter))!
        return history!.messages >= 3 && history!.toCopy === 0
      })
    await hasHistory('b')
    const c = await cluster.startServer('c', 'b', flags('c'))
    t.deepEqual(await retainedAt(t, c, 'big'), digests.slice(-1))
    await hasHistory('c')

    await cluster.kill('b')
    await cluster.untilOneTree('c')
    c.child.kill('SIGTERM')
    await c.ended
    const file = join(cluster.folder, 'backup')
    await jwp('backup', file, '-rp', String((await cluster.startServer('c', undefined, flags('c'))).port))
    t.deepEqual(await (await open(t, cluster.server('c'), session)).take(3), digests)
    await cluster.kill('c')
    await jwp('restore', file, '--data', join(cluster.folder, 'r'))
    const restored = await cluster.startServer('r', undefined, flags('r'))
    t.deepEqual(await retainedAt(t, restored, 'big'), digests.slice(-1))
    const page = await fetch(`http://127.0.0.1:${restored.port}/history?topic=big&limit=1`)
    const { messages } = (await page.json()) as { messages: { activity: { base64: string } }[] }
    t.is(digestOf(Buffer.from(messages[0]!.activity.base64, 'base64')), digests.at(-1)!)
    await hasHistory('r')
  },
)

test.serial('a session gets a message of 16 MiB that only another server has kept', async (t) => {
  const cluster = new RealCluster(t)
  const flags = [...largest, '--retention-bytes', '1MiB', '--history-bytes']
  const a = await cluster.startServer('a', undefined, [...flags, '256KiB'])
  await cluster.startServer('b', 'a', [...flags, '256MiB'])
  const offline = await open(t, a, session)
  await offline.mqtt.subscribeAsync('big', { qos: 1 })
  await offline.mqtt.endAsync()
  const { mqtt } = await open(t, a)
  const payload = filling(16 * mebibyte)
  await mqtt.publishAsync('big', payload, { qos: 1 })
  const { last } = (await cluster.status('a'))!.log
  await mqtt.publishAsync('other', 'x'.repeat(1_500_000), { qos: 1 })
  await eventually('a has dropped it', async () => {
    const { log, history } = (await cluster.status('a'))!
    return log.first > last && history!.messages === 0
  })
  t.deepEqual(await (await open(t, a, session)).take(1), [digestOf(payload)])
})
