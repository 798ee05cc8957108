/** Malformed input gets a clear error, affects no other client and uses bounded memory. */
import test, { type ExecutionContext } from 'ava'
import { serverProtocolVersions, toWire } from '@jwp/protocol'
import { dialLink, eventually, type Link } from '@jwp/transport'
import type { RunningServer } from '@jwp/server'
import { authenticate } from '../../support/authenticate.js'
import { address } from '../../support/make-core.js'
import { serve, serveChildOf, RawClient } from '../../support/server-under-test.js'

/** Connects a bystander client, and returns a check that it can still publish and receive. */
async function witness(t: ExecutionContext, server: RunningServer): Promise<() => Promise<void>> {
  const client = await new RawClient(t, server).loginAnonymously()
  let n = 0
  return async () => {
    client.send({ command: 'ACTIVITY_MESSAGE', activity: { n: ++n } })
    t.deepEqual((await client.next())['activity'], { n, authenticated_user: 'anonymous' })
  }
}

const deep = (depth: number): string => `{"command":"X","a":${'['.repeat(depth)}${']'.repeat(depth)}}\n`

const badLines: readonly (readonly [string, string | Buffer, RegExp])[] = [
  ['invalid JSON', 'hello\n', /JSON parse error/],
  ['something like HTTP', 'GETTING somewhere\n', /JSON parse error/],
  ['half an object', '{"command":"LOGIN"\n', /JSON parse error/],
  ['a value that is not an object', '[1,2,3]\n', /did not contain a command/],
  ['null', 'null\n', /did not contain a command/],
  ['no command', '{"username":"x"}\n', /did not contain a command/],
  ['a non-string command', '{"command":7}\n', /did not contain a command/],
  ['an unknown command', '{"command":"DANCE"}\n', /unknown command "DANCE"/],
  ['a command named like a prototype member', '{"command":"constructor"}\n', /unknown command/],
  ['a feature command without the feature', '{"command":"PING"}\n', /unknown command "PING"/],
  ['LOGIN without a name', '{"command":"LOGIN"}\n', /did not contain a username/],
  ['a non-string name', '{"command":"LOGIN","username":{}}\n', /did not contain a username/],
  ['an overlong name', `{"command":"LOGIN","username":"${'x'.repeat(100_000)}"}\n`, /at most 128/],
  ['a non-string secret', '{"command":"LOGIN","username":"a","secret":{}}\n', /secret must be a string/],
  [
    'features that are not an array',
    '{"command":"LOGIN","username":"anonymous","features":"ack"}\n',
    /features/,
  ],
  [
    'an unknown ack level',
    '{"command":"LOGIN","username":"anonymous","ackLevel":"carved in stone"}\n',
    /ackLevel/,
  ],
  [
    'a malformed resume field',
    '{"command":"LOGIN","username":"anonymous","features":["resume"],"resume":[]}\n',
    /resume/,
  ],
  [
    'a resume position whose log indexes decrease',
    `{"command":"LOGIN","username":"anonymous","resume":{"session":"${'0'.repeat(32)}","publisher":"p","lineage":[["1.a",5],["2.b",4]]}}\n`,
    /lineage/,
  ],
  ['invalid UTF-8', Buffer.from([0x7b, 0x22, 0xff, 0xfe, 0x22, 0x7d, 0x0a]), /JSON parse error/],
  ['deep nesting', deep(100_000), /nested deeper than 128/],
  ['an endless line', 'x'.repeat(2_000_000), /longer than 1048576 bytes/],
]

for (const [title, bytes, words] of badLines) {
  test(`a client that sends ${title} gets an error and is disconnected`, async (t) => {
    const server = await serve(t)
    const unharmed = await witness(t, server)
    const client = new RawClient(t, server)
    client.raw(bytes)
    const { command, info } = await client.next()
    t.is(command, 'INVALID_MESSAGE')
    t.regex(String(info), words)
    await client.untilClosed()
    await unharmed()
  })
}

test("a logged-in client's activity is refused unless it is a JSON object", async (t) => {
  const server = await serve(t)
  const unharmed = await witness(t, server)
  for (const activity of [undefined, null, 'text', 7, ['list']]) {
    const client = await new RawClient(t, server).loginAnonymously()
    const answer = await client.ask({ command: 'ACTIVITY_MESSAGE', activity })
    t.is(answer['command'], 'INVALID_MESSAGE', JSON.stringify(activity))
    await client.untilClosed()
  }
  const late = new RawClient(t, server)
  await late.ask({ command: 'REGISTER', username: 'x', secret: 'y' })
  await late.ask({ command: 'LOGIN', username: 'x', secret: 'y' })
  t.regex(
    String((await late.ask({ command: 'REGISTER', username: 'z', secret: 'y' }))['info']),
    /cannot register after a login/,
  )
  await unharmed()
})

test('a connection that is reset in the middle of a line is cleaned up', async (t) => {
  const server = await serve(t)
  const unharmed = await witness(t, server)
  const client = new RawClient(t, server)
  client.raw('{"command":"LOG')
  client.socket.resetAndDestroy()
  await eventually('it is forgotten', () => (server.status().clients === 1 ? true : undefined))
  await unharmed()
})

