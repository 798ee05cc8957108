/** Connection state recovery: a client is told `recovered` only if it has missed nothing. */
import { setTimeout as sleep } from 'node:timers/promises'
import { eventually, until } from '@jwp/transport'
import test from 'ava'
import { authOf, Cluster, drop, settle, type Node } from './support/cluster.js'

const recovery = { connectionStateRecovery: {} }

test('a client recovers its id, data, rooms and missed events at a server that started later', async (t) => {
  const cluster = new Cluster(t, recovery)
  const a = await cluster.node()
  const client = await cluster.client(a)
  await client.remote.join('red')
  client.remote.data = { key: Buffer.of(1) }
  const auth = await drop(a, client)
  const large = 'x'.repeat(1_000_000)
  client.remote.emit('say', 'direct')
  a.io.to('red').emit('say', large)
  a.io.to('blue').emit('say', 'blue')
  a.io.except('red').emit('say', 'not red')
  a.io.volatile.emit('say', 'volatile')
  a.io.of('/other').emit('say', 'other')
  const many = Array.from({ length: 1_500 }, (_, k) => k)
  for (const k of many) a.io.emit('say', k)
  await a.io.fetchSockets()

  const back = await cluster.client(await cluster.node(), { auth })
  t.true(back.socket.recovered && back.remote.recovered)
  t.is(back.socket.id, client.remote.id)
  t.deepEqual(back.remote.data, { key: Buffer.of(1) })
  t.deepEqual([...back.remote.rooms], [client.remote.id, 'red'])
  t.deepEqual(
    back.heard.map((value) => (value === large ? 'large' : value)),
    ['direct', 'large', ...many],
  )
  t.deepEqual(cluster.errors, [])
})

for (const skipMiddlewares of [true, false])
  test(`replay ends where live delivery begins, ${skipMiddlewares ? 'without' : 'with'} a slow middleware`, async (t) => {
    const cluster = new Cluster(t, { connectionStateRecovery: { skipMiddlewares } })
    const nodes = await cluster.three()
    let sent = 0
    for (const { io } of nodes)
      io.use((socket, next) => {
        nodes[0].io.emit('say', sent++)
        if (socket.recovered) io.in(socket.id).socketsJoin('late')
        void nodes[0].io.fetchSockets().then(() => next())
      })
    let client = await cluster.client(nodes[0])
    const first = sent
    const timer = setInterval(() => nodes[0].io.emit('say', sent++), 1)
    t.teardown(() => clearInterval(timer))
    const heard: unknown[] = []
    for (let round = 1; round <= 6; round++) {
      const auth = await drop(nodes[(round - 1) % 3]!, client)
      heard.push(...client.heard)
      client = await cluster.client(nodes[round % 3]!, { auth })
      t.true(client.socket.recovered)
    }
    clearInterval(timer)
    await settle(nodes[0], [client])
    t.deepEqual(
      [...heard, ...client.heard],
      Array.from({ length: sent - first }, (_, k) => first + k),
    )
    t.is(client.remote.rooms.has('late'), !skipMiddlewares)
  })

test('recovery replays each event according to the rooms that the socket was in at that time', async (t) => {
  const cluster = new Cluster(t, recovery)
  const [a, b] = await cluster.three()
  const client = await cluster.client(a)
  await client.remote.join(['old', 'kicked'])
  await settle(a, [client])
  const auth = authOf(client)
  a.io.to('new').emit('say', 'before joining')
  a.io.to('old').emit('say', 'before leaving')
  await settle(a, [client])
  await client.remote.join('new')
  await client.remote.leave('old')
  await drop(a, client)
  a.io.socketsLeave('kicked')
  a.io.in('new').socketsJoin('invited')
  for (const room of ['old', 'new', 'kicked', 'invited']) a.io.to(room).emit('say', room)
  await a.io.fetchSockets()

  const back = await cluster.client(b, { auth })
  t.deepEqual(back.heard, ['before leaving', 'new', 'invited'])
  t.deepEqual([...back.remote.rooms], [client.remote.id, 'new', 'invited'])
})

test('with recovery enabled, socket.emit keeps its order and its acknowledgement', async (t) => {
  const cluster = new Cluster(t, recovery)
  const [a] = await cluster.three()
  const { socket, remote, heard } = await cluster.client(a)
  socket.on('count', (ack: (count: number) => void) => ack(heard.length))
  remote.emit('say', 1)
  t.is(await remote.emitWithAck('count'), 1)
})

test('of clients that present one session, only the first recovers', async (t) => {
  const cluster = new Cluster(t, recovery)
  const nodes = await cluster.three()
  const auth = await drop(nodes[0], await cluster.client(nodes[0]))
  const rivals = await Promise.all([...nodes, ...nodes].map((node) => cluster.client(node, { auth })))
  rivals.push(await cluster.client(nodes[1], { auth }))
  t.is(rivals.filter(({ socket }) => socket.recovered).length, 1)
  t.is((await nodes[0].io.fetchSockets()).length, rivals.length)
})

