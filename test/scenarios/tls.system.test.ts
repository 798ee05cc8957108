/** A TLS-only cluster, and the peers that it refuses. */
import { chmodSync, readFileSync } from 'node:fs'
import { connect } from '@jwp/client'
import { fromWire, toWire, type ServerMessage } from '@jwp/protocol'
import { asClient, asServer, type DialTls } from '@jwp/lines'
import { dialLink, eventually } from '@jwp/transport'
import { identityFrom, TestAuthority } from '#certificates'
import { freePort } from '@jwp/transport'
import test from 'ava'
import { ask } from '../support/ask-http.js'
import { LineClient } from '../support/line-client.js'
import { RealCluster } from '../support/real-cluster.js'

const authority = new TestAuthority('the CA of the network')
const another = new TestAuthority('the CA of another network')
test.after.always(() => {
  authority.end()
  another.end()
})
const ca = readFileSync(authority.ca, 'utf8')

test('servers, clock, clients and tools work over TLS, including failover', async (t) => {
  const cluster = new RealCluster(t)
  cluster.authority = authority
  await cluster.startClock()
  await cluster.startServer('a')
  await Promise.all([cluster.startServer('b', 'a'), cluster.startServer('c', 'a')])
  await cluster.untilShape('a b<a c<a')
  const { port } = cluster.server('b')

  const connection = await connect({ servers: [`localhost:${port}`], tls: { ca } })
  t.teardown(() => connection.close({ now: true }))
  const got: unknown[] = []
  connection.on('broadcast', ({ activity }) => got.push(activity['text']))
  await connection.send({ text: 'before' })
  await eventually('the root has the time from the clock', async () =>
    (await cluster.status('a'))?.clock.mode === 'clock' ? true : undefined,
  )

  const byHand = new LineClient(t, cluster.server('c').port, ca)
  await byHand.ask({ command: 'LOGIN', username: 'anonymous' })
  const piped = cluster.start('client', port, ['client', '-rp', String(port), '--tls-ca', authority.ca])
  piped.child.stdin!.end('{"text":"from a pipe"}\n')
  t.is(await piped.ended, 0, piped.printed())
  await byHand.take('ACTIVITY_BROADCAST')

  const tree = cluster.start('tree', 0, ['tree', '--json', ...cluster.tlsFlags()])
  t.is(await tree.ended, 0, tree.printed())
  t.is((JSON.parse(tree.printed()) as { servers: unknown[] }).servers.length, 3)

  await cluster.kill('a')
  await cluster.untilOneTree('b', 'c')
  await connection.send({ text: 'after the root' })
  await cluster.kill('b')
  await connection.send({ text: 'at another server' })
  await eventually('all came, once', () => (got.length === 4 ? true : undefined))
  t.deepEqual(got, ['before', 'from a pipe', 'after the root', 'at another server'])
})

test('an autoscaled server also uses TLS', async (t) => {
  const cluster = new RealCluster(t)
  cluster.authority = authority
  await cluster.startClock()
  const a = await cluster.startServer('a', undefined, ['--max-clients', '1', '--autoscale'])
  const server = `localhost:${a.port}`
  const connections = [1, 2].map(() => connect({ servers: [server], tls: { ca } }))
  for (const connection of await Promise.all(connections)) t.teardown(() => connection.close({ now: true }))
  t.is(cluster.started().length, 1)
  t.is((await cluster.status('a'))!.clients, 1)
})

test('a peer without TLS gets an explanation in its own protocol', async (t) => {
  const cluster = new RealCluster(t)
  cluster.authority = authority
  const { port } = await cluster.startServer('a')
  const info = 'this server speaks TLS only: connect with TLS'

  const plain = new LineClient(t, port)
  t.deepEqual(await plain.ask({ command: 'LOGIN', username: 'anonymous' }), {
    command: 'INVALID_MESSAGE',
    info,
    code: 'tls-required',
  })
  await plain.untilClosed()
  t.deepEqual(await ask({ port, path: '/healthz', tls: false }), { ok: false, text: `${info}\n` })
  t.deepEqual(await learnedBy(port, undefined), [{ type: 'AUTHENTICATION_FAIL', info }])

  const argv = ['server', '-lp', String(await freePort()), '-rp', String(port), '-s', 'aaa']
  const server = cluster.start('x', 0, argv)
  t.is(await server.ended, 4)
  t.regex(server.printed(), /speaks TLS only/)

  const client = cluster.start('client', port, ['client', '-rp', String(port)])
  client.child.stdin!.end()
  t.not(await client.ended, 0)
  t.regex(client.printed(), /speaks TLS only/)
})

