/** A session held on both sides of a partition: after the merge the last resume wins, and no message is lost. */
import type { RunningServer } from '@jwp/server'
import { eventually, freePorts, Relay } from '@jwp/transport'
import test, { type ExecutionContext } from 'ava'
import { PassThrough } from 'node:stream'
import { serve, RawClient, type Line } from '../../support/server-under-test.js'

const login = { command: 'LOGIN', username: 'anonymous', features: ['ack', 'resume'] }
const takenOver: Line = {
  command: 'AUTHENTICATION_FAIL',
  info: 'this session was taken over',
  code: 'session-taken-over',
}

/** Two servers linked only through relays, so that they can be partitioned while their clients stay connected. */
class Pair {
  readonly servers: readonly [RunningServer, RunningServer]
  readonly #relays: readonly Relay[]
  /** The log output of both servers. */
  log = ''

  private constructor(servers: readonly [RunningServer, RunningServer], relays: readonly Relay[]) {
    this.servers = servers
    this.#relays = relays
  }

  static async of(t: ExecutionContext): Promise<Pair> {
    const ports = await freePorts(2)
    const relays = await Promise.all(
      ports.map((port) => Relay.listen({ target: { host: '127.0.0.1', port } })),
    )
    t.teardown(() => {
      for (const relay of relays) relay.close()
    })
    const stream = new PassThrough()
    const [above, below] = relays.map(({ port }, k) => ({
      listenPort: ports[k]!,
      advertisedPort: port,
      secret: 's',
      strict: false,
      log: { stream },
    }))
    const root = await serve(t, above)
    const remote = { host: 'localhost', port: relays[0]!.port, secret: 's' }
    const pair = new Pair([root, await serve(t, { ...below, remote })], relays)
    stream.on('data', (chunk: Buffer) => (pair.log += chunk.toString()))
    await pair.#untilRoots(1)
    return pair
  }

  async partition(): Promise<void> {
    for (const relay of this.#relays) {
      relay.refuse()
      relay.dropConnections()
    }
    await this.#untilRoots(2)
  }

  async heal(): Promise<void> {
    for (const relay of this.#relays) await relay.accept()
    await this.#untilRoots(1)
  }

  #untilRoots(count: number): Promise<true> {
    const roles = (): string[] => this.servers.map((server) => server.status().role)
    return eventually(`${count} roots`, () => {
      const isSo = roles().filter((role) => role === 'root').length === count && !roles().includes('orphan')
      return isSo || undefined
    })
  }
}

/** Collects a client's lines, and removes duplicate messages as docs/reference/client-protocol.md prescribes. */
class Reader {
  readonly lines: Line[] = []
  readonly texts: string[] = []
  readonly #client: RawClient
  readonly #highest = new Map<unknown, number>()

  constructor(client: RawClient) {
    this.#client = client
  }

  read(): this {
    for (const line of this.#client.lines.splice(0)) {
      this.lines.push(line)
      const { command, publisher, n, activity } = line
      if (command !== 'ACTIVITY_BROADCAST' || Number(n) <= (this.#highest.get(publisher) ?? 0)) continue
      this.#highest.set(publisher, Number(n))
      this.texts.push(String((activity as Line)['text']))
    }
    return this
  }

  hasReceived(what: Line): true | undefined {
    return this.read().lines.some((line) => Object.entries(what).every(([key, value]) => line[key] === value))
      ? true
      : undefined
  }
}

async function logIn(t: ExecutionContext, server: RunningServer, more: object) {
  const client = new RawClient(t, server)
  const answer = await client.ask({ ...login, ...more })
  t.is(answer['command'], 'LOGIN_SUCCESS')
  return { client, reader: new Reader(client), answer }
}

type LoggedIn = Awaited<ReturnType<typeof logIn>>

/** Publishes the text with this message id, and waits until it is logged. */
async function publish({ client, reader }: LoggedIn, id: number, text: string): Promise<void> {
  client.send({ command: 'ACTIVITY_MESSAGE', id, activity: { text } })
  await eventually(`${text} is logged`, () => reader.hasReceived({ command: 'ACTIVITY_ACK', id }))
}

for (const [from, to] of [
  [0, 1],
  [1, 0],
] as const) {
  test(`if a second client resumes a session at server ${to} across a partition, only it stays connected after the merge, and both clients' messages arrive`, async (t) => {
    const pair = await Pair.of(t)
    const here = pair.servers[from]
    const there = pair.servers[to]
    const observers = await Promise.all(pair.servers.map((server) => logIn(t, server, {})))
    const first = await logIn(t, here, { holder: 'first' })
    await publish(first, 1, 'together')
    await pair.partition()
    const { session, publisher } = first.answer
    const second = await logIn(t, there, { holder: 'second', resume: { session, publisher } })
    t.is(second.answer['session'], session)
    // The two clients of the session number their messages independently, and both get acknowledgements.
    await publish(second, 1, 'of the second')
    await publish(second, 2, 'and more')
    await publish(first, 2, 'of the first')
    t.false(first.client.closed)
    await pair.heal()
    await first.client.untilClosed()
    t.deepEqual(first.reader.read().lines.at(-1), takenOver)
    await publish(second, 3, 'alone')
    t.false(second.client.closed)
    const all = ['together', 'of the first', 'of the second', 'and more', 'alone'].sort()
    for (const { reader } of observers) {
      await eventually('it has heard everything', () => reader.read().texts.length >= all.length || undefined)
      t.deepEqual([...reader.texts].sort(), all)
    }
  })
}

test('a client that changed servers during a partition does not take over its own session, and publishes no duplicate', async (t) => {
  const pair = await Pair.of(t)
  const [here, there] = pair.servers
  const observer = await logIn(t, here, {})
  const before = await logIn(t, there, { holder: 'the same' })
  await pair.partition()
  await publish(before, 1, 'once')
  const { session, publisher, lineage } = before.answer
  const after = await logIn(t, here, { holder: 'the same', resume: { session, publisher, lineage } })
  t.is(after.answer['publisher'], publisher)
  // The server on this side of the partition has not seen the first message, so the client resends it with the same id.
  t.is(after.answer['expect'], 1)
  await publish(after, 1, 'once')
  await pair.heal()
  await before.client.untilClosed()
  t.is(before.reader.hasReceived(takenOver), undefined)
  await publish(after, 2, 'at last')
  t.false(after.client.closed)
  await eventually(
    'it has heard everything',
    () => observer.reader.read().texts.includes('at last') || undefined,
  )
  t.deepEqual(observer.reader.texts, ['once', 'at last'])
  t.notRegex(pair.log, /lost [0-9]+ message/)
})

test('if two clients without instance ids share a session across a partition, the older is disconnected and the server warns of the lost message', async (t) => {
  const pair = await Pair.of(t)
  const [here, there] = pair.servers
  const first = await logIn(t, here, {})
  await pair.partition()
  const { session, publisher } = first.answer
  const second = await logIn(t, there, { resume: { session, publisher } })
  t.is(second.answer['publisher'], publisher)
  await publish(first, 1, 'of the first')
  await publish(second, 1, 'of the second')
  await pair.heal()
  await first.client.untilClosed()
  await eventually(
    'it is said',
    () => /lost 1 message: .* two clients used the same session/.test(pair.log) || undefined,
  )
  await publish(second, 2, 'alone')
  t.false(second.client.closed)
})