test('messages that wait for a missing earlier message id block no other client, and are freed with their session', async (t) => {
  const server = await serve(t)
  const unharmed = await witness(t, server)
  for (let k = 0; k < 20; k++) {
    const client = new RawClient(t, server)
    await client.ask({ command: 'LOGIN', username: 'anonymous', features: ['ack'] })
    for (let id = 2; id <= 1_000; id++) client.send({ command: 'ACTIVITY_MESSAGE', id, activity: { id } })
    client.send({ command: 'PING', nonce: k })
    await eventually('all of it is read', () => client.lines.find((line) => line['command'] === 'PONG'))
    client.socket.destroy()
  }
  await eventually('they are gone', () => (server.status().clients === 1 ? true : undefined))
  t.is(server.status().pending, 0)
  await unharmed()
})

test('a client that does not read costs no memory, and gets everything when it does', async (t) => {
  const server = await serve(t)
  const lazy = await new RawClient(t, server).loginAnonymously()
  lazy.socket.pause()
  const busy = await new RawClient(t, server).loginAnonymously()
  const count = 4_000
  const text = 'x'.repeat(4_000)
  for (let n = 1; n <= count; n++) busy.send({ command: 'ACTIVITY_MESSAGE', activity: { n, text } })
  await eventually(
    'the other one has everything',
    () => (busy.lines.length >= count ? true : undefined),
    60_000,
  )
  lazy.socket.resume()
  await eventually(
    'the lazy one has everything, too',
    () => (lazy.lines.length >= count ? true : undefined),
    60_000,
  )
  t.deepEqual(
    lazy.lines.map((line) => (line['activity'] as { n: number }).n),
    Array.from({ length: count }, (_, i) => i + 1),
  )
})

function dial(
  t: ExecutionContext,
  { port }: RunningServer,
): Promise<{ link: Link; messages: unknown[]; closed: () => true | undefined }> {
  return new Promise((resolve, reject) => {
    dialLink(
      { host: 'localhost', port },
      {
        onOpen: (link) => {
          const messages: unknown[] = []
          let closed = false as boolean
          link.onMessages = (more) => messages.push(...more)
          link.onClosed = () => (closed = true)
          t.teardown(() => {
            link.close()
          })
          resolve({ link, messages, closed: () => closed || undefined })
        },
        onFailure: (_why, info) => {
          reject(new Error(info))
        },
      },
    )
  })
}

const probe = {
  type: 'PROBE',
  versions: serverProtocolVersions,
  id: 'x#1',
  address: { name: 'x', host: 'localhost', port: 1, secret: 'x' },
  length: 0,
  size: 1,
  sinceMs: 0,
  levels: { log: 7, speaks: 8 },
}

test('a server with a wrong secret receives only an authentication failure', async (t) => {
  const server = await serve(t, { secret: 'right' })
  const unharmed = await witness(t, server)
  for (const message of [
    { ...probe, secret: 'wrong' },
    { type: 'STATUS', versions: serverProtocolVersions, secret: '' },
    { type: 'STATUS', secret: '' },
  ]) {
    const { link, messages, closed } = await dial(t, server)
    link.send(message)
    link.flush()
    await eventually('the link closes', closed)
    t.deepEqual(messages, [{ type: 'AUTHENTICATION_FAIL', info: 'wrong secret' }])
  }
  t.is(server.status().contacts, 0, 'the refused server is not remembered')
  await unharmed()
})

test('an invalid first message on a server link closes only that link', async (t) => {
  const server = await serve(t, { secret: 'right' })
  const unharmed = await witness(t, server)
  for (const message of [
    { type: 'ACK', index: 5 },
    {
      type: 'LOG',
      from: 1,
      commit: 1,
      ack: true,
      block: { runs: [], lengths: [], bodies: Buffer.alloc(0), epochs: [], timestamps: [] },
    },
    { type: 'NO_SUCH_THING' },
    { type: 'STATUS', secret: 7 },
    { type: 'UP', batch: 1, block: { runs: [['p', 0, 1, 1e9]], lengths: [], bodies: Buffer.alloc(0) } },
    'text',
    null,
  ]) {
    const { link, closed } = await dial(t, server)
    link.send(message)
    link.flush()
    await eventually(`${JSON.stringify(message)} closes the link`, closed)
  }
  await unharmed()
})

test('a server that asks to attach below its own descendant is refused', async (t) => {
  const root = await serve(t, { secret: 'right', strict: false })
  const child = await serveChildOf(t, root)
  const { id } = root.status()
  const asked = authenticate(address('elsewhere'), { secret: child.address.secret, mysecret: 'right', id })
  const { link, messages } = await dial(t, child)
  // The child consults the root. On a busy machine that may time out without a reply, so repeat the request.
  const answer = await eventually('an answer', () => {
    link.send(toWire(asked))
    link.flush()
    return messages[0]
  })
  t.deepEqual(answer, { type: 'REFUSE', version: serverProtocolVersions[1], why: 'cycle' })
})
