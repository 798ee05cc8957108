/** Where an embedded clock listens. Only a port on all interfaces answers at 127.0.0.2. */
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { connect } from 'node:net'
import { join } from 'node:path'
import { startClock } from '@jwp/clock-server'
import { eventually } from '@jwp/transport'
import { TestAuthority } from '#certificates'
import test from 'ava'
import { LineClient } from '../support/line-client.js'
import { RealCluster } from '../support/real-cluster.js'

const authority = new TestAuthority()
test.after.always(() => authority.end())

async function accepts(host: string, port: number): Promise<boolean> {
  const socket = connect(port, host)
  return once(socket, 'connect')
    .then(
      () => true,
      () => false,
    )
    .finally(() => socket.destroy())
}

for (const [title, names, bindHost, isEverywhere] of [
  ['without options', undefined, undefined, false],
  ['with a bind address', undefined, '0.0.0.0', true],
  ['with a certificate for loopback', 'DNS:localhost,IP:127.0.0.1,IP:::1', undefined, false],
  ['with a certificate for a host name', 'DNS:localhost,DNS:alpha', undefined, true],
  ['with a certificate for a network address', 'IP:192.0.2.1', undefined, true],
  ['with such a certificate and a loopback address', 'DNS:alpha', '127.0.0.1', false],
] as const)
  test(`startClock ${title} listens on ${isEverywhere ? 'all interfaces' : 'loopback'}`, async (t) => {
    const files = names && authority.issue({ names })
    const tls = files && {
      cert: readFileSync(files.cert),
      key: readFileSync(files.key),
      ca: readFileSync(files.ca),
    }
    const file = join(new RealCluster(t).folder, 'clock.json')
    const clock = await startClock({ listenPort: 0, file, bindHost, tls, log: { silent: true } })
    t.teardown(() => clock.stop())
    t.true(await accepts('127.0.0.1', clock.port))
    t.is(await accepts('127.0.0.2', clock.port), isEverywhere)
  })

test('a server without TLS logs why a clock with TLS refuses it', async (t) => {
  const cluster = new RealCluster(t)
  cluster.authority = authority
  await cluster.startClock()
  cluster.authority = undefined
  const server = await cluster.startServer('a')
  const client = new LineClient(t, server.port)
  await client.ask({ command: 'LOGIN', username: 'anonymous' })
  client.send({ command: 'ACTIVITY_MESSAGE', activity: {} })
  const refusal = await eventually(
    'the status has the refusal',
    async () => (await cluster.status('a'))?.clock.refusal,
  )
  t.regex(refusal, /the clock refused: .*TLS/)
  t.true(server.printed().includes(refusal))
})
