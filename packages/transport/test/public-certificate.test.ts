/** Who is shown the public certificate on the shared port, and that it admits no server. */
import { once } from 'node:events'
import { connect, createServer, type AddressInfo } from 'node:net'
import { connect as connectTls, type ConnectionOptions } from 'node:tls'
import { asServer } from '@jwp/lines'
import { AddressRanges, dialLink, freePort, until, type SharedPortOptions } from '@jwp/transport'
import test, { type ExecutionContext } from 'ava'
import { serverNameIn } from '#dist/client-hello.js'
import { identityFrom, PublicAuthority, TestAuthority } from './support/certificates.js'
import { handshake } from './support/net-ipc-frames.js'
import { dial, localhost, testPort } from './support/test-port.js'

const cluster = new TestAuthority()
const authority = new PublicAuthority()
test.after.always(() => [cluster, authority].forEach((each) => each.end()))
const tls = identityFrom(cluster.issue({ subject: 'cluster' }))
const publicFor = (names: string, more = {}) => identityFrom(authority.issue({ names, ...more }))

const open = (t: ExecutionContext, names: string, options: Partial<SharedPortOptions> = {}) =>
  testPort(t, {}, { tls, publicTls: publicFor(names), ...options })

/** The common name of the certificate that a client is shown. */
async function shown(port: number, options: ConnectionOptions = {}, preface = ''): Promise<string> {
  const socket = connect({ host: localhost, port })
  await new Promise((resolve) => socket.write(preface, resolve))
  const secured = connectTls({ socket, rejectUnauthorized: false, ...options })
  await once(secured, 'secureConnect')
  const name = String(secured.getPeerCertificate().subject.CN)
  secured.destroy()
  return name
}

test("the public certificate is shown under its own names, and the cluster's under all others", async (t) => {
  const { port } = await open(t, 'DNS:jwp.example,DNS:*.devices.example')
  for (const maxVersion of ['TLSv1.2', 'TLSv1.3'] as const) {
    for (const servername of ['jwp.example', 'JWP.Example', 'jwp.example.', 'eu.devices.example'])
      t.is(await shown(port, { servername, maxVersion, ALPNProtocols: ['mqtt'] }), 'public', servername)
    for (const servername of ['', 'alpha', 'a.b.devices.example', 'jwp.example.org', 'é', '.', 'a%b'])
      t.is(await shown(port, { servername, maxVersion }), 'cluster', servername)
  }
  t.is(await shown(port, { servername: 'jwp.example', ALPNProtocols: ['http/1.1', 'jwp-link'] }), 'cluster')
})

test('a client that sends no name gets the public certificate on the second port, or at a listed address', async (t) => {
  const secondPort = await freePort()
  const { port } = await open(t, 'DNS:jwp.example', { secondPort })
  t.deepEqual([await shown(port), await shown(secondPort)], ['cluster', 'public'])
  const listed = await open(t, `IP:${localhost}`)
  t.is(await shown(listed.port), 'public')
  const link = await dial(listed.port, undefined, asServer(tls))
  link.close()
})

test("without a name, a proxy's clients get the public certificate, and its health checks the cluster's", async (t) => {
  const { port } = await open(t, 'DNS:jwp.example', { proxies: new AddressRanges([localhost]) })
  const from = (address: string): string => `PROXY TCP4 ${address} ${localhost} 40000 ${port}\r\n`
  t.is(await shown(port, {}, from('192.0.2.7')), 'public')
  t.is(await shown(port, {}, from(localhost)), 'cluster')
  t.is(await shown(port, {}, 'PROXY UNKNOWN\r\n'), 'cluster')
})

test('no certificate of the public CA opens a link, whichever certificate the server has shown', async (t) => {
  const refused: string[] = []
  const publicTls = publicFor('DNS:localhost')
  const { port } = await testPort(
    t,
    { onLink: () => t.fail('a link was admitted'), onRefusedLink: (_link, info) => refused.push(info) },
    { tls, publicTls },
  )
  const ignore = (): void => undefined
  for (const identity of [publicTls, publicFor('DNS:localhost', { serverOnly: false })]) {
    const outcome = { onOpen: ignore, onFailure: ignore }
    dialLink({ host: 'localhost', port, tls: asServer({ ...identity, ca: tls.ca }) }, outcome)
    // Like a link of an older release, which does not announce itself.
    const old = connectTls({ ...identity, host: localhost, port, servername: 'localhost' })
    t.teardown(() => old.destroy())
    await once(old, 'secureConnect')
    old.on('error', ignore).write(handshake)
  }
  await until(() => refused.length === 4)
  for (const info of refused) t.regex(info, /not signed by the cluster's CA|must allow clientAuth/)
})

test('a truncated or damaged ClientHello never makes the search for its name throw', async (t) => {
  const server = createServer().listen(0, localhost)
  t.teardown(() => server.close())
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo
  const client = connectTls({ host: localhost, port, servername: 'jwp.example' }).on('error', () => undefined)
  t.teardown(() => client.destroy())
  const hello = await new Promise<Buffer>((resolve) =>
    server.once('connection', (socket) => socket.on('error', () => undefined).once('data', resolve)),
  )
  t.is(serverNameIn(hello), 'jwp.example')
  for (let at = 0; at < hello.length; at++)
    for (const damaged of [hello.subarray(0, at), Buffer.from(hello).fill(0xff, at, at + 1)])
      t.notThrows(() => serverNameIn(damaged))
})