test('a client recovers twice from one offset', async (t) => {
  const cluster = new Cluster(t, recovery)
  const [a, b] = await cluster.three()
  const auth = await drop(a, await cluster.client(a))
  const back = await cluster.client(b, { auth })
  back.socket.io.engine.close()
  await until(() => back.remote.disconnected)
  await b.io.fetchSockets()
  t.true((await cluster.client(a, { auth })).socket.recovered)
})

for (const where of [0, 1] as const)
  test(`a client replaces its half-open socket at ${where === 0 ? 'the same' : 'another'} server`, async (t) => {
    const cluster = new Cluster(t, recovery)
    const nodes = await cluster.three()
    const client = await cluster.client(nodes[0])
    await settle(nodes[0], [client])
    const back = await cluster.client(nodes[where], { auth: authOf(client) })
    t.true(back.socket.recovered)
    t.is((await nodes[2].io.fetchSockets()).length, 1)
    t.true(client.remote.disconnected)
    t.true((await cluster.client(nodes[2], { auth: await drop(nodes[where], back) })).socket.recovered)
  })

test('forged ids and offsets do not recover, and leave the session to its client', async (t) => {
  const cluster = new Cluster(t, recovery)
  const [a, b] = await cluster.three()
  b.io.of('/other')
  const { pid, offset } = await drop(a, await cluster.client(a))
  const offsets = ['', 'abc', '0', '-1', '9'.repeat(20), '9'.repeat(5_000), String(Number(offset) + 1e9)]
  const forged = [
    ...offsets.map((wrong) => ({ auth: { pid, offset: wrong } })),
    ...['x', '#', 'a/+', 'p'.repeat(100_000)].map((wrong) => ({ auth: { pid: wrong, offset } })),
    { auth: { pid, offset }, namespace: '/other' },
  ]
  for (const options of forged) t.false((await cluster.client(b, options)).remote.recovered)
  t.true((await cluster.client(b, { auth: { pid, offset } })).socket.recovered)
  t.deepEqual(cluster.errors, [])
})

test('a session cannot be recovered after the server disconnects its socket on purpose, even if the client was offline then', async (t) => {
  const cluster = new Cluster(t, recovery)
  const [a, b] = await cluster.three()
  const [present, away] = await cluster.clients([a, a] as const)
  await settle(a, [present])
  present.remote.disconnect()
  const auth = await drop(a, away)
  a.io.in(away.remote.id).disconnectSockets()
  await a.io.fetchSockets()
  for (const each of [authOf(present), auth])
    t.false((await cluster.client(b, { auth: each })).socket.recovered)
})

test('a disconnected session expires, and a connected one is saved again periodically', async (t) => {
  const cluster = new Cluster(t, { connectionStateRecovery: { maxDisconnectionDuration: 50 } })
  const node = await cluster.node()
  const [away] = await cluster.clients([node, node] as const)
  const auth = await drop(node, away)
  await sleep(100)
  t.false((await cluster.client(node, { auth })).socket.recovered)
  await node.io.fetchSockets()
  const saves = async (): Promise<number> =>
    (await node.connection.history(`${cluster.prefix}/sessions/#`, { limit: 1_000 })).messages.length
  const before = await saves()
  await eventually('a connected session is saved again', async () => (await saves()) > before, undefined, 100)
})

test('a failed publish prevents session recovery only for the clients that should have received it', async (t) => {
  const cluster = new Cluster(t, recovery)
  const [a, b, c] = await cluster.three()
  const [present, away, other] = await cluster.clients([b, b, b] as const)
  for (const { remote } of [present, away]) await remote.join('red')
  const auths = [await drop(b, away), await drop(b, other)]
  a.io.to('red').emit('say', 1n)
  await until(() => cluster.errors.length === 1)
  await settle(a, [present])
  auths.push(await drop(b, present))
  const back = await Promise.all(auths.map((auth) => cluster.client(c, { auth })))
  t.deepEqual(
    back.map(({ socket }) => socket.recovered),
    [false, true, false],
  )
})

test('a session that cannot be saved is reported, and its earlier save is not recovered', async (t) => {
  const cluster = new Cluster(t, recovery)
  const node = await cluster.node()
  const client = await cluster.client(node)
  client.remote.data = { count: 1n }
  const auth = await drop(node, client)
  await node.io.fetchSockets()
  t.regex(cluster.errors[0]!.message, /cannot save the session/)
  t.false((await cluster.client(node, { auth })).socket.recovered)
})

