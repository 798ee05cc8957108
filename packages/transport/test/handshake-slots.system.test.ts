/** TLS handshakes have a time budget per turn, and some slots are reserved for addresses of authenticated links. */
import { once } from 'node:events'
import { connect, createServer, type Socket } from 'node:net'
import { setTimeout as delay } from 'node:timers/promises'
import { connect as connectTls } from 'node:tls'
import { asServer } from '@jwp/lines'
import type { Link } from '@jwp/transport'
import test, { type ExecutionContext } from 'ava'
import { until } from '@jwp/transport'
import { StallThreshold } from '#dist/stall-threshold.js'
import { TlsHandshakes } from '#dist/tls-handshakes.js'
import { identityFrom, TestAuthority } from './support/certificates.js'
import { ask, dial, echoLines, localhost, testPort } from './support/test-port.js'

const authority = new TestAuthority()
const identity = identityFrom(authority.issue())
test.after.always(() => {
  authority.end()
})

/** The timeouts are so long that no handshake is evicted, so any slot obtained was really free. */
const limits = {
  limitMs: 3_600_000,
  most: 24,
  mostPerAddress: 12,
  keptForLinks: 4,
  stalledAfterMs: 3_600_000,
}
const slots = limits.most - limits.keptForLinks
/** Far more connections than there are slots, from enough addresses to fill them all. */
const addresses = ['127.0.0.2', '127.0.0.3', '127.0.0.4'].flatMap((address) =>
  Array<string>(20).fill(address),
)

/** Records a real TLS ClientHello. */
async function clientHello(): Promise<Buffer> {
  const listener = createServer().listen(0, localhost)
  await once(listener, 'listening')
  const client = connectTls({ port: (listener.address() as { port: number }).port, host: localhost })
  client.on('error', () => undefined)
  const [socket] = (await once(listener, 'connection')) as [Socket]
  const [hello] = (await once(socket, 'data')) as [Buffer]
  socket.destroy()
  client.destroy()
  listener.close()
  return hello
}

interface Stalled {
  isAnswered: boolean
  isClosed: boolean
}

/** Opens a connection from `localAddress` that sends a ClientHello and then stalls. */
function stall(t: ExecutionContext, port: number, localAddress: string, hello: Buffer): Stalled {
  const stalled: Stalled = { isAnswered: false, isClosed: false }
  const socket = connect({ port, host: localhost, localAddress })
  socket.on('error', () => undefined)
  socket.on('data', () => (stalled.isAnswered = true))
  socket.on('close', () => (stalled.isClosed = true))
  socket.write(hello)
  t.teardown(() => socket.destroy())
  return stalled
}

test('unknown peers that fill all unreserved handshake slots cannot lock out a known server', async (t) => {
  const onLink = (link: Link): void => {
    link.onMessages = () => {
      // Trust the link, as a server does after a correct secret.
      link.trust()
      link.send('welcome')
      link.flush()
    }
  }
  const { port } = await testPort(t, { onLink }, { tls: identity, handshakes: limits })
  const ours = asServer(identity)
  const first = await dial(port, undefined, ours)
  t.is(await ask(first, 'let me in'), 'welcome')
  first.close()

  const hello = await clientHello()
  const stalled = addresses.map((address) => stall(t, port, address, hello))
  // Connections with a slot get an answer, and the others wait.
  await until(() => stalled.filter(({ isAnswered }) => isAnswered).length === slots)

  // Use all reserved slots at once, three times in a row.
  for (let round = 0; round < 3; round++) {
    const links = await Promise.all(
      Array.from({ length: limits.keptForLinks }, () => dial(port, undefined, ours)),
    )
    for (const link of links) {
      t.is(await ask(link, 'let me in'), 'welcome')
      link.close()
    }
  }
  t.is(stalled.filter(({ isAnswered }) => isAnswered).length, slots, 'they got none of the kept places')
  t.is(stalled.filter(({ isClosed }) => isClosed).length, 0, 'none was closed for it')
})

