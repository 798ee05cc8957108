/** The Socket.IO adapter with real processes: crashes of brokers and of Socket.IO servers, ACLs and expiry. */
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { fileURLToPath } from 'node:url'
import { connect, type Connection } from '@jwp/client'
import { createAdapter, type AdapterOptions } from '@jwp/socket.io-adapter'
import { eventually, freePort, until } from '@jwp/transport'
import test, { type ExecutionContext } from 'ava'
import { Server } from 'socket.io'
import { io as dial, type Socket } from 'socket.io-client'
import { flood } from '../support/flood.js'
import { DelayRelay } from '../support/delay-relay.js'
import type { JwpProcess } from '../support/loopback-cluster.js'
import { availableMode, RealCluster } from '../support/real-cluster.js'

const program = fileURLToPath(new URL('../support/socket-io-process.js', import.meta.url))

interface Client {
  readonly socket: Socket
  readonly heard: string[]
}

function clientAt(t: ExecutionContext, port: number): Client {
  const socket = dial(`http://127.0.0.1:${port}`, {
    transports: ['websocket'],
    reconnection: false,
    forceNew: true,
  })
  t.teardown(() => void socket.disconnect())
  const heard: string[] = []
  socket.on('say', (text: string) => heard.push(text))
  return { socket, heard }
}

/** As a load balancer would, sends the client's next connection to another server. */
async function reconnect({ socket }: Client, port: number): Promise<void> {
  await until(() => socket.disconnected)
  Object.assign(socket.io, { uri: `http://127.0.0.1:${port}` })
  Object.assign(socket.io.opts, { port })
  socket.connect()
  await until(() => socket.connected)
}

/** Three brokers, a Socket.IO process at each, and at each of those a client in the room `red`. */
async function threeOfEach(
  t: ExecutionContext,
): Promise<{ cluster: RealCluster; nodes: JwpProcess[]; clients: Client[] }> {
  const cluster = new RealCluster(t)
  await cluster.startClock()
  await cluster.startServer('a')
  await Promise.all([cluster.startServer('b', 'a'), cluster.startServer('c', 'a')])
  const nodes = await Promise.all(
    [...cluster.servers.values()].map(async (broker) => {
      const port = await freePort()
      const node = cluster.startCommand('io', port, [
        process.execPath,
        program,
        String(port),
        String(broker.port),
      ])
      await until(() => node.printed().includes('listening'))
      return node
    }),
  )
  const clients = nodes.map(({ port }) => clientAt(t, port))
  await Promise.all(
    clients.map(({ socket }) => new Promise((resolve) => socket.emit('join', 'red').once('joined', resolve))),
  )
  return { cluster, nodes, clients }
}

/** Makes each speaker send numbered messages. The returned function stops them, and returns what each has sent. */
function chatter(t: ExecutionContext, speakers: readonly Client[]): () => string[][] {
  const said = speakers.map((): string[] => [])
  const timer = setInterval(() => {
    speakers.forEach(({ socket }, k) => {
      const text = `${k}:${said[k]!.length}`
      said[k]!.push(text)
      socket.emit('say', 'red', text)
    })
  }, 3)
  t.teardown(() => clearInterval(timer))
  return () => {
    clearInterval(timer)
    return said
  }
}

async function untilMore({ heard }: Client): Promise<void> {
  const goal = heard.length + 200
  await until(() => heard.length >= goal)
}

async function assertDelivery(
  t: ExecutionContext,
  clients: readonly Client[],
  said: string[][],
): Promise<void> {
  await until(() => clients.every(({ heard }) => said.every((texts) => heard.includes(texts.at(-1)!))))
  const { heard: order } = clients[0]!
  t.deepEqual(
    said.map((_, k) => order.filter((text) => text.startsWith(`${k}:`))),
    said,
  )
  for (const { heard } of clients) t.deepEqual(heard, order)
}

