/** The recipe of `examples/trpc` and `docs/build/trpc.md`, with real tRPC processes. */
import { readFileSync } from 'node:fs'
import { connect, type Connection } from '@jwp/client'
import { cursorAt } from '@jwp/protocol/internal'
import { eventually, freePort } from '@jwp/transport'
import test, { type ExecutionContext } from 'ava'
import { ExampleProgram } from '../support/example-program.js'
import { RealCluster } from '../support/real-cluster.js'

interface ServerEvent {
  readonly event?: string
  readonly id?: string
  readonly data?: string
}

const read = (path: string): string => readFileSync(new URL(`../../../${path}`, import.meta.url), 'utf8')

async function startTrpc(cluster: RealCluster, letter: string, port: number): Promise<ExampleProgram> {
  const jwp = `localhost:${cluster.server(letter).port}`
  const server = new ExampleProgram(cluster, 'trpc/server.js', `${port}`, jwp)
  await server.shows(/^listening/)
  return server
}

async function startPublisher(t: ExecutionContext, cluster: RealCluster): Promise<Connection> {
  const connection = await connect({ servers: [`localhost:${cluster.server('a').port}`] })
  t.teardown(() => connection.close({ now: true }))
  return connection
}

/** One JWP server, one tRPC process and a publisher. */
async function startAll(
  t: ExecutionContext,
  flags: readonly string[] = [],
): Promise<{ cluster: RealCluster; port: number; publisher: Connection; trpc: ExampleProgram }> {
  const cluster = new RealCluster(t)
  await cluster.startServer('a', undefined, flags)
  const port = await freePort()
  const trpc = await startTrpc(cluster, 'a', port)
  return { cluster, port, trpc, publisher: await startPublisher(t, cluster) }
}

/** The events that an EventSource would get, except tRPC's own `connected`. Leaving the loop ends the request. */
async function* eventsAt(port: number, lastEventId?: string): AsyncGenerator<ServerEvent, void> {
  const headers = lastEventId === undefined ? {} : { 'Last-Event-ID': lastEventId }
  const { body } = await fetch(`http://127.0.0.1:${port}/news`, { headers })
  let rest = ''
  for await (const text of body!.pipeThrough(new TextDecoderStream())) {
    const blocks = (rest + text).split('\n\n')
    rest = blocks.pop()!
    for (const block of blocks) {
      const fields = [...block.matchAll(/^(\w+): (.*)$/gm)].map(([, name, value]) => [name!, value!] as const)
      const event: ServerEvent = Object.fromEntries(fields)
      if (fields.length > 0 && event.event !== 'connected') yield event
    }
  }
}

/** Reads the stream to its end, which must be an error, and returns that with the number of messages before it. */
async function failureOf(events: AsyncIterable<ServerEvent>): Promise<{ messages: number; error: unknown }> {
  let messages = 0
  for await (const { event, data } of events) {
    if (event === 'serialized-error') return { messages, error: JSON.parse(data!) }
    if (data !== 'null') messages++
  }
  throw new Error('the stream ended without an error')
}

async function overflowLog(publisher: Connection): Promise<void> {
  const padding = 'x'.repeat(50_000)
  for (let n = 0; n < 400; n++) await publisher.send({ n, padding }, { topic: 'news' })
}

test('the tRPC page shows the router of the example', (t) => {
  const blocks = [...read('docs/build/trpc.md').matchAll(/^```js\n(.*?)^```$/gms)].map(([, code]) => code)
  t.deepEqual(blocks, [read('examples/trpc/router.js')])
})

test('a tRPC client that reconnects at another process gets exactly what it missed', async (t) => {
  const cluster = new RealCluster(t)
  await cluster.startServer('a')
  await cluster.startServer('b', 'a')
  const publisher = await startPublisher(t, cluster)
  const publish = (text: string, topic = 'news'): Promise<unknown> => publisher.send({ text }, { topic })
  await publisher.send({ text: 'old' }, { topic: 'news', retain: true })
  const ports = [await freePort(), await freePort()] as const
  const first = await startTrpc(cluster, 'a', ports[0])
  const client = new ExampleProgram(cluster, 'trpc/client.js', ...ports.map(String))
  await client.shows(/^subscribed/)

  // Kill the tRPC process before the client has received any message. The client must still resume without a gap.
  await first.kill()
  await publish('1')
  const second = await startTrpc(cluster, 'b', ports[1])
  await publish('2')
  await client.shows(/^news: 2/)

  await second.kill()
  await Promise.all([publish('3'), publish('other', 'weather'), publish('4')])
  await startTrpc(cluster, 'a', ports[0])
  await client.shows(/^news: 4/)
  await publish('5')
  await client.shows(/^news: 5/)
  t.deepEqual(
    client.lines.filter((line) => line.startsWith('news')),
    ['1', '2', '3', '4', '5'].map((text) => `news: ${text}`),
  )
})

test('server-sent events resume after Last-Event-ID, and aborting the request closes its JWP connection', async (t) => {
  const { cluster, port, publisher } = await startAll(t)
  const clients = async (): Promise<number | undefined> => (await cluster.metrics('a'))['jwp_clients']
  const had = await publisher.send({ text: 'had' }, { topic: 'news' })
  const missed = await publisher.send({ text: 'missed' }, { topic: 'news' })
  const events = eventsAt(port, had.cursor)
  t.deepEqual((await events.next()).value, { id: had.cursor, data: 'null' })
  t.like((await events.next()).value, { id: missed.cursor })
  t.is(await clients(), 2)
  await events.return()
  await eventually('only the publisher is connected', async () => (await clients()) === 1)
})

test('a forged lastEventId is a bad request, and harms no other client', async (t) => {
  const { port, publisher } = await startAll(t)
  const other = eventsAt(port)
  await other.next()
  const { timestamp } = await publisher.send({}, { topic: 'weather' })
  for (const id of ['forged', '17', 'c'.repeat(2_000)])
    t.like(await failureOf(eventsAt(port, id)), {
      messages: 0,
      error: { message: 'lastEventId is not a cursor', data: { code: 'BAD_REQUEST' } },
    })
  t.like(await failureOf(eventsAt(port, cursorAt(timestamp! + 1e12))), {
    messages: 0,
    error: { data: { code: 'PRECONDITION_FAILED' } },
  })
  const { cursor } = await publisher.send({ text: 'hello' }, { topic: 'news' })
  t.like((await other.next()).value, { id: cursor })
  await other.return()
})

test('a tRPC client gets an error instead of a partial replay if messages after its cursor have expired', async (t) => {
  const { port, publisher } = await startAll(t, ['--retention-bytes', '1MiB'])
  const { cursor } = await publisher.send({ text: 'had' }, { topic: 'news' })
  await overflowLog(publisher)
  await eventually('the first message after the cursor has left the log', async () => {
    const { messages } = await publisher.history('news', { after: cursor, limit: 1 })
    return messages[0]?.activity['n'] !== 0
  })
  t.like(await failureOf(eventsAt(port, cursor)), {
    messages: 0,
    error: { message: 'messages may be missing: reload', data: { code: 'PRECONDITION_FAILED' } },
  })

  const fresh = eventsAt(port)
  await fresh.next()
  const next = await publisher.send({ text: 'next' }, { topic: 'news' })
  t.like((await fresh.next()).value, { id: next.cursor }, 'starting afresh works')
  await fresh.return()
})