test('a Socket.IO server that has missed JWP messages reports that, and its clients reconnect without recovery', async (t) => {
  const cluster = new Cluster(t, recovery)
  const [a, b] = await cluster.three()
  const clients = await cluster.clients([a, b] as const)
  await settle(a, clients)
  a.connection.emit('gap', { from: 1, to: 3, missed: 3 })
  await until(() => clients[0].socket.disconnected)
  t.regex(cluster.errors[0]!.message, /missed up to 3 messages/)
  t.false((await cluster.client(b, { auth: authOf(clients[0]) })).socket.recovered)
  t.true(clients[1].socket.connected)
})

test('a client cannot recover its session if any Socket.IO server missed JWP messages while the client was disconnected', async (t) => {
  const cluster = new Cluster(t, recovery)
  const [a, b] = await cluster.three()
  const [away, staying] = await cluster.clients([b, b] as const)
  const auth = await drop(b, away)
  a.connection.emit('gap', { from: 1, to: 3, missed: 3 })
  await a.io.fetchSockets()
  t.false((await cluster.client(b, { auth })).socket.recovered)
  t.true((await cluster.client(b, { auth: await drop(b, staying) })).socket.recovered)
})

test('the clients of a server that shuts down recover at another', async (t) => {
  const cluster = new Cluster(t, recovery)
  const [a, b] = await cluster.three()
  const client = await cluster.client(a)
  await settle(a, [client])
  await a.io.close()
  await a.connection.close({ now: true })
  b.io.emit('say', 'meanwhile')
  const back = await cluster.client(b, { auth: authOf(client) })
  t.true(back.socket.recovered)
  t.deepEqual(back.heard, ['meanwhile'])
  t.deepEqual(cluster.errors, [])
})

test('a client with other credentials cannot recover a session whose socket is still connected', async (t) => {
  const cluster = new Cluster(t, recovery)
  const [a, b] = await cluster.three()
  const ann = await cluster.client(a, { user: 'ann' })
  await settle(a, [ann])
  for (const node of [a, b])
    t.false((await cluster.client(node, { auth: authOf(ann), user: 'bob' })).socket.recovered)
  t.true(ann.remote.connected)
  t.true((await cluster.client(b, { auth: await drop(a, ann), user: 'ann, renewed' })).socket.recovered)
})

test('a session taken over from a connected socket has the latest socket.data', async (t) => {
  const cluster = new Cluster(t, recovery)
  const [a, b] = await cluster.three()
  const client = await cluster.client(a)
  await settle(a, [client])
  const data = { since: new Date(7), seats: new Map([['a', new Set([Buffer.of(1), new Date(8)])]]) }
  client.remote.data = data
  t.deepEqual((await cluster.client(b, { auth: authOf(client) })).remote.data, data)
})

test("recovery replays events from the socket's own server according to its rooms when each was emitted", async (t) => {
  const cluster = new Cluster(t, recovery)
  const [a, b] = await cluster.three()
  const client = await cluster.client(a)
  await settle(a, [client])
  const auth = authOf(client)
  a.io.to('red').emit('say', 'before joining')
  a.io.socketsJoin('red')
  a.io.to('red').emit('say', 'member')
  a.io.except('red').emit('say', 'others')
  void client.remote.leave('red')
  a.io.to('red').emit('say', 'after leaving')
  client.remote.conn.close(true)
  const back = await cluster.client(b, { auth })
  t.deepEqual([back.heard, back.remote.rooms.has('red')], [['member'], false])
})

test('a recovering socket is included in the room joins and emits that its new server has just issued', async (t) => {
  const cluster = new Cluster(t, { connectionStateRecovery: { skipMiddlewares: false } })
  const [a, b] = await cluster.three()
  const auth = await drop(a, await cluster.client(a))
  b.io.use((_socket, next) => {
    b.io.to('red').emit('say', 'before joining')
    b.io.socketsJoin('red')
    b.io.to('red').emit('say', 1)
    next()
  })
  b.io.on('connection', () => b.io.local.to('red').emit('say', 2))
  const back = await cluster.client(b, { auth })
  await settle(b, [back])
  t.deepEqual(back.heard, [1, 2])
})

test("the data logged for a room join does not grow with the session's rooms or socket.data", async (t) => {
  const cluster = new Cluster(t, recovery)
  const node = await cluster.node()
  const client = await cluster.client(node)
  client.remote.data = { profile: 'x'.repeat(5_000) }
  for (let k = 0; k < 900; k++) await client.remote.join(`room ${k}`)
  await settle(node, [client])
  const { messages, more } = await node.connection.history(`${cluster.prefix}/sessions/#`, { limit: 1_000 })
  t.false(more)
  t.true(messages.map(({ activity }) => activity['text']).join('').length < 900 * 400)
})

