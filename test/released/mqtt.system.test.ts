/** MQTT bridges and `$SYS` topics in a cluster with servers of release 2d5258b8, which support neither. */
import { join } from 'node:path'
import { eventually } from '@jwp/transport'
import test from 'ava'
import { connectAsync, type IClientOptions } from 'mqtt'
import { RealCluster } from '../support/real-cluster.js'
import { buildOf } from '../support/releases.js'

const state = '$SYS/broker/connection/site/state'

test("a root of an older release orders and stores an MQTT bridge's state message, and publishes its will", async (t) => {
  const cluster = new RealCluster(t)
  const { jwp: program } = await buildOf('2d5258b8')
  const flags = ['--mqtt-will-grace', '1s']
  const startOld = () =>
    cluster.startServer('a', undefined, [...flags, '--data', join(cluster.folder, 'a')], { program })
  const a = await startOld()
  const [b, c] = await Promise.all(['b', 'c'].map((letter) => cluster.startServer(letter, 'a', flags)))
  const open = async (port: number, filters: string[], options: IClientOptions = {}) => {
    const client = await connectAsync({ host: '127.0.0.1', port, reconnectPeriod: 0, ...options })
    t.teardown(() => void client.end(true))
    client.on('error', () => undefined)
    const seen: string[] = []
    client.on('message', (topic, payload) => seen.push(`${topic} ${payload.toString()}`))
    await client.subscribeAsync(filters, { qos: 1 })
    const until = (start: string) => eventually(start, () => seen.some((each) => each.startsWith(start)))
    return { client, seen, until }
  }
  const [old, dashboard] = [await open(a.port, ['#']), await open(c!.port, ['$SYS/#'])]
  const bridge = await open(b!.port, ['site/#'], {
    clientId: 'site',
    clean: false,
    will: { topic: state, payload: Buffer.from('0'), qos: 1, retain: true },
  })
  await bridge.client.publishAsync(state, '1', { qos: 1, retain: true })
  await bridge.client.publishAsync('site/a', 'up', { qos: 1, retain: true })
  await Promise.all([dashboard.until(`${state} 1`), dashboard.until('$SYS/broker/version')])
  await cluster.kill('b')
  await Promise.all([dashboard.until(`${state} 0`), old.until('site/a up')])
  t.deepEqual(old.seen, ['site/a up'])
  t.notRegex(a.printed(), /malformed|protocol error/)

  await cluster.kill('c')
  await cluster.kill('a')
  await startOld()
  const later = await open((await cluster.startServer('d', 'a', flags)).port, [state, 'site/#'])
  await Promise.all([later.until(`${state} 0`), later.until('site/a up')])
  t.like(await cluster.status('d'), { levels: { log: 3 } })
})
