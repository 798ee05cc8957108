/** What the real `mosquitto_sub` makes of the server's packets. */
import { connect } from '@jwp/client'
import { eventually } from '@jwp/transport'
import test from 'ava'
import { RawMqtt } from '../support/raw-mqtt.js'
import { RealCluster } from '../support/real-cluster.js'

test.serial('mosquitto_sub stays connected through strings that it takes as malformed', async (t) => {
  const cluster = new RealCluster(t)
  const a = await cluster.startServer('a')
  const library = await connect({ servers: [`localhost:${a.port}`] })
  t.teardown(() => library.close({ now: true }))
  const publisher = new RawMqtt(t, a.port, 5)
  await publisher.connect()
  const properties = { contentType: 'a\u0001', responseTopic: 'r\u007f', userProperties: { k: '1\n2' } }
  const publishAll = async (text: string, retain: boolean): Promise<void> => {
    t.is(await publisher.publish('t/\uffff', 'skipped', { retain }), 0)
    await library.send({ skipped: true }, { topic: 't/\u{1fffe}', retain })
    const dying = new RawMqtt(t, a.port, 5)
    await dying.connect({ will: { topic: 't/\ufdd0', payload: Buffer.from('skipped'), retain } })
    await dying.disconnect({ reasonCode: 4 })
    t.is(await publisher.publish('t/a', text, { retain, properties }), 0)
  }
  await publishAll('retained', true)
  const subscribers = [
    ['mqttv31', '1', ''],
    ['mqttv311', '0', ''],
    ['mqttv5', '0', 'a\ufffd k:1\ufffd2'],
    ['mqttv5', '2', 'a\ufffd k:1\ufffd2'],
  ].map(([version, qos, expected]) => {
    const options = ['-p', String(a.port), '-V', version!, '-q', qos!, '-t', 't/#', '-F', '%t %p %R%C %P']
    const program = cluster.startCommand('mosquitto_sub', 0, ['mosquitto_sub', '-h', '127.0.0.1', ...options])
    const lines = (): string[] => program.printed().split('\n').slice(0, -1)
    return { lines: () => lines().map((line) => line.trim()), expected }
  })
  const untilAllHave = (count: number) =>
    eventually(`${count} messages each`, () => subscribers.every(({ lines }) => lines().length >= count))
  await untilAllHave(1)
  await publishAll('live', false)
  await untilAllHave(2)
  for (const { lines, expected } of subscribers)
    t.deepEqual(lines(), [`t/a retained ${expected}`.trim(), `t/a live ${expected}`.trim()])
  t.regex(a.printed(), /sent no MQTT subscriber a message on/)
})
