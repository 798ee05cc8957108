/**
 * M4: when a third server joins two with ten clients, or a server dies, client counts settle within two of each other.
 */
import test from 'ava'
import { connect } from '@jwp/client'
import { eventually } from '@jwp/transport'
import { Workload } from '../support/workload.js'
import { LineClient } from '../support/line-client.js'
import { untilEven } from '../support/loads.js'
import { RealCluster } from '../support/real-cluster.js'

async function balanced(cluster: RealCluster, ...letters: string[]): Promise<void> {
  cluster.balance = true
  await cluster.startClock()
  await cluster.startServer('a')
  for (const letter of letters) await cluster.startServer(letter, 'a')
}

test('M4: a third server gets its share of ten clients, and no client misses anything', async (t) => {
  const cluster = new RealCluster(t)
  await balanced(cluster, 'b')
  const workload = new Workload(t, cluster)
  await workload.join(...'ababababab')
  await untilEven(cluster, ['a', 'b'], 10)
  await workload.publishSteadily()
  await cluster.startServer('c', 'a')
  await untilEven(cluster, ['a', 'b', 'c'], 10)
  t.true((await cluster.status('c'))!.clients >= 2)
  await workload.untilAcknowledged(200)
  await workload.assertDelivery()
})

test('M4: the clients of a server that is killed are spread over the others', async (t) => {
  const cluster = new RealCluster(t)
  await balanced(cluster, 'b', 'c', 'd')
  const workload = new Workload(t, cluster)
  await workload.join(...'abcdabcdabcd')
  await untilEven(cluster, [...'abcd'], 12)
  await workload.publishSteadily()
  await cluster.kill('d')
  await untilEven(cluster, [...'abc'], 12)
  await workload.untilAcknowledged(200)
  await workload.assertDelivery()
})

test('M4: rebalancing also redirects named clients without protocol extensions, after delivering their pending messages', async (t) => {
  const cluster = new RealCluster(t)
  await balanced(cluster)
  const { port } = cluster.server('a')
  const clients = Array.from({ length: 8 }, () => new LineClient(t, port))
  const accountOf = (client: LineClient) => ({ username: `user${clients.indexOf(client)}`, secret: 'horse' })
  for (const client of clients) {
    await client.ask({ command: 'REGISTER', ...accountOf(client) })
    await client.ask({ command: 'LOGIN', ...accountOf(client) })
  }
  const [speaker] = clients
  speaker!.send({ command: 'ACTIVITY_MESSAGE', activity: { text: 'before' } })
  await cluster.startServer('b', 'a')
  const moved = await eventually('some are moved', () => {
    const closed = clients.filter((client) => client.closed)
    return closed.length >= 3 ? closed : undefined
  })
  const follow = async (client: LineClient): Promise<void> => {
    const { activity } = await client.take('ACTIVITY_BROADCAST')
    t.is((activity as { text?: unknown }).text, 'before')
    t.is((await client.take('REDIRECT'))['port'], cluster.server('b').port)
    const again = new LineClient(t, cluster.server('b').port)
    t.is((await again.ask({ command: 'LOGIN', ...accountOf(client) }))['command'], 'LOGIN_SUCCESS')
  }
  for (const client of moved) await follow(client)
  await eventually('no more are moved', async () => {
    const late = clients.filter((client) => client.closed && !moved.includes(client))
    for (const client of late) {
      moved.push(client)
      await follow(client)
    }
    const at = await cluster.status('a')
    return at?.clients === clients.length - moved.length ? true : undefined
  })
  await untilEven(cluster, ['a', 'b'], 8)
})

test('M4: clients that cannot resume stay where they are, and the others even out the loads', async (t) => {
  const cluster = new RealCluster(t)
  await balanced(cluster)
  const { port } = cluster.server('a')
  const [shared, reader] = ['shared', 'reader'].map((username) => ({ username, secret: 'horse' }))
  for (const account of [shared, reader])
    await new LineClient(t, port).ask({ command: 'REGISTER', ...account })
  const anonymous = { username: 'anonymous' }
  const logins = [anonymous, anonymous, anonymous, shared, shared, { ...reader, features: ['topics'] }]
  const staying = logins.map(() => new LineClient(t, port))
  for (const [k, client] of staying.entries()) await client.ask({ command: 'LOGIN', ...logins[k] })
  // It is the newest client, and a fair share for the new server would be three.
  const library = await connect({ servers: `localhost:${port}` })
  t.teardown(() => library.close({ now: true }))
  const b = await cluster.startServer('b', 'a')
  await eventually('the library has moved', () => library.server?.port === b.port)
  await library.send({ text: 'after' })
  for (const client of staying.slice(0, -1)) await client.take('ACTIVITY_BROADCAST')
  t.deepEqual(
    staying.flatMap(({ lines }) => lines.filter(({ command }) => command === 'REDIRECT')),
    [],
  )
})