test.serial("a turn's budget for handshakes includes the time that Node takes to answer them", async (t) => {
  const hello = await clientHello()
  const accepted: Socket[] = []
  const listener = createServer((socket) => socket.once('readable', () => accepted.push(socket)))
  await once(listener.listen(0, localhost), 'listening')
  t.teardown(() => listener.close())
  const { port } = listener.address() as { port: number }
  const peers = Array.from({ length: 30 }, () => stall(t, port, localhost, hello))
  await until(() => accepted.length === peers.length)

  const answersPerTurn: number[] = []
  const soon = (call: () => void): void =>
    void setImmediate(() => {
      answersPerTurn.push(0)
      call()
    })
  const handshakes = new TlsHandshakes({ tls: identity }, { soon, onSecure: () => {}, onFull: () => {} })
  for (const socket of accepted) {
    t.teardown(() => socket.destroy())
    // Node reads the buffered ClientHello just before it does the cryptography, which takes 10 ms here.
    const read = socket.read.bind(socket)
    socket.read = (size?: number): unknown => {
      const bytes: unknown = read(size)
      if (bytes === null) return bytes
      answersPerTurn[answersPerTurn.length - 1]!++
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 10)
      return bytes
    }
    handshakes.take(socket, hello, false)
  }
  await until(() => peers.every(({ isAnswered }) => isAnswered))
  t.true([1, 2].includes(Math.max(...answersPerTurn)), `answers per turn: ${answersPerTurn.join(', ')}`)
})

/** A proxy that delays the server's first answer, as a slow link does. Its connections come from `addressOf`. */
async function slowLink(
  t: ExecutionContext,
  port: number,
  delayMs: number,
  addressOf: (k: number) => string,
) {
  let count = 0
  const proxy = createServer((near) => {
    const far = connect({ port, host: localhost, localAddress: addressOf(count++) })
    for (const socket of [near, far]) socket.on('error', () => undefined)
    near.on('close', () => far.destroy()).pipe(far)
    far.once('readable', () => void delay(delayMs).then(() => far.pipe(near)))
  })
  await once(proxy.listen(0, localhost), 'listening')
  t.teardown(() => proxy.close())
  return (proxy.address() as { port: number }).port
}

for (const [where, addressOf] of [
  ['behind one address', () => localhost],
  ['with an address each', (k: number) => `127.0.1.${1 + (k % 250)}`],
] as const)
  test.serial(`a fleet ${where} connects although every handshake looks stalled`, async (t) => {
    const handshakes = { limitMs: 60_000, most: 8, mostPerAddress: 8, keptForLinks: 0, stalledAfterMs: 50 }
    const { port } = await testPort(t, { onLines: echoLines }, { tls: identity, handshakes })
    const slowPort = await slowLink(t, port, 400, addressOf)
    const fleetSize = 40
    const mostAttempts = 10 * fleetSize
    let attempts = 0
    const connectDevice = async (): Promise<boolean> => {
      while (attempts++ < mostAttempts) {
        const socket = connectTls({ port: slowPort, host: localhost, rejectUnauthorized: false })
        socket.on('error', () => undefined).write('{}\n')
        const isAnswered = await new Promise((resolve) =>
          socket.on('data', () => resolve(true)).on('close', () => resolve(false)),
        )
        socket.destroy()
        if (isAnswered) return true
      }
      return false
    }
    const results = await Promise.all(Array.from({ length: fleetSize }, connectDevice))
    t.log(`${attempts} attempts`)
    t.is(results.filter(Boolean).length, fleetSize)
  })

test('the stall threshold follows the slowest recent handshake, and falls again', (t) => {
  const threshold = new StallThreshold(1_000, 5_000)
  threshold.completed(0, 400)
  t.is(threshold.msAt(400), 1_000)
  threshold.completed(0, 2_000)
  threshold.completed(3_000, 3_800)
  threshold.completed(4_000, 4_010)
  t.deepEqual(
    [4_010, 7_000, 7_001, 8_801].map((nowMs) => threshold.msAt(nowMs)),
    [4_000, 4_000, 1_600, 1_000],
  )
})
