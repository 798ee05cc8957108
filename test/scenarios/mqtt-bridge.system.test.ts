/** A real Mosquitto at the edge, bridged to a cluster. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { eventually, freePort } from '@jwp/transport'
import test, { type ExecutionContext } from 'ava'
import { connectAsync } from 'mqtt'
import { RealCluster } from '../support/real-cluster.js'

const state = '$SYS/broker/connection/site/state'

async function startEdge(cluster: RealCluster, bridge: readonly string[]) {
  const port = await freePort()
  const file = join(cluster.folder, `${port}.conf`)
  const lines = [
    `listener ${port} 127.0.0.1`,
    'allow_anonymous true',
    'connection up',
    'remote_clientid site',
  ]
  writeFileSync(file, `${[...lines, ...bridge].join('\n')}\n`)
  const edge = cluster.startCommand('mosquitto', port, ['mosquitto', '-c', file], {
    PATH: `${process.env['PATH']}:/usr/sbin`,
  })
  await eventually('Mosquitto listens', () => edge.printed().includes(' running'))
  return edge
}

async function subscriber(t: ExecutionContext, port: number, ...filters: string[]) {
  const client = await connectAsync({ host: '127.0.0.1', port, reconnectPeriod: 0 })
  t.teardown(() => void client.end(true))
  const seen: string[] = []
  client.on('message', (topic, payload, { retain }) =>
    seen.push(`${topic} ${payload.toString()}${retain ? ' retained' : ''}`),
  )
  await client.subscribeAsync(filters, { qos: 1 })
  return {
    seen,
    publish: (topic: string, payload: string, retain = false) =>
      client.publishAsync(topic, payload, { qos: 1, retain }),
    until: (pattern: string) =>
      eventually(
        () => `${pattern} among ${seen.slice(-20).join(', ')}`,
        () => seen.some((each) => each === pattern || each === `${pattern} retained`),
      ),
  }
}

for (const [version, isClean, up, down, topic] of [
  ['mqttv31', true, '', '', 'topic # both 1'],
  ['mqttv311', false, 'site/', 'local/', 'topic # both 1 local/ site/'],
  ['mqttv50', false, '', '', 'topic # both 1'],
] as const)
  test.serial(
    `a bridge using ${version} echoes no messages, forwards retained ones both ways, and publishes its state`,
    async (t) => {
      const cluster = new RealCluster(t)
      const a = await cluster.startServer('a')
      const centre = await subscriber(t, a.port, '#', state)
      const edge = await startEdge(cluster, [
        ...[
          `address 127.0.0.1:${a.port}`,
          `bridge_protocol_version ${version}`,
          `cleansession ${isClean}`,
          topic,
        ],
      ])
      await centre.until(`${state} 1`)
      const site = await subscriber(t, edge.port, '#')
      await site.publish(`${down}first`, '0')
      await centre.until(`${up}first 0`)
      await site.publish(`${down}up`, '1', true)
      await centre.until(`${up}up 1`)
      await centre.publish(`${up}down`, '2', true)
      await site.until(`${down}down 2`)
      await site.publish(`${down}last`, '3')
      await centre.until(`${up}last 3`)
      const all = (prefix: string) => ['first 0', 'up 1', 'down 2', 'last 3'].map((each) => prefix + each)
      t.deepEqual(site.seen, all(down))
      t.deepEqual(centre.seen, [`${state} 1`, ...all(up)])

      await (await subscriber(t, a.port, `${up}up`)).until(`${up}up 1`)
      await (await subscriber(t, edge.port, `${down}down`)).until(`${down}down 2`)
      edge.child.kill('SIGKILL')
      await centre.until(`${state} 0`)
      await (await subscriber(t, a.port, '$SYS/broker/connection/#')).until(`${state} 0`)
      t.notRegex(a.printed(), /MQTT client|protocol error|refused \(/)
    },
  )

test.serial('a bridge loses nothing at QoS 1 and has no echo while its server is killed', async (t) => {
  const cluster = new RealCluster(t)
  const a = await cluster.startServer('a')
  const [b, c] = await Promise.all([cluster.startServer('b', 'a'), cluster.startServer('c', 'a')])
  const centre = await subscriber(t, c.port, '#', state)
  const edge = await startEdge(cluster, [
    `addresses 127.0.0.1:${a.port} 127.0.0.1:${b.port}`,
    ...[
      'round_robin true',
      'restart_timeout 1',
      'cleansession false',
      'topic both/# both 1',
      'topic set in 1',
    ],
  ])
  await centre.until(`${state} 1`)
  const site = await subscriber(t, edge.port, '#')
  await site.publish('both/ready', '1')
  await centre.until('both/ready 1')
  const all = Array.from({ length: 40 }, (_, k) => k + 1)
  for (const n of all.map(String)) {
    // Do not retain `both/down`. Whenever Mosquitto reconnects, it sends its retained messages on outgoing topics back
    // over the bridge, which would look like an echo.
    const sent = [
      site.publish('both/up', n, true),
      centre.publish('both/down', n),
      centre.publish('set', n, true),
    ]
    if (n === '20') await cluster.kill('a')
    await Promise.all(sent)
  }
  await Promise.all([centre.until('both/up 40'), site.until('both/down 40'), site.until('set 40')])
  // These end markers cross the bridge after any echo would.
  await site.publish('both/end', 'up')
  await centre.until('both/end up')
  await centre.publish('both/end', 'down')
  await site.until('both/end down')

  const numbers = ({ seen }: typeof site, topic: string) =>
    seen.filter((each) => each.startsWith(`${topic} `)).map((each) => Number(each.split(' ')[1]))
  for (const received of [numbers(centre, 'both/up'), numbers(site, 'both/down'), numbers(site, 'set')])
    t.deepEqual(
      [...new Set(received)].sort((x, y) => x - y),
      all,
    )
  t.deepEqual([numbers(site, 'both/up'), numbers(centre, 'both/down')], [all, all])
  for (const { port } of [b, edge])
    for (const topic of ['both/up', 'set']) await (await subscriber(t, port, topic)).until(`${topic} 40`)
  await (await subscriber(t, b.port, state)).until(`${state} 1`)
})