for (const [role, letter] of Object.entries({ root: 'a', child: 'b' }))
  test(`kill -9 of a JWP ${role} costs Socket.IO's clients no message and keeps one order`, async (t) => {
    const { cluster, nodes, clients } = await threeOfEach(t)
    const stop = chatter(t, clients)
    await untilMore(clients[0]!)
    await cluster.kill(letter)
    await cluster.untilOneTree(...['a', 'b', 'c'].filter((each) => each !== letter))
    for (const client of clients) await untilMore(client)
    await assertDelivery(t, clients, stop())
    for (const { socket } of clients) t.is(await socket.emitWithAck('count'), 3)
    for (const node of nodes) t.is(node.printed(), 'listening\n')
  })

test('after kill -9 of a Socket.IO process, requests end and its clients recover elsewhere', async (t) => {
  const { nodes, clients } = await threeOfEach(t)
  const [victim, survivor] = nodes as [JwpProcess, JwpProcess]
  const [orphan, requester] = clients as [Client, Client]
  const { id } = orphan.socket
  const stop = chatter(t, clients.slice(1))
  await untilMore(orphan)

  victim.child.kill('SIGSTOP')
  const count = requester.socket.emitWithAck('count')
  await untilMore(requester)
  const killedAtMs = performance.now()
  victim.child.kill('SIGKILL')
  t.is(await count, 2)
  t.log(`fetchSockets answered ${Math.round(performance.now() - killedAtMs)} ms after the kill`)

  await reconnect(orphan, survivor.port)
  t.true(orphan.socket.recovered)
  t.is(orphan.socket.id, id)
  await untilMore(orphan)
  await assertDelivery(t, clients, stop())
})

interface Node {
  readonly io: Server
  readonly port: number
  readonly errors: string[]
}

async function connectionTo(t: ExecutionContext, { port }: JwpProcess): Promise<Connection> {
  const connection = await connect({ servers: [`localhost:${port}`] })
  t.teardown(() => connection.close({ now: true }))
  return connection
}

async function nodeOn(
  t: ExecutionContext,
  connection: Connection,
  options: AdapterOptions = {},
): Promise<Node> {
  const errors: string[] = []
  const onError = ({ message }: Error): void => void errors.push(message)
  const http = createServer()
  const io = new Server(http, {
    adapter: createAdapter(connection, { onError, requestTimeoutMs: 30_000, ...options }),
    connectionStateRecovery: {},
  })
  await once(http.listen(0, '127.0.0.1'), 'listening')
  t.teardown(() => io.close())
  return { io, errors, port: (http.address() as AddressInfo).port }
}

async function greeted(t: ExecutionContext, { io, port }: Node): Promise<Client> {
  const client = clientAt(t, port)
  await until(() => client.socket.connected)
  io.emit('say', 'hello')
  await until(() => client.heard.length === 1)
  return client
}

async function operate(t: ExecutionContext, cluster: RealCluster, ...argv: string[]): Promise<void> {
  const command = cluster.start('operator', 0, [...argv, '-rp', String(cluster.server('a').port)])
  t.is(await command.ended, 0, command.printed())
}

test('denied topics are reported, and other prefixes on the connection keep working', async (t) => {
  const cluster = new RealCluster(t)
  const connection = await connectionTo(t, await cluster.startServer('a'))
  for (const action of ['publish', 'subscribe']) {
    await operate(t, cluster, 'access', 'deny', action, `no-${action}/#`)
    const { io, errors } = await nodeOn(t, connection, { prefix: `no-${action}` })
    await until(() => errors.some((message) => message.includes(`cannot join no-${action}/#`)))
    await t.throwsAsync(io.fetchSockets(), { message: /may not|permission/ })
    io.emit('say', 'denied')
    await until(() => errors.some((message) => /cannot publish "emit".*(may not|permission)/.test(message)))
  }
  const allowed = await nodeOn(t, connection)
  await greeted(t, allowed)
  t.deepEqual(allowed.errors, [])
})

