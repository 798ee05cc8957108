/** On a host with several addresses, a dead or distant one delays the connection only briefly. */
import { spawn, type ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net'
import test, { type ExecutionContext } from 'ava'
import { until } from '@jwp/transport'
import getPort, { portNumbers } from 'get-port'
import { headStartMs, raceAddresses } from '#dist/race-addresses.js'

const at = (address: string) => ({ address, family: address.includes(':') ? 6 : 4 })

async function listener(t: ExecutionContext, host: string, port = 0): Promise<Server> {
  const server = createServer((socket) => {
    socket.on('error', () => undefined)
    t.teardown(() => socket.destroy())
  })
  server.listen(port, host)
  await once(server, 'listening')
  t.teardown(() => server.close())
  return server
}

/** Starts a stopped listener whose backlog is full, so that SYNs are dropped until it gets SIGCONT. */
async function unanswered(t: ExecutionContext, host: string, port: number): Promise<ChildProcess> {
  const program = `require('net').createServer().listen({ host: '${host}', port: ${port}, backlog: 1 }, () => console.log())`
  const child = spawn(process.execPath, ['-e', program], { stdio: ['ignore', 'pipe', 'inherit'] })
  t.teardown(() => child.kill('SIGKILL'))
  await once(child.stdout, 'data')
  child.kill('SIGSTOP')
  // Fill the listener's accept backlog.
  const fillers = Array.from({ length: 6 }, () => connect({ host, port }).on('error', () => undefined))
  t.teardown(() => {
    for (const filler of fillers) filler.destroy()
  })
  await until(() => fillers.filter(({ connecting }) => !connecting).length >= 2)
  return child
}

function race(addresses: readonly string[], port: number): Promise<Socket | Error> {
  return new Promise((resolve) => {
    raceAddresses(addresses.map(at), { port }, resolve, resolve)
  })
}

test('if the first address drops packets, the connection opens to the next one', async (t) => {
  const server = await listener(t, '127.0.0.1')
  const { port } = server.address() as AddressInfo
  await unanswered(t, '127.0.0.2', port)
  const socket = await race(['127.0.0.2', '127.0.0.1'], port)
  if (socket instanceof Error) return t.fail(socket.message)
  t.is(socket.remoteAddress, '127.0.0.1')
  socket.destroy()
})

test('an address that refuses the connection is skipped immediately', async (t) => {
  const server = await listener(t, '127.0.0.1')
  const { port } = server.address() as AddressInfo
  const socket = await race(['127.0.0.3', '127.0.0.4', '127.0.0.1'], port)
  if (socket instanceof Error) return t.fail(socket.message)
  t.is(socket.remoteAddress, '127.0.0.1')
  socket.destroy()
})

test('a slow connection attempt to the first address continues after the attempt to the next has started', async (t) => {
  const port = await getPort({ port: portNumbers(20_000, 30_000) })
  const first = await unanswered(t, '127.0.0.2', port)
  await unanswered(t, '127.0.0.3', port)
  const won = race(['127.0.0.2', '127.0.0.3'], port)
  setTimeout(() => first.kill('SIGCONT'), 2 * headStartMs)
  const socket = await won
  if (socket instanceof Error) return t.fail(socket.message)
  t.is(socket.remoteAddress, '127.0.0.2')
  socket.destroy()
})

test('if all addresses refuse the connection, every error is reported', async (t) => {
  const server = await listener(t, '127.0.0.1')
  const { port } = server.address() as AddressInfo
  server.close()
  const error = await race(['127.0.0.3', '127.0.0.4'], port)
  t.true(error instanceof AggregateError)
  t.deepEqual(
    (error as AggregateError).errors.map((each: NodeJS.ErrnoException) => each.code),
    ['ECONNREFUSED', 'ECONNREFUSED'],
  )
})
