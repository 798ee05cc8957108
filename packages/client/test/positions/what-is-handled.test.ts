/** A message counts as handled when a loop requests the next one, or when its listeners return. */
import test, { type ExecutionContext } from 'ava'
import { connect, type Broadcast, type Connection } from '@jwp/client'
import { asEpoch } from '@jwp/protocol'
import { until } from '@jwp/transport'
import { broadcastLine, CoreBench, serverAt, welcomeLine } from '../support/core-bench.js'
import { ScriptedServer } from '../support/scripted-server.js'

async function begin(t: ExecutionContext): Promise<{ server: ScriptedServer; connection: Connection }> {
  const server = await ScriptedServer.start()
  t.teardown(() => server.stop())
  const connection = await connect({
    servers: [server.address],
    username: 'aaron',
    secret: 'x',
    limits: { confirmEveryMs: 1 },
  })
  t.teardown(() => connection.close({ now: true }))
  return { server, connection }
}

const say = (server: ScriptedServer, ...numbers: number[]): void => {
  for (const n of numbers) server.broadcast(server.connections[0]!, { n })
}

const confirmed = (server: ScriptedServer): number =>
  Math.max(0, ...server.heardCommands('DELIVERED').map(({ index }) => index as number))

test('a message is confirmed when the loop requests the next one', async (t) => {
  const { server, connection } = await begin(t)
  const iterator = connection[Symbol.asyncIterator]()
  say(server, 1, 2, 3)
  const first = (await iterator.next()).value as Broadcast
  await connection.send({ text: 'while it holds the first' })
  t.is(first.n, 1)
  t.is(confirmed(server), 0)
  await iterator.next()
  await until(() => confirmed(server) === 1, 'the first to be confirmed')
  await iterator.next()
  await until(() => confirmed(server) === 2, 'the second to be confirmed')
})

test('a message is confirmed when its listeners have returned', async (t) => {
  const { server, connection } = await begin(t)
  const heard: number[] = []
  connection.on('broadcast', ({ n }) => heard.push(n))
  say(server, 1, 2)
  await until(() => confirmed(server) === 2, 'both to be confirmed')
  t.deepEqual(heard, [1, 2])
})

test('a graceful close confirms no message that the loop has not finished', async (t) => {
  const { server, connection } = await begin(t)
  const iterator = connection[Symbol.asyncIterator]()
  say(server, 1, 2, 3)
  await iterator.next()
  await iterator.next()
  await connection.close()
  await until(() => server.heardCommands('LOGOUT').length === 1, 'the logout')
  t.is(confirmed(server), 1)
})

test('closing after a break confirms the messages before the one at which the loop left', async (t) => {
  const { server, connection } = await begin(t)
  say(server, 1, 2, 3)
  for await (const { n } of connection) if (n === 2) break
  await connection.close()
  await until(() => server.heardCommands('LOGOUT').length === 1, 'the logout')
  t.is(confirmed(server), 1)
})

test('if the application never reads its buffered broadcasts, the client confirms them only when it closes', async (t) => {
  const { server, connection } = await begin(t)
  say(server, 1, 2)
  await connection.send({ text: 'after both' })
  t.is(confirmed(server), 0)
  await connection.close()
  await until(() => confirmed(server) === 3, 'all to be confirmed')
})

test('messages that LOGIN_SUCCESS reports as missed cause a gap event', async (t) => {
  const server = await ScriptedServer.start((_, connection) => {
    connection.writeCommand(welcomeLine({ lineage: [['1.root#1', 9]], at: 9, missed: 3 }))
  })
  t.teardown(() => server.stop())
  const connection = await connect({ servers: [server.address], username: 'aaron', secret: 'x' })
  t.teardown(() => connection.close({ now: true }))
  const gap = await new Promise((resolve) => connection.once('gap', resolve))
  t.deepEqual(gap, { from: 1, to: 9, missed: 3 })
})

/** A named client that has handled one message, and has not confirmed it. */
function afterOneMessage(): CoreBench {
  const bench = new CoreBench({ username: 'aaron', secret: 'x' })
  bench.logIn()
  bench.say(broadcastLine({ index: 1, n: 1 }))
  bench.give({ type: 'handled', epoch: asEpoch('1.root#1'), index: 1 })
  bench.take()
  return bench
}

const redirect = { command: 'REDIRECT', ...serverAt(2) }

for (const when of ['before', 'after'])
  test(`close confirms the read position at the next server if a redirect arrives ${when} the call`, (t) => {
    const bench = afterOneMessage()
    if (when === 'before') bench.say(redirect)
    bench.give({ type: 'close', gracefully: true })
    if (when === 'after') bench.say(redirect)
    bench.give({ type: 'connected' })
    t.deepEqual(bench.takeAll('stop'), [])
    bench.say(welcomeLine({ at: 1, lineage: [['1.root#1', 1]] }))
    t.like(bench.takeAll('send'), [
      { command: { command: 'DELIVERED', index: 1 } },
      { command: { command: 'LOGOUT' } },
    ])
    bench.say({ command: 'LOGOUT_SUCCESS' })
    t.deepEqual(bench.takeAll('stop'), [{ type: 'stop', error: undefined }])
  })

test('close waits for the server to confirm the logout, and otherwise logs out again at the next server', (t) => {
  const bench = afterOneMessage()
  bench.give({ type: 'close', gracefully: true })
  bench.give({ type: 'disconnected' })
  bench.give({ type: 'connected' })
  t.deepEqual(bench.takeAll('stop'), [])
  bench.say(welcomeLine({ at: 1, lineage: [['1.root#1', 1]] }))
  t.like(bench.takeAll('send'), [
    { command: { command: 'DELIVERED', index: 1 } },
    { command: { command: 'LOGOUT' } },
  ])
  bench.say({ command: 'LOGOUT_SUCCESS' })
  t.deepEqual(bench.takeAll('stop'), [{ type: 'stop', error: undefined }])
})

test('a close does not take back a session that another program has taken over', (t) => {
  const bench = afterOneMessage()
  bench.give({ type: 'close', gracefully: true })
  bench.say({ command: 'AUTHENTICATION_FAIL', code: 'session-taken-over', info: 'taken over' })
  t.deepEqual(bench.takeAll('stop'), [{ type: 'stop', error: undefined }])
})

test('a close without a server ends after five seconds, with a warning', (t) => {
  const bench = afterOneMessage()
  bench.give({ type: 'disconnected' })
  bench.give({ type: 'close', gracefully: true })
  bench.advance(4_999)
  t.is(bench.takeAll('stop').length, 0)
  bench.advance(1)
  t.like(
    bench.take().filter(({ type }) => type === 'stop' || type === 'report'),
    [{ event: { event: 'warning' } }, { type: 'stop' }],
  )
})