test('a client that has missed a denied broadcast does not recover', async (t) => {
  const cluster = new RealCluster(t)
  const broker = await cluster.startServer('a')
  const sender = await nodeOn(t, await connectionTo(t, broker))
  const other = await nodeOn(t, await connectionTo(t, broker))
  const client = await greeted(t, other)
  await operate(t, cluster, 'access', 'deny', 'publish', 'socket.io/events')
  sender.io.emit('say', 'denied')
  await until(() => sender.errors.length > 0)
  await operate(t, cluster, 'access', 'reset', 'publish', 'socket.io/events')
  const watcher = await connectionTo(t, broker)
  await eventually('the loss is in the log', async () =>
    (await watcher.history('socket.io/events')).messages.some(({ activity }) =>
      String(activity['text']).includes('"lost"'),
    ),
  )
  client.socket.io.engine.close()
  await reconnect(client, other.port)
  t.false(client.socket.recovered)
})

test('a client whose missed events have left the history does not recover', async (t) => {
  const cluster = new RealCluster(t)
  const node = await nodeOn(t, await connectionTo(t, await cluster.startServer('a')))
  await operate(t, cluster, 'retention', 'set', 'socket.io/events/#', '--messages', '10')
  const client = await greeted(t, node)
  for (const [missed, recovered] of [
    [2, true],
    [20, false],
  ] as const) {
    client.socket.io.engine.close()
    await until(() => node.io.sockets.sockets.size === 0)
    for (let k = 0; k < missed; k++) node.io.emit('say', 'missed')
    await reconnect(client, node.port)
    t.is(client.socket.recovered, recovered)
  }
  t.deepEqual(client.heard, ['hello', 'missed', 'missed'])
})

test('an adapter that starts while JWP is down delivers once it is back', async (t) => {
  const cluster = new RealCluster(t)
  const connection = await connectionTo(t, await cluster.startOnDisk('a'))
  await cluster.kill('a')
  await until(() => connection.server === undefined)
  const { io, port, errors } = await nodeOn(t, connection)
  const { socket, heard } = clientAt(t, port)
  await until(() => socket.connected)
  io.emit('say', 'early')
  await t.throwsAsync(io.timeout(50).fetchSockets(), { message: /timeout reached/ })
  await cluster.startOnDisk('a')
  t.is((await io.fetchSockets()).length, 1)
  await until(() => heard.length > 0)
  t.deepEqual([heard, errors], [['early'], []])
})

for (const signal of ['SIGCONT', 'SIGKILL'] as const)
  test(`a new login does not get the session that a stalled server holds (${signal})`, async (t) => {
    const { cluster, nodes, clients } = await threeOfEach(t)
    const { socket } = clients[0]!
    await socket.emitWithAck('count')
    const events = (await connectionTo(t, cluster.server('a'))).subscribe('socket.io/events')
    await events.ready
    nodes[0]!.child.kill('SIGSTOP')
    socket.auth = { user: 'bob' }
    socket.disconnect()
    const reconnected = reconnect(clients[0]!, nodes[1]!.port)
    for await (const { activity } of events) if (String(activity['text']).includes('handover')) break
    nodes[0]!.child.kill(signal)
    await reconnected
    t.false(socket.recovered)
  })

test('a new login does not get a session whose logout was lost in a crash', async (t) => {
  const { nodes, clients } = await threeOfEach(t)
  const { socket } = clients[0]!
  await socket.emitWithAck('count')
  nodes[0]!.child.kill('SIGSTOP')
  socket.disconnect()
  nodes[0]!.child.kill('SIGKILL')
  t.is(await clients[1]!.socket.emitWithAck('count'), 2)
  socket.auth = { user: 'bob' }
  await reconnect(clients[0]!, nodes[1]!.port)
  t.false(socket.recovered)
})

test('a client recovers after its server has crashed together with its JWP server', async (t) => {
  const { cluster, nodes, clients } = await threeOfEach(t)
  const stop = chatter(t, clients.slice(0, 1))
  await untilMore(clients[2]!)
  nodes[2]!.child.kill('SIGSTOP')
  await cluster.kill('c')
  nodes[2]!.child.kill('SIGKILL')
  await reconnect(clients[2]!, nodes[1]!.port)
  t.true(clients[2]!.socket.recovered)
  await assertDelivery(t, clients, stop())
})

