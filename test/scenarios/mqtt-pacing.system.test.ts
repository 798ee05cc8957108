/** MQTT clients that publish faster than `--max-rate` stay connected, and get a PINGRESP only for a PINGREQ. */
import { fileURLToPath } from 'node:url'
import { eventually } from '@jwp/transport'
import test, { type ExecutionContext } from 'ava'
import { RawMqtt } from '../support/raw-mqtt.js'
import { RealCluster } from '../support/real-cluster.js'

const pahoBurst = fileURLToPath(new URL('../../support/paho-burst.py', import.meta.url))

async function start(t: ExecutionContext, rate: number) {
  const cluster = new RealCluster(t)
  await cluster.startClock()
  const { port } = await cluster.startServer('a', undefined, ['--max-rate', String(rate)])
  const watcher = new RawMqtt(t, port, 5)
  await watcher.connect()
  await watcher.subscribe('burst')
  return { cluster, port, watcher }
}

test('Paho stays connected with minutes of its messages queued, and each PINGRESP answers a PINGREQ', async (t) => {
  const { cluster, port, watcher } = await start(t, 10)
  const clients = ['0', '1'].map((qos) =>
    cluster.startCommand(`paho-${qos}`, 0, ['/usr/bin/python3', '-u', pahoBurst, String(port), qos]),
  )
  for (const paho of clients) {
    const lines = (): string[] => paho.printed().split('\n')
    await eventually('two pings are answered', () => lines().length > 4)
    t.deepEqual(lines().slice(0, 4), [
      'Sending PINGREQ',
      'Received PINGRESP',
      'Sending PINGREQ',
      'Received PINGRESP',
    ])
  }
  t.true(watcher.packets.length < 5_000)
  t.false(watcher.packets.some((it) => it.cmd === 'publish' && it.payload.toString() === 'will'))
})

test('a rate-limited client keeps receiving, since its acknowledgements are handled before its queued messages', async (t) => {
  const { port, watcher } = await start(t, 10)
  const client = new RawMqtt(t, port, 5)
  await client.connect({ properties: { receiveMaximum: 1 } })
  await client.subscribe('commands', { qos: 2 })
  client.send(...Array.from({ length: 20_000 }, () => client.publishPacket('burst', '')))
  for (const qos of [1, 2, 1] as const) {
    await watcher.publish('commands', 'on', { qos })
    const { messageId = 0 } = await client.take('publish')
    if (qos === 2) await client.send({ cmd: 'pubrec', messageId }).take('pubrel')
    client.send({ cmd: qos === 1 ? 'puback' : 'pubcomp', messageId })
  }
  t.true(watcher.packets.length < 20_000)
})

for (const [end, last] of [
  ['the end of the socket', ''],
  ['a malformed packet', 'c100'],
] as const)
  test(`a rate-limited client's buffered messages are published in order before ${end} takes effect`, async (t) => {
    const { port, watcher } = await start(t, 100)
    const client = new RawMqtt(t, port, 4)
    await client.connect({ keepalive: 2, will: { topic: 'burst', payload: Buffer.from('will') } })
    const texts = Array.from({ length: 500 }, (_, n) => String(n).padEnd(1_000))
    client.send(...texts.map((text) => client.publishPacket('burst', text)), last)
    if (last === '') client.socket.end()
    const messages = await watcher.messagesUntil('will')
    t.deepEqual(
      messages.map(({ payload }) => payload.toString()),
      texts,
    )
    t.deepEqual(client.packets, [])
  })

/** A client that has sent 500 messages and DISCONNECT, of which the server has published only a part. */
async function burstAndLeave(t: ExecutionContext, port: number, watcher: RawMqtt) {
  const client = new RawMqtt(t, port, 4)
  await client.connect({ clientId: 'cron', will: { topic: 'burst', payload: Buffer.from('will') } })
  const texts = Array.from({ length: 500 }, (_, n) => String(n).padEnd(1_000))
  client.send(...texts.map((text) => client.publishPacket('burst', text)), { cmd: 'disconnect' })
  client.socket.end()
  await eventually('the pacing has begun', () => watcher.packets.length > 150)
  return { client, texts }
}

for (const end of ['closed', 'reset'])
  test(`a reconnecting client waits until the messages of its ${end} connection are published`, async (t) => {
    const { port, watcher } = await start(t, 100)
    const { client, texts } = await burstAndLeave(t, port, watcher)
    if (end === 'reset') client.socket.destroy()
    const next = new RawMqtt(t, port, 4)
    await next.connect({ clientId: 'cron' })
    await next.publish('burst', 'next run')
    t.deepEqual(
      (await watcher.messagesUntil('next run')).map(({ payload }) => payload.toString()),
      texts,
    )
  })

test("a rate-limited client's buffered messages that are dropped by a session takeover at another server are counted and logged", async (t) => {
  const { cluster, port, watcher } = await start(t, 20)
  const other = await cluster.startServer('b', 'a')
  await burstAndLeave(t, port, watcher)
  await new RawMqtt(t, other.port, 4).connect({ clientId: 'cron' })
  const report = /dropped (\d+) waiting messages of the MQTT client "cron"/
  await eventually('the drop is logged', () => report.test(cluster.server('a').printed()))
  const dropped = Number(report.exec(cluster.server('a').printed())![1])
  t.is((await cluster.metrics('a'))['jwp_mqtt_dropped_total'], dropped)
  await watcher.publish('burst', 'end')
  const arrived = (await watcher.messagesUntil('end')).filter(({ payload }) => payload.length === 1_000)
  t.is(arrived.length + dropped, 500)
})
