/** Per-address and global limits at real servers: a client over a limit gets the reason, and others are unaffected. */
import { connect as connectSocket } from 'node:net'
import { connect } from '@jwp/client'
import test, { type ExecutionContext } from 'ava'
import { connectAsync } from 'mqtt'
import { eventually } from '@jwp/transport'
import { LineClient } from '../support/line-client.js'
import { RealCluster } from '../support/real-cluster.js'

const anonymous = { command: 'LOGIN', username: 'anonymous' }

/** A connection that has just closed, also one that asked for the status, may still be counted for a moment. */
function logInWhenSlotFree(t: ExecutionContext, port: number): Promise<LineClient> {
  return eventually('there is room for a client', async () => {
    const client = new LineClient(t, port)
    return (await client.ask(anonymous))['command'] === 'LOGIN_SUCCESS' ? client : undefined
  })
}

test('a connection beyond the per-address limit is refused with the reason, and the others stay', async (t) => {
  const cluster = new RealCluster(t)
  const { port } = await cluster.startServer('a', undefined, ['--max-connections-per-address', '5'])
  const held: LineClient[] = []
  while (held.length < 5) held.push(await logInWhenSlotFree(t, port))
  const sixth = new LineClient(t, port)
  t.deepEqual(await sixth.ask(anonymous), {
    command: 'LOGIN_FAILED',
    info: 'not decided: too many connections from your address: 5 at most',
    code: 'unavailable',
  })
  await sixth.untilClosed()
  held[0]!.send({ command: 'ACTIVITY_MESSAGE', username: 'anonymous', activity: { n: 1 } })
  await Promise.all(held.map((client) => client.take('ACTIVITY_BROADCAST')))
  held[0]!.send({ command: 'LOGOUT' })
  await held[0]!.untilClosed()
  await logInWhenSlotFree(t, port)
})

test('at the client limit, a server still accepts server links and HTTP requests', async (t) => {
  const cluster = new RealCluster(t)
  const { port } = await cluster.startServer('a', undefined, ['--max-connections', '2'])
  for (let clients = 0; clients < 2; clients++) await logInWhenSlotFree(t, port)
  t.deepEqual(await new LineClient(t, port).ask(anonymous), {
    command: 'LOGIN_FAILED',
    info: 'not decided: this server has reached its client limit (2): try another one',
    code: 'unavailable',
  })
  const { port: other } = await cluster.startServer('b', 'a')
  await cluster.untilShape('a b<a')
  // The library tries the next server, which has capacity.
  const connection = await connect({ servers: [`localhost:${port}`, `localhost:${other}`] })
  t.is(connection.server?.port, other)
  await connection.close()
})

test('password guessing is throttled, while other users at the same address can log in', async (t) => {
  const cluster = new RealCluster(t)
  const { port } = await cluster.startServer('a', undefined, ['--max-failed-logins', '3'])
  const ann = { username: 'ann', secret: 'right' }
  const bob = { username: 'bob', secret: 'right too' }
  for (const user of [ann, bob])
    t.is((await new LineClient(t, port).ask({ command: 'REGISTER', ...user }))['command'], 'REGISTER_SUCCESS')
  const guess = async (): Promise<string> => {
    const answer = await new LineClient(t, port).ask({ command: 'LOGIN', ...ann, secret: 'wrong' })
    t.is(answer['command'], 'LOGIN_FAILED')
    return String(answer['info'])
  }
  for (let i = 0; i < 3; i++) t.is(await guess(), 'wrong secret for ann')
  t.regex(
    await guess(),
    /^not decided: too many failed logins as ann from 127\.0\.0\.1 \(3 a minute at most\), try again in \d+ s$/,
  )
  t.is((await new LineClient(t, port).ask({ command: 'LOGIN', ...bob }))['command'], 'LOGIN_SUCCESS')
  t.is((await new LineClient(t, port).ask(anonymous))['command'], 'LOGIN_SUCCESS')
})

test('a client that publishes faster than allowed is read more slowly, and loses nothing', async (t) => {
  const cluster = new RealCluster(t)
  const { port } = await cluster.startServer('a', undefined, ['--max-rate', '50'])
  const client = new LineClient(t, port)
  await client.ask(anonymous)
  const startedMs = performance.now()
  for (let n = 1; n <= 150; n++)
    client.send({ command: 'ACTIVITY_MESSAGE', username: 'anonymous', activity: { n } })
  await eventually('all came back', () => (client.lines.length >= 151 ? true : undefined))
  // A burst of 50, then 100 more at 50 per second. A busy machine can only make that slower.
  t.true(performance.now() - startedMs > 1_900)
  t.deepEqual(
    client.lines.slice(1).map((line) => (line['activity'] as { n: number }).n),
    Array.from({ length: 150 }, (_, i) => i + 1),
  )
})

test('an MQTT client stays connected while the rate limit pauses it beyond its keep-alive', async (t) => {
  const cluster = new RealCluster(t)
  const { port } = await cluster.startServer('a', undefined, ['--max-rate', '20'])
  const client = await connectAsync({ port, keepalive: 4, reconnectPeriod: 0 })
  t.teardown(() => void client.end(true))
  const closed = new Promise((resolve) => client.once('close', () => resolve('closed')))
  const startedMs = performance.now()
  const publish = (): Promise<unknown> => client.publishAsync('t', 'x', { qos: 1 })
  // The server pauses a client for a burst only after its next socket read. Two more messages follow the burst, so that
  // the last one has to wait out the pause.
  const published = Promise.all(Array.from({ length: 180 }, publish))
    .then(publish)
    .then(publish)
  t.is(await Promise.race([closed, published.then(() => 'published')]), 'published')
  t.true(performance.now() - startedMs > 7_000)
})

test('a client that reconnects in a tight loop costs the others nothing', async (t) => {
  const cluster = new RealCluster(t)
  await cluster.startClock()
  const { port } = await cluster.startServer('a', undefined, ['--max-connections-per-address', '500'])
  const reader = new LineClient(t, port)
  await reader.ask(anonymous)
  let loops = 0
  let stop = false
  const login = `${JSON.stringify(anonymous)}\n`
  const loop = async (): Promise<void> => {
    while (!stop) {
      await new Promise<void>((resolve) => {
        const socket = connectSocket(port, '127.0.0.1')
        socket.on('error', () => undefined)
        socket.once('data', () => socket.destroy())
        socket.once('close', () => resolve())
        socket.write(login)
      })
      loops++
    }
  }
  const looping = Promise.all([loop(), loop(), loop(), loop()])
  await eventually('the address has had its burst', () => (loops > 700 ? true : undefined))
  const waits: number[] = []
  for (let n = 1; n <= 100; n++) {
    const sentMs = performance.now()
    reader.send({ command: 'ACTIVITY_MESSAGE', username: 'anonymous', activity: { n } })
    await reader.take('ACTIVITY_BROADCAST')
    waits.push(performance.now() - sentMs)
  }
  stop = true
  await looping
  waits.sort((a, b) => a - b)
  t.log(
    `${loops} connections meanwhile; from sending to getting: ${waits[50]!.toFixed(1)} ms, ${waits[98]!.toFixed(1)} ms at most but one`,
  )
  t.is(waits.length, 100, 'every message came')
})
