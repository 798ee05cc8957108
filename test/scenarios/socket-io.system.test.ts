/** The Socket.IO adapter with real processes: crashes of brokers and of Socket.IO servers, ACLs and expiry. */
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { fileURLToPath } from 'node:url'
import { connect, type Connection } from '@jwp/client'
import { createAdapter } from '@jwp/socket.io-adapter'
import { eventually, freePort, until } from '@jwp/transport'
import test, { type ExecutionContext } from 'ava'
import { Server } from 'socket.io'
import { io as dial, type Socket } from 'socket.io-client'
import { RealNetwork, type JwpProcess } from '../support/real-network.js'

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
): Promise<{ network: RealNetwork; nodes: JwpProcess[]; clients: Client[] }> {
  const network = new RealNetwork(t)
  await network.startClock()
  await network.startServer('a')
  await Promise.all([network.startServer('b', 'a'), network.startServer('c', 'a')])
  const nodes = await Promise.all(
    [...network.servers.values()].map(async (broker) => {
      const port = await freePort()
      const node = network.startCommand('io', port, [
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
  return { network, nodes, clients }
}

/** Each speaker numbers its messages. Stopping returns what each has said. */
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

async function judge(t: ExecutionContext, clients: readonly Client[], said: string[][]): Promise<void> {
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
    const { network, nodes, clients } = await threeOfEach(t)
    const stop = chatter(t, clients)
    await untilMore(clients[0]!)
    await network.kill(letter)
    await network.untilOneTree(...['a', 'b', 'c'].filter((each) => each !== letter))
    for (const client of clients) await untilMore(client)
    await judge(t, clients, stop())
    for (const { socket } of clients) t.is(await socket.emitWithAck('count'), 3)
    for (const node of nodes) t.is(node.printed(), 'listening\n')
  })

test('after kill -9 of a Socket.IO process, requests end and its clients recover elsewhere', async (t) => {
  const { nodes, clients } = await threeOfEach(t)
  const [victim, survivor] = nodes as [JwpProcess, JwpProcess]
  const [orphan, asker] = clients as [Client, Client]
  const { id } = orphan.socket
  const stop = chatter(t, clients.slice(1))
  await untilMore(orphan)

  victim.child.kill('SIGSTOP')
  const count = asker.socket.emitWithAck('count')
  await untilMore(asker)
  const killedAtMs = performance.now()
  victim.child.kill('SIGKILL')
  t.is(await count, 2)
  t.log(`fetchSockets answered ${Math.round(performance.now() - killedAtMs)} ms after the kill`)

  await reconnect(orphan, survivor.port)
  t.true(orphan.socket.recovered)
  t.is(orphan.socket.id, id)
  await untilMore(orphan)
  await judge(t, clients, stop())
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

async function nodeOn(t: ExecutionContext, connection: Connection, prefix = 'socket.io'): Promise<Node> {
  const errors: string[] = []
  const onError = ({ message }: Error): void => void errors.push(message)
  const http = createServer()
  const io = new Server(http, {
    adapter: createAdapter(connection, { prefix, onError, requestTimeoutMs: 30_000 }),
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

async function operate(t: ExecutionContext, network: RealNetwork, ...argv: string[]): Promise<void> {
  const command = network.start('operator', 0, [...argv, '-rp', String(network.server('a').port)])
  t.is(await command.ended, 0, command.printed())
}

test('denied topics are reported, and other prefixes on the connection keep working', async (t) => {
  const network = new RealNetwork(t)
  const connection = await connectionTo(t, await network.startServer('a'))
  for (const action of ['publish', 'subscribe']) {
    await operate(t, network, 'access', 'deny', action, `no-${action}/#`)
    const { io, errors } = await nodeOn(t, connection, `no-${action}`)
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
  const network = new RealNetwork(t)
  const broker = await network.startServer('a')
  const sender = await nodeOn(t, await connectionTo(t, broker))
  const other = await nodeOn(t, await connectionTo(t, broker))
  const client = await greeted(t, other)
  await operate(t, network, 'access', 'deny', 'publish', 'socket.io/events')
  sender.io.emit('say', 'denied')
  await until(() => sender.errors.length > 0)
  await operate(t, network, 'access', 'reset', 'publish', 'socket.io/events')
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
  const network = new RealNetwork(t)
  const node = await nodeOn(t, await connectionTo(t, await network.startServer('a')))
  await operate(t, network, 'retention', 'set', 'socket.io/events/#', '--messages', '10')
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
  const network = new RealNetwork(t)
  const connection = await connectionTo(t, await network.startOnDisk('a'))
  await network.kill('a')
  await until(() => connection.server === undefined)
  const { io, port, errors } = await nodeOn(t, connection)
  const { socket, heard } = clientAt(t, port)
  await until(() => socket.connected)
  io.emit('say', 'early')
  await t.throwsAsync(io.timeout(50).fetchSockets(), { message: /timeout reached/ })
  await network.startOnDisk('a')
  t.is((await io.fetchSockets()).length, 1)
  await until(() => heard.length > 0)
  t.deepEqual([heard, errors], [['early'], []])
})
