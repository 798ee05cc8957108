/** Floods from unauthenticated peers neither split the tree nor block other logins. */
import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import test, { type ExecutionContext } from 'ava'
import { eventually } from '@jwp/transport'
import { LineClient } from '../support/line-client.js'
import { RealCluster } from '../support/real-cluster.js'

const anonymous = { command: 'LOGIN', username: 'anonymous' }
/** A login whose features allow PING and DELIVERED. */
const resuming = { ...anonymous, features: ['ack', 'resume'] }

/** Writes the bytes and collects the response, until `isDone` returns true or the peer closes. */
function writeAndRead(
  t: ExecutionContext,
  port: number,
  bytes: string,
  isDone: (text: string) => boolean,
): Promise<string> {
  return new Promise((resolve) => {
    const socket = connect(port, '127.0.0.1')
    let text = ''
    socket.on('error', () => undefined)
    socket.on('close', () => resolve(text))
    socket.on('data', (chunk: Buffer) => {
      text += chunk.toString('latin1')
      if (isDone(text)) resolve(text)
    })
    t.teardown(() => socket.destroy())
    socket.write(bytes)
  })
}

/** Starts a parent and a child, runs `flood` against the parent, and checks that the tree and logins are unaffected. */
async function floodTheParent(
  t: ExecutionContext,
  flood: (port: number) => Promise<unknown>,
): Promise<RealCluster> {
  const cluster = new RealCluster(t)
  await cluster.startClock()
  const { port } = await cluster.startServer('a')
  await cluster.startServer('b', 'a')
  await cluster.untilShape('a b<a')
  const logins = (async () => {
    for (let i = 0; i < 3; i++)
      t.is((await new LineClient(t, port).ask(anonymous))['command'], 'LOGIN_SUCCESS')
  })()
  await Promise.all([flood(port), logins])
  // If the machine stalled the child itself, either side may have been silent. Then only require that the tree heals.
  if (/process stalled/.test(cluster.server('b').printed())) {
    await cluster.untilOneTree('a', 'b')
    return cluster
  }
  t.is(await cluster.shape('a', 'b'), 'a b<a')
  t.notRegex(cluster.server('b').printed(), /silent|lost its parent|became root/)
  t.is((await cluster.metrics('b'))['jwp_is_root'], 0)
  t.is(await timesChild(cluster), 1, 'the child attached once, and stayed')
  return cluster
}

/** How often b has attached to a parent. */
async function timesChild(cluster: RealCluster): Promise<number> {
  const text = await (await fetch(`http://127.0.0.1:${cluster.server('b').port}/metrics`)).text()
  return Number(/^jwp_events_total\{event="became-child"\} (\d+)$/m.exec(text)?.[1])
}

for (const path of ['/healthz', '/status', '/metrics'])
  test.serial(
    `a server flooded with pipelined requests for ${path} keeps its child server and answers logins`,
    async (t) => {
      const count = 20_000
      await floodTheParent(t, async (port) => {
        // The last request has a different path, so that its response can be recognised.
        const asked = `GET ${path} HTTP/1.1\r\nHost: localhost\r\n\r\n`.repeat(
          path === '/healthz' ? count : count / 10,
        )
        const text = await writeAndRead(
          t,
          port,
          `${asked}GET /end HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n`,
          () => false,
        )
        t.true(text.includes('HTTP/1.1 404'), 'the last one is answered, too')
      })
    },
  )

for (const line of ['{"command":"PING"}', '{"command":"DELIVERED","index":0}', ' '])
  test.serial(
    `three clients with megabytes of '${line}': the child keeps its parent, logins are answered`,
    async (t) => {
      const bytes = `${line}\n`.repeat(Math.ceil(3e6 / (line.length + 1)))
      await floodTheParent(t, async (port) => {
        const sockets = await Promise.all([1, 2, 3].map(() => logInAndWrite(t, port, bytes)))
        await eventually(
          'all was taken in, or the client let go',
          () => (sockets.every((socket) => socket.writableLength === 0) ? true : undefined),
          300_000,
        )
      })
    },
  )

/** Logs in, and then writes all the bytes at once. */
async function logInAndWrite(t: ExecutionContext, port: number, bytes: string): Promise<Socket> {
  const socket = connect(port, '127.0.0.1')
  socket.on('error', () => undefined)
  t.teardown(() => socket.destroy())
  socket.write(`${JSON.stringify(resuming)}\n`)
  await once(socket, 'data')
  socket.resume()
  socket.write(bytes)
  return socket
}

test.serial(
  'at its open-file limit a server logs a warning, and keeps slots for server links and failover',
  async (t) => {
    const cluster = new RealCluster(t)
    await cluster.startClock()
    await cluster.startServer('a')
    const { port } = await cluster.startServer('b', 'a', [], { openFiles: 128 })
    await cluster.startServer('c', 'a')
    await cluster.untilShape('a b<a c<a')
    const clients = Array.from({ length: 200 }, () => new LineClient(t, port))
    for (const client of clients) client.send(anonymous)
    await eventually('each client has an answer', () =>
      clients.every(({ closed, lines }) => closed || lines.length > 0) ? true : undefined,
    )
    const answers = clients.map(({ lines }) => lines[0])
    t.true(answers.filter((line) => line?.['command'] === 'LOGIN_SUCCESS').length >= 30)
    const refused = answers.find((line) => line?.['command'] === 'LOGIN_FAILED')
    t.regex(String(refused?.['info']), /^not decided: .*(no connection slots left|few slots are free) \(/)
    t.regex(
      cluster.server('b').printed(),
      /the open-file limit is 128 \(ulimit -n\), of which \d+ are reserved for links/,
    )
    // A new server can still join.
    await cluster.startServer('d', 'b')
    await cluster.kill('a')
    await cluster.untilOneTree('b', 'c', 'd')
    t.true(clients.filter(({ closed }) => !closed).length >= 30, 'clients that were let in have stayed')
  },
)
