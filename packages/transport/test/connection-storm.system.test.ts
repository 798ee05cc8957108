/** Links and health checks do not wait behind a storm of clients. The tests count who is served first, not time. */
import { get } from 'node:http'
import { get as getSecurely } from 'node:https'
import { connect } from 'node:net'
import { connect as connectTls } from 'node:tls'
import { asServer, type LineConnection } from '@jwp/lines'
import { until } from '@jwp/transport'
import test, { type ExecutionContext } from 'ava'
import { HandshakeQueue, laneOf } from '#dist/handshake-queue.js'
import { identityFrom, TestAuthority } from './support/certificates.js'
import { dial, localhost, testPort } from './support/test-port.js'

const authority = new TestAuthority()
const identity = identityFrom(authority.issue())
test.after.always(() => authority.end())

const stormSize = 100
const block = (ms: number): void => void Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms)

/**
 * Queues clients, each of which costs a whole turn, and then a link and a health check.
 * @returns how many clients were served before each of the two was answered
 */
async function overtake(t: ExecutionContext, hasTls: boolean): Promise<number[]> {
  let served = 0
  const onLines = (connection: LineConnection): void => {
    connection.onValue = () => {
      served++
      block(10)
    }
  }
  // Few slots keep the other handshakes waiting, as a fleet does with the default limits.
  const handshakes = { limitMs: 60_000, most: 2, mostPerAddress: 2, keptForLinks: 0, stalledAfterMs: 60_000 }
  const { port } = await testPort(
    t,
    { onLines, onHttp: (_request, response) => void response.end('ok') },
    hasTls ? { tls: identity, handshakes } : {},
  )
  const target = { host: localhost, port, rejectUnauthorized: false }
  const addClients = (count: number): void => {
    for (let k = 0; k < count; k++) {
      const socket = (hasTls ? connectTls(target) : connect(target)).on('error', () => undefined)
      socket.write('{}\n')
      t.teardown(() => socket.destroy())
    }
  }
  addClients(stormSize / 2)
  const link = dial(port, undefined, hasTls ? asServer(identity) : undefined).then((opened) => opened.close())
  const health = new Promise((resolve, reject) => {
    const options = { ...target, path: '/healthz', agent: false, ALPNProtocols: ['http/1.1'] }
    ;(hasTls ? getSecurely : get)(options, (response) => resolve(response.resume())).on('error', reject)
  })
  // Being the newest is no advantage either.
  addClients(stormSize / 2)
  const counts = await Promise.all([link, health].map((answered) => answered.then(() => served)))
  await until(() => served === stormSize)
  return counts
}

for (const hasTls of [false, true])
  test.serial(`a link and a health check overtake queued ${hasTls ? 'TLS' : 'TCP'} clients`, async (t) => {
    const counts = await overtake(t, hasTls)
    t.log(`clients served first: ${counts.join(', ')}`)
    for (const count of counts) t.true(count < stormSize / 3)
  })

test('waiting handshakes take turns by lane, and within a lane by address', (t) => {
  const queue = new HandshakeQueue<string>()
  const add = (name: string, hello: string, isKnown = false): void =>
    queue.add(laneOf(Buffer.from(hello), isKnown), name[0]!, name)
  for (const name of ['a1', 'a2', 'a3', 'b1', 'c1']) add(name, '')
  for (const name of ['d-browser', 'e-browser']) add(name, '\x02h2\x08http/1.1')
  add('f-balancer', '', true)
  add('a-link', '\x08jwp-link')
  const order: string[] = []
  for (let next; (next = queue.take((name) => name !== 'b1'));) order.push(next)
  t.deepEqual(order, ['a3', 'd-browser', 'f-balancer', 'a-link', 'c1', 'e-browser', 'a1', 'a2'])
  queue.remove('other', 'b', 'b1')
  t.true(queue.isEmpty)
})
