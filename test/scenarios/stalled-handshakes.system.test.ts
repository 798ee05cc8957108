/** TLS handshakes that never end hold up neither logins nor servers, though they come from the same address. */
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { connect, createServer, type Socket } from 'node:net'
import { connect as connectTls } from 'node:tls'
import { TestAuthority } from '#certificates'
import test, { type ExecutionContext } from 'ava'
import { eventually } from '@jwp/transport'
import { LineClient } from '../support/line-client.js'
import { RealCluster } from '../support/real-cluster.js'

const authority = new TestAuthority('the CA of the network')
test.after.always(() => {
  authority.end()
})
const ca = readFileSync(authority.ca, 'utf8')

/** Records a real TLS ClientHello. */
async function clientHello(): Promise<Buffer> {
  const listener = createServer().listen(0, '127.0.0.1')
  await once(listener, 'listening')
  const client = connectTls({ port: (listener.address() as { port: number }).port, host: '127.0.0.1' })
  client.on('error', () => undefined)
  const [socket] = (await once(listener, 'connection')) as [Socket]
  const [hello] = (await once(socket, 'data')) as [Buffer]
  socket.destroy()
  client.destroy()
  listener.close()
  return hello
}

/** Opens connections that stall after `first`, and returns a function that counts the closed ones. */
async function stall(t: ExecutionContext, port: number, count: number, first: Buffer): Promise<() => number> {
  let closed = 0
  for (let i = 0; i < count; i++) {
    const socket = connect(port, '127.0.0.1')
    socket.on('error', () => undefined)
    t.teardown(() => socket.destroy())
    await once(socket, 'connect')
    socket.on('close', () => closed++)
    socket.resume()
    socket.write(first)
  }
  return () => closed
}

/** Keeps `atOnce` stalled connections open, replacing closed ones up to `inAll` in total. Returns live counters. */
function keepStalling(
  t: ExecutionContext,
  port: number,
  { atOnce, inAll }: { atOnce: number; inAll: number },
  first: Buffer,
): { readonly open: number; readonly come: number } {
  const stalled = { open: 0, come: 0 }
  let isOver = false
  const sockets = new Set<Socket>()
  const come = (): void => {
    if (isOver || stalled.come >= inAll) return
    stalled.come++
    const socket = connect(port, '127.0.0.1')
    sockets.add(socket)
    socket.on('connect', () => stalled.open++)
    socket.on('error', () => undefined)
    socket.resume()
    socket.write(first)
    socket.on('close', () => {
      sockets.delete(socket)
      setImmediate(come)
    })
  }
  for (let i = 0; i < atOnce; i++) come()
  t.teardown(() => {
    isOver = true
    for (const socket of sockets) socket.destroy()
  })
  return stalled
}

/** Half of this process's open-file limit, after a reserve. The servers are its children and inherit the limit. */
function mostSockets(): number {
  const told = /^Max open files\s+(\d+)/m.exec(readFileSync('/proc/self/limits', 'utf8'))?.[1]
  return Math.floor((Number(told ?? 1_024) - 200) / 2)
}

for (const [what, first, comingBack] of [
  ['an incomplete TLS record', () => Buffer.from('160301020001', 'hex'), 4],
  // These stalled connections are not reopened when the server closes them. They would compete for every handshake slot
  // with the legitimate peers, which have the same address and so look the same to the server.
  ['a ClientHello followed by silence', clientHello, 0],
] as const)
  test.serial(
    `with 2,000 stalled handshakes (${what}), a root failover ends with one root and logins work`,
    async (t) => {
      const cluster = new RealCluster(t)
      cluster.authority = authority
      await cluster.startClock()
      await cluster.startServer('a')
      const { port } = await cluster.startServer('b', 'a')
      await cluster.startServer('c', 'a')
      await cluster.startServer('d', 'b')
      await cluster.untilShape('a b<a c<a d<b')
      const atOnce = Math.min(2_000, mostSockets())
      const stalled = keepStalling(t, port, { atOnce, inAll: (1 + comingBack) * atOnce }, await first())
      await eventually('all of them are there', () => stalled.open >= atOnce || undefined)
      const killedMs = performance.now()
      const dies = cluster.kill('a')
      const logIn = async (): Promise<void> => {
        const startedMs = performance.now()
        const client = new LineClient(t, port, ca)
        t.is((await client.ask({ command: 'LOGIN', username: 'anonymous' }))['command'], 'LOGIN_SUCCESS')
        t.log(`a login took ${Math.round(performance.now() - startedMs)} ms`)
      }
      const logins = Promise.all([logIn(), dies.then(logIn), dies.then(logIn)])
      await dies
      const root = await cluster.untilOneTree('b', 'c', 'd')
      t.log(`one tree after ${Math.round(performance.now() - killedMs)} ms`)
      await logins
      const others = ['b', 'c', 'd'].filter((letter) => letter !== root)
      t.true(['b', 'c'].includes(root), `an heir took over, not ${root}`)
      for (const letter of others)
        t.notRegex(cluster.server(letter).printed(), /became root|took over/, `${letter} founded nothing`)
      t.log(`${stalled.come} have come`)
    },
  )

for (const [what, first, words] of [
  ['an incomplete TLS record', () => Buffer.from('160301020001', 'hex'), undefined],
  [
    'a ClientHello followed by silence',
    clientHello,
    /128 concurrent TLS handshakes from 127\.0\.0\.1, the per-address limit/,
  ],
] as const)
  test.serial(what, async (t) => {
    const cluster = new RealCluster(t)
    cluster.authority = authority
    await cluster.startClock()
    const { port } = await cluster.startServer('a')
    await cluster.startServer('b', 'a')
    await cluster.untilShape('a b<a')
    const closed = await stall(t, port, 600, await first())
    const startedMs = performance.now()
    const client = new LineClient(t, port, ca)
    t.is((await client.ask({ command: 'LOGIN', username: 'anonymous' }))['command'], 'LOGIN_SUCCESS')
    t.log(`a login took ${Math.round(performance.now() - startedMs)} ms`)
    if (words === undefined) t.is(closed(), 0, 'no handshake slot had to be freed')
    await cluster.startServer('c', 'a')
    await cluster.untilShape('a b<a c<a')
    t.notRegex(cluster.server('b').printed(), /silent|lost its parent|became root/)
    // The limit is reported when a handshake is evicted, which it is only after a second.
    if (words !== undefined) await eventually('it is logged', () => words.test(cluster.server('a').printed()))
  })
