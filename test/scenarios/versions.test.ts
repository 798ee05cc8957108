/** Servers, tools and clocks with an incompatible protocol version get a clear refusal, and never retry endlessly. */
import { softwareVersion } from '@jwp/protocol'
import { defaultAdmissionLimits, dialLink, eventually, freePort, type Link, SharedPort } from '@jwp/transport'
import test, { type ExecutionContext } from 'ava'
import { LineClient } from '../support/line-client.js'
import { RealCluster } from '../support/real-cluster.js'

/** The join request of a server that predates version negotiation. */
const oldRequest = {
  type: 'AUTHENTICATE',
  secret: 'aaa',
  mysecret: 'old',
  name: 'old',
  hostname: 'localhost',
  port: 1,
  id: 'old#1',
  lineage: [],
  base: 0,
  length: 0,
  size: 1,
  sinceMs: 0,
  root: false,
  dry: false,
}

interface Answer {
  readonly type: string
  readonly info?: string
}

function answerTo(t: ExecutionContext, port: number, question: object): Promise<Answer> {
  return new Promise((resolve, reject) => {
    dialLink(
      { host: '127.0.0.1', port },
      {
        onOpen: (link) => {
          t.teardown(() => link.close())
          link.onMessages = ([answer]) => resolve(answer as Answer)
          link.onClosed = (info) => reject(new Error(`closed without a word: ${info}`))
          link.send(question)
          link.flush()
        },
        onFailure: (_why, info) => reject(new Error(info)),
      },
    )
  })
}

/** Starts a fake peer that replies with `answer`, and records the requests. */
async function startFakePeer(
  t: ExecutionContext,
  answer: (message: { type: string; dry?: boolean }) => object,
): Promise<{ port: number; asked: string[] }> {
  const asked: string[] = []
  const listener = await SharedPort.listen(
    { port: 0, host: '127.0.0.1', tls: undefined, admission: defaultAdmissionLimits },
    {
      onLink: (link: Link) => {
        link.onMessages = (messages) => {
          for (const message of messages as { type: string; dry?: boolean }[]) {
            asked.push(message.type)
            link.send(answer(message))
          }
          link.flush()
        }
      },
      onRefusedLink: () => undefined,
      onLines: (connection) => connection.close(),
      onHttp: (_request, response) => response.writeHead(404).end(),
    },
  )
  t.teardown(() => listener.close())
  return { port: listener.port, asked }
}

test('a new server refuses an old server, tool or root with an explanation', async (t) => {
  const cluster = new RealCluster(t)
  const { port } = await cluster.startServer('a')
  for (const question of [
    oldRequest,
    { ...oldRequest, versions: [1, 1] },
    { ...oldRequest, versions: [7, 9] },
    { type: 'STATUS', secret: 'aaa' },
    { type: 'OFFER', secret: 'aaa', clients: 5, count: 5 },
    {
      type: 'PROBE',
      secret: 'aaa',
      id: 'old#1',
      address: { name: 'old', host: 'localhost', port: 1, secret: 'old' },
      length: 9,
      size: 1,
      sinceMs: 0,
    },
  ]) {
    const answer = await answerTo(t, port, question)
    t.is(answer.type, 'AUTHENTICATION_FAIL')
    t.regex(answer.info!, /^no protocol version in common: this server speaks version 3, you /)
  }
  const status = (await cluster.status('a'))!
  t.like(status, { version: softwareVersion, protocol: [3, 3] })
  const metrics = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text()
  const info = `jwp_version_info{version="${softwareVersion}",protocol_oldest="3",protocol_newest="3"} 1`
  t.true(metrics.includes(info))
  const tree = cluster.start('tree', 0, ['tree', `localhost:${port}`, '-s', 'aaa'])
  t.is(await tree.ended, 0)
  t.true(tree.printed().includes(`jwp ${softwareVersion}, protocol 3`))
  const json = cluster.start('tree', 0, ['tree', `localhost:${port}`, '-s', 'aaa', '--json'])
  t.is(await json.ended, 0)
  t.like((JSON.parse(json.printed()) as { servers: object[] }).servers[0], {
    version: softwareVersion,
    protocol: [3, 3],
  })
})

test('a new server or tool that contacts an old server exits with code 4 and an explanation', async (t) => {
  const cluster = new RealCluster(t)
  const old = await startFakePeer(t, ({ type }) =>
    type === 'STATUS' ? { type: 'STATUS_RESULT', status: {} } : { type: 'REFUSE', why: 'rooted' },
  )
  const argv = ['server', '-lp', String(await freePort()), '-rp', String(old.port), '-s', 'aaa', '-ms', 'bbb']
  const server = cluster.start('b', 0, argv)
  t.is(await server.ended, 4)
  t.regex(server.printed(), /no protocol version in common: this server speaks version 3, that one/)
  t.true(old.asked.length <= 2, `asked ${old.asked.length} times`)
  const tree = cluster.start('tree', 0, ['tree', `localhost:${old.port}`, '-s', 'aaa'])
  t.is(await tree.ended, 4)
  t.regex(tree.printed(), /no protocol version in common: this jwp speaks version 3, that server/)
})

test('with an incompatible clock server, the root falls back to its local (hybrid) time and logs why', async (t) => {
  const cluster = new RealCluster(t)
  const old = await startFakePeer(t, (message) => ({
    ...message,
    type: 'GRANT',
    start: 2 ** 50,
    versions: undefined,
  }))
  cluster.clockAddresses = `127.0.0.1:${old.port}`
  const server = await cluster.startServer('a')
  // A client publishes: the message needs a timestamp.
  const client = new LineClient(t, server.port)
  await client.ask({ command: 'LOGIN', username: 'anonymous' })
  client.send({ command: 'ACTIVITY_MESSAGE', activity: { text: 'hello' } })
  await eventually(
    'the log says why',
    () =>
      /no protocol version in common: this server speaks version 2, the clock/.test(server.printed()) ||
      undefined,
  )
  // The status is cached for 100 ms, so it may be older than the log line.
  await eventually('the status says so', async () =>
    (await cluster.status('a'))?.clock.mode === 'hybrid' ? true : undefined,
  )
  const clock = await cluster.startClock()
  const answer = await answerTo(t, clock.port, { type: 'TIME', nonce: 1, count: 1, atLeast: 0 })
  t.is(answer.type, 'TIME_REFUSED')
  t.regex(answer.info!, /no protocol version in common: this clock speaks version 2, the server/)
})
