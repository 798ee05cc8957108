/** Large MQTT messages and copies per Subscription Identifier, during an upgrade from release fde71e2d. */
import { randomBytes } from 'node:crypto'
import { eventually } from '@jwp/transport'
import test from 'ava'
import { RawMqtt, type ConnectFields, type Version } from '../support/raw-mqtt.js'
import { RealCluster } from '../support/real-cluster.js'
import { buildOf } from '../support/releases.js'

test('large MQTT messages are refused, and persistent sessions get one copy, until the feature level is 7', async (t) => {
  const cluster = new RealCluster(t)
  const { jwp: program } = await buildOf('fde71e2d')
  await cluster.startServer('a', undefined, [], { program })
  const b = await cluster.startServer('b', 'a')
  const open = async (version: Version, fields: ConnectFields = {}) => {
    const client = new RawMqtt(t, b.port, version)
    await client.connect(fields)
    return client
  }
  const [publisher, clean] = [await open(5), await open(5)]
  const persistent = await open(5, {
    clientId: 'flow',
    clean: false,
    properties: { sessionExpiryInterval: 600 },
  })
  for (const client of [clean, persistent])
    for (const [k, filter] of ['t/a', 't/+'].entries())
      await client.subscribe(filter, { qos: 1 }, { subscriptionIdentifier: k + 1 })
  const copies = async () => {
    for (const name of ['a', 'end']) await publisher.publish(`t/${name}`, name)
    const messages = await Promise.all([clean, persistent].map((client) => client.messagesUntil('end')))
    return messages.map(({ length }) => length)
  }
  t.deepEqual(await copies(), [2, 1])

  const payload = randomBytes(1_900_000)
  t.is(await publisher.publish('big', payload), 0x97)
  const older = await open(4)
  await older.send(older.publishPacket('big', payload, { qos: 1 })).closed()
  t.deepEqual(older.packets, [])
  await eventually('the reason is logged', () =>
    /1900000 bytes is too large to store: .*jwp level 7/.test(b.printed()),
  )

  await cluster.kill('a')
  await cluster.untilOneTree('b')
  const a = await cluster.startServer('a', 'b')
  const level = cluster.start('level', 0, ['level', '7', '-rp', String(b.port)])
  t.is(await level.ended, 0, level.printed())
  t.deepEqual(await copies(), [2, 2])
  t.is(await publisher.publish('big', payload, { retain: true }), 0)
  const reader = new RawMqtt(t, a.port, 4)
  await reader.connect()
  await reader.subscribe('big')
  t.true(payload.equals((await reader.take('publish')).payload as Buffer))
})
