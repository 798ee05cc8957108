/** Whatever a server accepts, the library can read, on every path. Only MQTT clients publish such large messages. */
import { createHash, randomBytes } from 'node:crypto'
import {
  connect,
  payloadOf,
  register,
  type Broadcast,
  type Connection,
  type ConnectOptions,
} from '@jwp/client'
import { eventually } from '@jwp/transport'
import test, { type ExecutionContext } from 'ava'
import { connectAsync } from 'mqtt'
import { startChromium } from '../support/chromium.js'
import { addressOfPage, pageFlags } from '../support/listener-page.js'
import { RealCluster } from '../support/real-cluster.js'
import { buildOf } from '../support/releases.js'

const mebibyte = 1_048_576
const digestOf = (payload: Uint8Array): string => createHash('sha256').update(payload).digest('hex')
const digestIn = (message: Broadcast): string => digestOf(payloadOf(message))

const payloads = [
  randomBytes(1_700_000),
  // Escaping makes these two several times as long, and the second is stored twice: as JSON and as it was published.
  Buffer.alloc(3 * mebibyte, '\u0001'),
  Buffer.from(`{\n"text":"${'\u2028'.repeat(mebibyte)}"}`),
  // A packet of exactly 16 MiB.
  randomBytes(16 * mebibyte - 12),
]
const digests = payloads.map(digestOf)

interface Setup {
  readonly cluster: RealCluster
  readonly port: number
  readonly open: (options?: ConnectOptions) => Promise<Connection>
  readonly publish: (some?: readonly Buffer[]) => Promise<void>
}

async function begin(t: ExecutionContext): Promise<Setup> {
  const cluster = new RealCluster(t)
  const { port } = await cluster.startServer('a', undefined, ['--mqtt-max-packet', '16MiB', ...pageFlags])
  const mqtt = await connectAsync({ host: '127.0.0.1', port, reconnectPeriod: 0 })
  t.teardown(() => void mqtt.end(true))
  mqtt.on('error', () => undefined)
  const open: Setup['open'] = async (options) => {
    const connection = await connect({ servers: `localhost:${port}`, broadcasts: false, ...options })
    t.teardown(() => connection.close({ now: true }))
    return connection.on('gap', (gap) => t.fail(JSON.stringify(gap)))
  }
  const publish: Setup['publish'] = async (some = payloads) => {
    for (const payload of some) await mqtt.publishAsync('big', payload, { qos: 1, retain: true })
  }
  return { cluster, port, open, publish }
}

async function readAll(messages: AsyncIterable<Broadcast>): Promise<string[]> {
  const read: string[] = []
  for await (const message of messages) if (read.push(digestIn(message)) === payloads.length) break
  return read
}

test.serial('large messages reach subscriptions, backlogs, replays, history, SSE and the CLI', async (t) => {
  const { cluster, port, open, publish } = await begin(t)
  const ann = { username: 'ann', secret: 'horse' }
  await register({ servers: `localhost:${port}`, ...ann })
  const leaving = await open({ ...ann, device: 'phone' })
  await leaving.subscribe('big', { durable: true }).ready
  await leaving.close()
  const live = (await open()).subscribe('big')
  await live.ready
  await publish()
  t.deepEqual(await readAll(live), digests)
  t.deepEqual(
    await readAll((await open({ ...ann, device: 'phone' })).subscribe('big', { durable: true })),
    digests,
  )
  for (const servers of [`localhost:${port}`, `ws://localhost:${port}/`]) {
    const reader = await open({ servers })
    t.deepEqual(await readAll(reader.subscribe('big', { from: { last: 10 } })), digests)
    t.is(digestIn((await reader.retained('big'))!), digests.at(-1)!)
    let page = await reader.history('big')
    const history = page.messages.map(digestIn)
    while (page.more) {
      page = await reader.history('big', { before: page.cursor })
      history.unshift(...page.messages.map(digestIn))
    }
    t.deepEqual(history, digests)
  }

  const largest = `"base64":"${payloads.at(-1)!.toString('base64')}"`
  const { body } = await fetch(`http://localhost:${port}/events?topic=big`)
  const parts: string[] = []
  for await (const part of body!.pipeThrough(new TextDecoderStream()))
    if (parts.push(part) > 2 && part.includes('\n')) break
  t.true(parts.join('').includes(largest))
  const sub = cluster.start('sub', 0, ['sub', 'big', '--json', '--count', '1', '-rp', String(port)])
  t.is(await sub.ended, 0)
  t.true(sub.printed().includes(largest))
})

test.serial('large messages run as jobs, and can be read as dead letters', async (t) => {
  const { open, publish } = await begin(t)
  const worker = await open()
  const jobs: string[] = []
  const refused: string[] = []
  worker.on('warning', (text) => refused.push(text))
  await worker.consume('big', { group: 'works', concurrency: 4 }, (job) => jobs.push(digestIn(job)))
  await worker.consume('big', { group: 'fails', maxAttempts: 1 }, () => Promise.reject(new Error('refused')))
  const dead = (await open()).subscribe('$dead/#')
  await dead.ready
  await publish()
  t.deepEqual(await readAll(dead), digests)
  await eventually('all jobs have run', () => jobs.length >= payloads.length)
  t.deepEqual(jobs, digests)
  t.deepEqual(refused, Array(4).fill('attempt 1 at a job of the group fails has failed: refused'))
})

test.serial('large messages reach a page, whose console tells of a warning without a listener', async (t) => {
  const { port, publish } = await begin(t)
  await publish()
  const page = await (await startChromium(t)).newPage()
  await page.goto(addressOfPage(port))
  const warned = page.waitForEvent('console', (message) => message.type() === 'warning')
  const read = await page.evaluate(`(async () => {
    const { connect, payloadOf } = await import('/client.js')
    const connection = await connect({})
    await connection.consume('job', { group: 'g', maxAttempts: 1 }, () => Promise.reject(new Error('no')))
    await connection.send({}, { topic: 'job' })
    const read = []
    for await (const message of connection.subscribe('big', { from: { last: 10 } })) {
      const digest = new Uint8Array(await crypto.subtle.digest('SHA-256', payloadOf(message)))
      const hex = Array.from(digest, (byte) => byte.toString(16).padStart(2, '0')).join('')
      if (read.push(hex) === ${payloads.length}) return read
    }
  })()`)
  t.deepEqual(read, digests)
  t.is((await warned).text(), 'JwpWarning: attempt 1 at a job of the group g has failed: no')
})

test.serial('the library of 1e06946f reports a gap for a large message, and reads on', async (t) => {
  const released = (await import((await buildOf('1e06946f')).client)) as { connect: typeof connect }
  const { port, publish } = await begin(t)
  const connection = await released.connect({ servers: `localhost:${port}` })
  t.teardown(() => connection.close({ now: true }))
  const gap = new Promise((resolve) => connection.once('gap', resolve))
  const subscription = connection.subscribe('big')
  await subscription.ready
  await publish([payloads[0]!, Buffer.from('small')])
  t.like(await subscription[Symbol.asyncIterator]().next(), { value: { activity: { text: 'small' } } })
  t.like(await gap, { missed: 1 })
})
