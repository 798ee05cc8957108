/** Neither a server that is cut off, and declares all others gone, nor a rolling restart publishes false wills. */
import { setTimeout as sleep } from 'node:timers/promises'
import { eventually } from '@jwp/transport'
import test, { type ExecutionContext } from 'ava'
import { connectAsync, type MqttClient } from 'mqtt'
import { RawMqtt } from '../support/raw-mqtt.js'
import { availableMode, RealCluster } from '../support/real-cluster.js'

/** Each server has one client, whose will is the server's letter. */
async function startCluster(t: ExecutionContext, grace: string, graceAtC = grace, mode = {}) {
  const cluster = new RealCluster(t, { ...mode, productTimeouts: true })
  await cluster.startClock()
  const clients = new Map<string, RawMqtt>()
  for (const letter of 'abc') {
    const { port } = await cluster.startServer(letter, letter === 'a' ? undefined : 'a', [
      '--mqtt-will-grace',
      letter === 'c' ? graceAtC : grace,
    ])
    const client = new RawMqtt(t, port, 5)
    await client.connect({ will: { topic: 'wills', payload: Buffer.from(letter), qos: 1 } })
    await client.subscribe('wills')
    clients.set(letter, client)
  }
  const signal = (letters: string, name: NodeJS.Signals) => {
    for (const letter of letters) cluster.server(letter).child.kill(name)
  }
  const willsAt = async (letter: string) => {
    await clients.get(letter)!.publish('wills', `end ${letter}`)
    const messages = await clients.get(letter)!.messagesUntil(`end ${letter}`)
    return messages.map(({ payload }) => payload.toString()).filter((text) => !text.startsWith('end'))
  }
  return { cluster, clients, signal, willsAt }
}

test.serial('freezing the root for less than the grace period publishes no will', async (t) => {
  const { cluster, signal, willsAt } = await startCluster(t, '60s')
  signal('a', 'SIGSTOP')
  await cluster.untilOneTree('b', 'c')
  signal('a', 'SIGCONT')
  await cluster.untilOneTree('a', 'b', 'c')
  for (const letter of 'abc') t.deepEqual(await willsAt(letter), [], letter)
})

for (const [frozen, others] of [
  ['a', 'bc'],
  ['c', 'ab'],
] as const)
  test.serial(
    `freezing server ${frozen} for between one and three grace periods publishes no will`,
    async (t) => {
      const { cluster, signal, willsAt } = await startCluster(t, '5s')
      signal(frozen, 'SIGSTOP')
      await cluster.untilOneTree(...others)
      // This sleep is the duration of the fault under test.
      await sleep(7_000)
      signal(frozen, 'SIGCONT')
      await cluster.untilOneTree('a', 'b', 'c')
      for (const letter of 'abc') t.deepEqual(await willsAt(letter), [], letter)
    },
  )

test.serial(
  "freezing a server beyond its grace periods publishes only its own clients' wills, and disconnects them",
  async (t) => {
    const { cluster, clients, signal, willsAt } = await startCluster(t, '2s')
    signal('c', 'SIGSTOP')
    for (const letter of 'ab') t.is(await clients.get(letter)!.text(), 'c')
    signal('c', 'SIGCONT')
    await cluster.untilOneTree('a', 'b', 'c')
    t.is(await clients.get('c')!.closed(), 0x80)
    for (const letter of 'ab') t.deepEqual(await willsAt(letter), [], letter)
  },
)

test.serial(
  'wills published by a partitioned server are discarded when it rejoins the side with the longer log',
  async (t) => {
    const { cluster, clients, signal } = await startCluster(t, '60s', '100ms', availableMode)
    const watcher = new RawMqtt(t, cluster.server('a').port, 5)
    await watcher.connect()
    await watcher.subscribe('wills')
    // To c, this is a partition.
    signal('ab', 'SIGSTOP')
    t.deepEqual([await clients.get('c')!.text(), await clients.get('c')!.text()].sort(), ['a', 'b'])
    signal('c', 'SIGSTOP')
    signal('ab', 'SIGCONT')
    await cluster.untilOneTree('a', 'b')
    // The longer log wins the merge.
    for (let n = 0; n < 50; n++) await clients.get('a')!.publish('traffic', 'x')
    signal('c', 'SIGCONT')
    await cluster.untilOneTree('a', 'b', 'c')
    await eventually('c has a parent', async () => (await cluster.status('c'))?.role === 'child')
    // Since c's subscriber got their wills, both clients are made to announce themselves again.
    for (const letter of 'ab') await clients.get(letter)!.closed()
    await watcher.publish('wills', 'end')
    t.deepEqual(
      (await watcher.messagesUntil('end')).map(({ payload }) => payload.toString()),
      [],
    )
  },
)

test.serial(
  'a drain and a shutdown publish only the wills of the MQTT.js devices that do not return',
  async (t) => {
    const cluster = new RealCluster(t)
    await cluster.startClock()
    const ports: number[] = []
    for (const letter of 'abc') {
      const flags = ['--mqtt-will-grace', '8s']
      ports.push((await cluster.startServer(letter, letter === 'a' ? undefined : 'a', flags)).port)
    }
    await cluster.untilOneTree('a', 'b', 'c')
    const watcher = new RawMqtt(t, ports[2]!, 5)
    await watcher.connect()
    await watcher.subscribe('wills/#')
    const connectDevice = async (name: string, protocolVersion: 4 | 5, clean: boolean, route: number[]) => {
      const device = await connectAsync({
        servers: route.map((port) => ({ host: '127.0.0.1', port })),
        clientId: name,
        protocolVersion,
        clean,
        reconnectPeriod: route.length > 1 ? 100 : 0,
        will: { topic: `wills/${name}`, payload: Buffer.from(name), qos: 1 },
        ...(protocolVersion === 5 && !clean && { properties: { sessionExpiryInterval: 3_600 } }),
      })
      device.on('error', () => undefined)
      t.teardown(() => device.endAsync(true))
      return device
    }
    const healthy: MqttClient[] = []
    for (const version of [4, 5] as const)
      for (const clean of [true, false])
        healthy.push(await connectDevice(`healthy-${version}-${clean}`, version, clean, ports))
    await connectDevice('drained', 4, true, [ports[0]!])
    await connectDevice('stopped', 5, false, [ports[1]!])
    const areAt = (port: number) => (): boolean =>
      healthy.every(({ connected, options }) => connected && options.port === port)

    const drain = cluster.start('drain', 0, ['drain', String(ports[0]), '--exit'])
    t.is(await drain.ended, 0, drain.printed())
    await eventually('the devices are at b', areAt(ports[1]!))
    cluster.server('b').child.kill('SIGTERM')
    await eventually('the devices are at c', areAt(ports[2]!))

    // Any false will would be due no later than the second of these.
    t.deepEqual([await watcher.text(), await watcher.text()], ['drained', 'stopped'])
    await watcher.publish('wills/end', 'end')
    t.deepEqual(await watcher.messagesUntil('end'), [])
  },
)
