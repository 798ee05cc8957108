/** Five servers behind nginx with TLS under a sub-path. */
import { readFileSync } from 'node:fs'
import { connect, register } from '@jwp/client'
import test from 'ava'
import { TestAuthority } from '#certificates'
import { startChromium } from '../support/chromium.js'
import { startNginx } from '../support/nginx.js'
import { RealCluster } from '../support/real-cluster.js'

const letters = ['a', 'b', 'c', 'd', 'e']

test('a page and a program in Node fail over through the proxy, and dial no other address', async (t) => {
  const authority = new TestAuthority()
  t.teardown(() => authority.end())
  const cluster = new RealCluster(t)
  cluster.balance = true
  await cluster.startClock()
  await cluster.startServer('a')
  await Promise.all(letters.slice(1).map((letter) => cluster.startServer(letter, 'a')))
  const port = await startNginx(cluster, { letters, certificate: authority.issue(), path: '/jwp/' })

  const through = { servers: [`wss://localhost:${port}/jwp`], tls: { ca: readFileSync(authority.ca) } }
  await register({ ...through, username: 'ann', secret: 'sesame' })
  const ann = await connect({ ...through, username: 'ann', secret: 'sesame' })
  t.teardown(() => ann.close({ now: true }))
  const lost: number[] = []
  ann.on('disconnected', (server) => lost.push(server!.port))

  const page = await (await startChromium(t)).newPage({ ignoreHTTPSErrors: true })
  const dialled: string[] = []
  page.on('websocket', (socket) => dialled.push(socket.url()))
  await page.goto(`https://localhost:${port}/jwp/healthz`)
  await page.evaluate(`(async () => {
    const { connect } = await import('/jwp/client.js')
    globalThis.connection = await connect({})
    globalThis.got = []
    globalThis.since = performance.now()
    void (async () => { for await (const { activity } of connection) got.push(activity.n) })()
  })()`)
  // Together, these exceed the size limit of one WebSocket message.
  await Promise.all([1, 2, 3].map((n) => ann.send({ n, text: 'x'.repeat(500_000) })))
  await page.waitForFunction('got.length === 3')
  // Wait until the connection is a second old and so counts as stable. Only the loss of a stable connection makes the
  // client start a new round of attempts over its addresses.
  await page.waitForFunction('performance.now() > since + 1100')

  const statuses = await Promise.all(letters.map((letter) => cluster.status(letter)))
  await cluster.kill(...letters.filter((_, k) => statuses[k]!.clients > 0))
  await ann.send({ n: 4 })
  await page.waitForFunction('got.length === 4')
  t.deepEqual(await page.evaluate('got'), [1, 2, 3, 4])
  t.deepEqual(dialled, Array(2).fill(`wss://localhost:${port}/jwp/`))
  t.deepEqual(lost, [port])
})