test('a server without a valid cluster certificate is refused, and learns nothing', async (t) => {
  const cluster = new RealCluster(t)
  cluster.authority = authority
  await cluster.startServer('a')
  await cluster.startServer('b', 'a')
  const { port } = cluster.server('a')
  const before = await eventually('the child is in sync', async () => {
    const status = await cluster.status('a')
    return status?.children[0]?.core === true && status.contacts > 0 ? status : undefined
  })
  const trusting = { ...another.issue(), ca: authority.ca }
  for (const [what, files, words] of [
    ['one of another CA', trusting, /your certificate is not signed by the cluster's CA/],
    ['an expired one', authority.issue({ days: -1 }), /your certificate has expired/],
  ] as const) {
    const identity = identityFrom(files)
    const learned = await learnedBy(port, asServer(identity))
    t.is(learned.length, 1, what)
    t.regex((learned[0] as { info: string }).info, words)

    const argv = ['server', '-lp', String(await freePort()), '-rp', String(port), '-s', 'aaa']
    const refused = cluster.start('x', 0, [...argv, ...cluster.tlsFlags(files)])
    t.is(await refused.ended, 4, refused.printed())
    t.regex(refused.printed(), words)
    t.is(/local certificate has expired/.test(refused.printed()), what === 'an expired one')
  }
  const learned = await learnedBy(port, asClient({ ca }))
  t.deepEqual(learned, [
    {
      type: 'AUTHENTICATION_FAIL',
      info: "a certificate from the cluster's CA is required (--tls-cert, --tls-key)",
    },
  ])
  const after = await cluster.status('a')
  t.deepEqual(after?.children, before.children)
  t.is(after?.contacts, before.contacts, 'nothing of them was kept')
})

test('a client rejects a server certificate from another CA or for another host', async (t) => {
  const cluster = new RealCluster(t)
  cluster.authority = another
  const { port } = await cluster.startServer('a')
  cluster.authority = authority
  const client = cluster.start('client', port, ['client', '-rp', String(port), '--tls-ca', authority.ca])
  client.child.stdin!.end()
  t.is(await client.ended, 5)
  t.regex(client.printed(), /cannot be trusted: its certificate is signed by no CA that this side trusts/)
  await t.throwsAsync(connect({ servers: [`localhost:${port}`], tls: { ca }, withinMs: 4_000 }), {
    message: /its certificate is signed by no CA that this side trusts/,
  })

  cluster.authority = { issue: () => authority.issue({ names: 'DNS:elsewhere.lan' }) }
  const elsewhere = await cluster.startServer('b')
  await t.throwsAsync(connect({ servers: [`localhost:${elsewhere.port}`], tls: { ca }, withinMs: 4_000 }), {
    message: /its certificate is for another host/,
  })
  await cluster.startServer('c', 'b')
  await cluster.untilShape('b c<b')
})

test('invalid certificates and world-readable keys are refused at start-up', async (t) => {
  const cluster = new RealCluster(t)
  const { cert, key, ca: file } = authority.issue()
  const start = async (files: { cert: string; key: string; ca: string }): Promise<string> => {
    const argv = ['server', '-lp', String(await freePort()), ...cluster.tlsFlags(files)]
    const server = cluster.start('x', 0, argv)
    t.is(await server.ended, 2)
    return server.printed()
  }
  t.regex(await start({ cert, key: authority.issue().key, ca: file }), /invalid TLS files/)
  t.regex(await start({ cert: '/nowhere', key, ca: file }), /cannot read \/nowhere/)
  chmodSync(key, 0o644)
  t.regex(await start({ cert, key, ca: file }), /the key file .* is accessible to all users/)
})

/** Requests the status with the right secret, and returns all messages received until the link closes. */
function learnedBy(port: number, tls: DialTls | undefined): Promise<ServerMessage[]> {
  const learned: ServerMessage[] = []
  return new Promise((resolve, reject) => {
    dialLink(
      { host: 'localhost', port, tls },
      {
        onOpen: (link) => {
          link.onMessages = (messages) => {
            for (const message of messages) learned.push(fromWire(message) as ServerMessage)
          }
          link.onClosed = () => resolve(learned)
          link.send(toWire({ type: 'STATUS', secret: 'aaa' }))
          link.flush()
        },
        onFailure: (why, info) => reject(new Error(`${why}: ${info}`)),
      },
    )
  })
}