test('after a crash, a session has all of its many rooms', async (t) => {
  const { nodes, clients } = await threeOfEach(t)
  const [orphan, speaker] = clients as [Client, Client]
  const rooms = Array.from({ length: 40 }, (_, k) => `room ${k}`)
  for (const room of rooms)
    await new Promise((resolve) => orphan.socket.emit('join', room).once('joined', resolve))
  await orphan.socket.emitWithAck('count')
  nodes[0]!.child.kill('SIGKILL')
  await nodes[0]!.ended
  for (const room of rooms) speaker.socket.emit('say', room, room)
  await speaker.socket.emitWithAck('count')
  await reconnect(orphan, nodes[2]!.port)
  t.deepEqual(orphan.heard, rooms)
})

test('requests fail during a partition, and a recovery after the merge repeats nothing', async (t) => {
  const cluster = new RealCluster(t, { ...availableMode, productTimeouts: true })
  await cluster.startClock()
  const lines = [
    await DelayRelay.to(t, await cluster.portFor('a'), 0),
    await DelayRelay.to(t, await cluster.portFor('b'), 0),
  ] as const
  const a = await cluster.startServer('a', undefined, ['--advertise', `localhost:${lines[0].port}`])
  const b = await cluster.startServer('b', 'a', ['--advertise', `localhost:${lines[1].port}`], {
    throughPort: lines[0].port,
  })
  const winner = await nodeOn(t, await connectionTo(t, a), { partitionTimeoutMs: 600_000 })
  const impatient = await nodeOn(t, await connectionTo(t, a), { partitionTimeoutMs: 1 })
  const loser = await nodeOn(t, await connectionTo(t, b), { partitionTimeoutMs: 600_000 })
  const away = await greeted(t, loser)
  const client = await greeted(t, loser)
  t.is((await winner.io.fetchSockets()).length, 2)

  for (const line of lines) line.partition()
  await until(() => impatient.errors.some((message) => message.includes('requests leave it out')))
  t.deepEqual(await impatient.io.fetchSockets(), [])
  await t.throwsAsync(winner.io.timeout(500).fetchSockets(), { message: /timeout reached/ })
  loser.io.to('secret').emit('say', 'before joining')
  const five = ['1', '2', '3', '4', '5']
  for (const text of five) loser.io.to(client.socket.id!).emit('say', text)
  await until(() => client.heard.includes('5'))
  loser.io.socketsJoin('secret')
  away.socket.io.engine.close()
  await until(() => loser.io.sockets.sockets.size === 1)
  winner.io.emit('say', 'other side')
  // The longer log wins the merge.
  await flood(a.port, { count: 500, textBytes: 10 })

  for (const line of lines) line.heal()
  await until(() => client.heard.includes('other side'))
  t.is((await winner.io.fetchSockets()).length, 1)
  client.socket.io.engine.close()
  await until(() => loser.io.sockets.sockets.size === 0)
  loser.io.to('secret').emit('say', 'missed')
  await loser.io.fetchSockets()
  for (const each of [client, away]) await reconnect(each, winner.port)
  t.deepEqual(client.heard, ['hello', ...five, 'other side', 'missed'])
  t.deepEqual([client.socket.recovered, away.socket.recovered], [true, false])
  t.deepEqual([...winner.errors, ...loser.errors], [])
})

test("a burst of sixty 1 MB events is delivered, and a burst beyond the adapter's limit makes its recipient reconnect", async (t) => {
  const cluster = new RealCluster(t)
  const node = await nodeOn(t, await connectionTo(t, await cluster.startServer('a')))
  const bystander = await greeted(t, node)
  const client = await greeted(t, node)
  const remote = node.io.sockets.sockets.get(client.socket.id!)!
  const got: number[] = []
  client.socket.on('large', (k: number) => got.push(k))
  const text = 'x'.repeat(1_000_000)
  for (let k = 0; k < 60; k++) remote.emit('large', k, text)
  await until(() => got.length === 60)
  t.deepEqual(node.errors, [])

  for (let k = 60; k < 360; k++) remote.emit('large', k, text)
  remote.emit('large', 360)
  await new Promise((resolve) => client.socket.once('disconnect', resolve))
  t.deepEqual(got, [...got.keys()])
  t.regex(node.errors[0]!, /more than 256 MiB are waiting/)
  await reconnect(client, node.port)
  t.deepEqual([client.socket.recovered, bystander.socket.connected], [false, true])
})