for (const joins of [false, true])
  test(`a server's last emit before shutdown does not make a client miss another server's ${joins ? 'room change' : 'event'}`, async (t) => {
    const cluster = new Cluster(t, recovery)
    const a = await cluster.node()
    // Both servers share one JWP connection, so that their emits are logged in call order.
    const b = await cluster.node({}, a.connection)
    const client = await cluster.client(a)
    await settle(a, [client])
    client.remote.on('disconnect', () => a.io.emit('say', 'left'))
    b.io.emit('say', 1)
    if (joins) b.io.socketsJoin('red')
    a.io.emit('say', 'bye')
    const closed = a.io.close()
    b.io.emit('say', 2)
    await closed
    await until(() => client.socket.disconnected)
    t.deepEqual(client.heard, joins ? [1] : [1, 'bye'])
    const back = await cluster.client(b, { auth: authOf(client) })
    t.deepEqual([...client.heard, ...back.heard], [1, 'bye', 'left', 2])
    t.is(back.remote.rooms.has('red'), joins)
  })

test('a shutdown does not wait for the events of a program that keeps emitting', async (t) => {
  const cluster = new Cluster(t, recovery)
  const node = await cluster.node()
  await cluster.client(node)
  let isClosed = false
  void node.io.close().then(() => (isClosed = true))
  for (; !isClosed; await new Promise(setImmediate)) node.io.emit('say', 'tick')
  t.deepEqual(cluster.errors, [])
})

for (const obstacle of ['closes', 'rejects it'])
  test(`a client gets its missed events once if the first server that it tries ${obstacle}`, async (t) => {
    const cluster = new Cluster(t, { connectionStateRecovery: { skipMiddlewares: false } })
    const [a, b, c] = await cluster.three()
    const client = await cluster.client(a)
    await drop(a, client)
    a.io.emit('say', 'missed')
    await a.io.fetchSockets()
    b.io.use((_socket, next) => {
      if (obstacle === 'closes') void b.io.close()
      next(obstacle === 'closes' ? undefined : new Error('not now'))
    })
    const { socket } = client
    const dial = (port: number): void => {
      Object.assign(socket.io, { uri: `http://127.0.0.1:${port}` })
      Object.assign(socket.io.opts, { port })
      socket.connect()
    }
    let hasEnded = false
    socket.io.once('close', () => (hasEnded = true))
    dial(b.port)
    await until(() => hasEnded)
    dial(c.port)
    await until(() => socket.connected)
    t.deepEqual([socket.recovered, client.heard, cluster.errors], [true, ['missed'], []])
  })

test('a circular value in socket.data is named in the error', async (t) => {
  const cluster = new Cluster(t, recovery)
  const node = await cluster.node()
  const { remote } = await cluster.client(node)
  const timer = setInterval(() => undefined, 60_000).unref()
  remote.data = { timer }
  void remote.join('red')
  await until(() => cluster.errors.length > 0)
  t.regex(cluster.errors[0]!.message, /cannot save the session .* circular .* at .*timer/)
})

const sessionEnders: Record<string, (here: Node, other: Node) => unknown> = {
  'disconnectSockets at its new server': (here) => here.io.disconnectSockets(),
  'a committed disconnectSockets at its new server': (here) => {
    here.io.disconnectSockets(true)
    return here.io.fetchSockets()
  },
  'disconnectSockets at another server': (_here, other) => {
    other.io.disconnectSockets()
    return other.io.fetchSockets()
  },
  'a lost event': (here) => {
    here.io.emit('say', 1n)
    return here.io.fetchSockets()
  },
  'a gap': (here) => here.connection.emit('gap', { from: 1, to: 3, missed: 3 }),
}
for (const [cause, endSession] of Object.entries(sessionEnders))
  for (const transport of ['websocket', 'polling'])
    test(`after ${cause}, a ${transport} client that is recovering in a middleware leaves no socket, and returns with a new session`, async (t) => {
      const cluster = new Cluster(t, { connectionStateRecovery: { skipMiddlewares: false } })
      const [a, b] = await cluster.three()
      const client = await cluster.client(a)
      await client.remote.join('red')
      const auth = await drop(a, client)
      b.io.use((socket, next) => {
        const ending = socket.recovered ? endSession(b, a) : undefined
        if (ending instanceof Promise) void ending.then(() => next())
        else next()
      })
      const connected: boolean[] = []
      b.io.on('connection', ({ recovered }) => connected.push(recovered))
      const socket = cluster.dial(b, { auth, transport })
      await new Promise((resolve) => socket.io.once('close', resolve))
      t.deepEqual(await a.io.fetchSockets(), [])
      t.deepEqual([...b.io.sockets.adapter.rooms.keys()], [])
      t.false((await cluster.client(b, { auth })).socket.recovered)
      t.deepEqual(connected, [false])
    })
