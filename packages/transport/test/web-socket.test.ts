/** WebSocket clients on the shared port, with valid and invalid input. */
import { request } from 'node:http'
import type { LineConnection } from '@jwp/lines'
import { until, type SharedPortHandlers, type SharedPortOptions } from '@jwp/transport'
import test, { type ExecutionContext } from 'ava'
import { WebSocket } from 'ws'
import { identityFrom, TestAuthority } from './support/certificates.js'
import { clientFrame, framesIn, handshakeOf, type FrameOptions } from './support/client-frames.js'
import { RawClient } from './support/raw-client.js'
import { echoLines, localhost, testPort } from './support/test-port.js'

const webPort = (
  t: ExecutionContext,
  options: Partial<SharedPortOptions> = {},
  handlers: Partial<SharedPortHandlers> = {},
) => testPort(t, { onLines: echoLines, whyNoWebSocket: () => undefined, ...handlers }, options)

async function open(t: ExecutionContext, url: string, options = {}): Promise<[WebSocket, string[]]> {
  const socket = new WebSocket(url, 'jwp.v1', options)
  const messages: string[] = []
  socket.on('message', (data: Buffer) => messages.push(data.toString()))
  t.teardown(() => {
    socket.terminate()
  })
  await new Promise((resolve, reject) => {
    socket.on('open', resolve)
    socket.on('error', reject)
  })
  return [socket, messages]
}

test('a frame may carry one line or several, with or without a final newline', async (t) => {
  const { port } = await webPort(t)
  const [socket, messages] = await open(t, `ws://${localhost}:${port}/`)
  t.is(socket.protocol, 'jwp.v1')
  socket.send('1')
  socket.send('2\n3\r\n4')
  socket.send('')
  socket.send('5\n')
  const long = 'x'.repeat(200_000)
  socket.send(JSON.stringify(long))
  await until(() => messages.length === 6)
  t.deepEqual(
    messages.map((text) => JSON.parse(text) as unknown),
    [1, 2, 3, 4, 5, long].map((echo) => ({ echo })),
  )
})

test('the handshake and first frame may arrive byte by byte, or together in one packet', async (t) => {
  const { port } = await webPort(t)
  const slow = new RawClient(t, port)
  const bytes = Buffer.concat([Buffer.from(handshakeOf()), clientFrame('[1]')])
  await slow.write(...[...bytes].map((byte) => Buffer.from([byte])))
  const quick = new RawClient(t, port)
  await quick.write(bytes)
  for (const client of [slow, quick]) {
    await until(() => framesIn(client.bytes).length === 1)
    t.regex(client.text, /^HTTP\/1\.1 101 .*Sec-WebSocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK\+xOo=\r\n/s)
    t.deepEqual(framesIn(client.bytes), [{ opcode: 1, text: '{"echo":[1]}\n' }])
  }
})

test('a close frame is answered, after the replies to earlier messages', async (t) => {
  const { port } = await webPort(t)
  const client = new RawClient(t, port)
  await client.write(handshakeOf(), Buffer.concat([clientFrame('7'), clientFrame('', { opcode: 8 })]))
  await client.ended()
  t.deepEqual(framesIn(client.bytes), [
    { opcode: 1, text: '{"echo":7}\n' },
    { opcode: 8, text: '1000' },
  ])
})

test('pings work in both directions, and a ping flood from a client that does not read uses bounded memory', async (t) => {
  const { port } = await webPort(t, { pingEveryMs: 20 })
  const client = new RawClient(t, port)
  await client.write(handshakeOf(), clientFrame('are you there', { opcode: 9 }))
  await until(() => framesIn(client.bytes).some(({ opcode }) => opcode === 9))
  t.true(framesIn(client.bytes).some(({ opcode, text }) => opcode === 10 && text === 'are you there'))

  let connection: LineConnection | undefined
  const other = await webPort(t, {}, { onLines: (given) => (connection = given) })
  const flood = new RawClient(t, other.port)
  await flood.write(handshakeOf())
  await until(() => connection !== undefined)
  flood.socket.pause()
  const pings = Buffer.concat(Array<Buffer>(1_000).fill(clientFrame('x'.repeat(125), { opcode: 9 })))
  let most = 0
  for (let i = 0; i < 100; i++) {
    await new Promise((resolve) => flood.socket.write(pings, resolve))
    most = Math.max(most, connection!.unsentBytes)
  }
  t.true(most < 100_000, `${most} bytes`)
})

for (const offered of [['jwp.v1'], ['jwp.v1', 'jwp.v1.split']])
  test(`a large write arrives in short messages, which split a line only by agreement: ${offered.join()}`, async (t) => {
    const long = `${'€😀'.repeat(5_000)}\n`
    const text = `${'short\n'.repeat(3_000)}${long}last\n`
    const { port } = await webPort(t, {}, { onLines: (connection) => connection.write(Buffer.from(text)) })
    const socket = new WebSocket(`ws://${localhost}:${port}/`, offered)
    t.teardown(() => socket.terminate())
    const messages: string[] = []
    socket.on('message', (data: Buffer) => messages.push(data.toString()))
    await until(() => messages.at(-1)?.endsWith('last\n') === true)
    t.is(socket.protocol, offered.at(-1)!)
    t.true(messages.join('') === text)
    const isSplit = offered.length > 1
    t.deepEqual(
      messages.filter((message) => Buffer.byteLength(message) > 8_192),
      isSplit ? [] : [long],
    )
    t.is(
      messages.every((message) => message.endsWith('\n')),
      !isSplit,
    )
  })

test('an incomplete WebSocket message is measured, and control frames are not', async (t) => {
  let connection: LineConnection | undefined
  const { port } = await webPort(t, {}, { onLines: (given) => (connection = given) })
  const client = new RawClient(t, port)
  await client.write(handshakeOf(), clientFrame('', { opcode: 10 }), clientFrame('hello', { opcode: 9 }))
  await until(() => framesIn(client.bytes).length === 1)
  t.is(connection!.partialBytes, 0)
  const frame = clientFrame('1'.repeat(100))
  await client.write(frame.subarray(0, 50))
  await until(() => connection!.partialBytes === 50)
  await client.write(frame.subarray(50))
  await until(() => connection!.partialBytes === 0)
})

const tooLong = 1_000
const bad: readonly (readonly [story: string, frames: Buffer[], info: RegExp, code: string])[] = [
  [
    'a frame with a huge declared length',
    [clientFrame('x', { length: 2 ** 40 })],
    /longer than 1000 bytes/,
    '1009',
  ],
  ['a line that is too long', [clientFrame('x'.repeat(tooLong + 3))], /longer than 1000 bytes/, '1009'],
  [
    'fragments that are too long together',
    [clientFrame('x'.repeat(900), { isLast: false }), clientFrame('x'.repeat(900), { opcode: 0 })],
    /longer than 1000 bytes/,
    '1009',
  ],
  [
    'too many fragments',
    [
      clientFrame('', { isLast: false }),
      ...Array<Buffer>(300).fill(clientFrame('', { opcode: 0, isLast: false })),
    ],
    /too many fragments/,
    '1008',
  ],
  ['a frame without a mask', [clientFrame('1', { isMasked: false })], /MASK must be set/, '1002'],
  ['a binary frame', [clientFrame('1', { opcode: 2 })], /text frames/, '1003'],
  ['a frame that is deflated', [clientFrame('1', { reservedBits: 0x40 })], /RSV1/, '1002'],
  ['an unknown opcode', [clientFrame('1', { opcode: 5 })], /opcode/, '1002'],
  [
    'a continuation without a first frame',
    [clientFrame('1', { opcode: 0 } satisfies FrameOptions)],
    /opcode/,
    '1002',
  ],
  ['invalid JSON', [clientFrame('hello')], /JSON parse error/, '1000'],
]

for (const [what, frames, info, code] of bad) {
  test(`a client that sends ${what} gets an error, and other clients are unaffected`, async (t) => {
    const { port } = await webPort(t, { maxLineBytes: tooLong })
    const [witness, heard] = await open(t, `ws://${localhost}:${port}`)
    const client = new RawClient(t, port)
    await client.write(handshakeOf(), Buffer.concat([clientFrame('1'), ...frames, clientFrame('2')]))
    await client.ended()
    const [before, told, closeFrame, ...more] = framesIn(client.bytes)
    t.is(before?.text, '{"echo":1}\n', 'what was right before it is answered')
    t.regex(told!.text, info)
    t.deepEqual(closeFrame, { opcode: 8, text: code })
    t.deepEqual(more, [])
    witness.send('"well?"')
    await until(() => heard.length === 1)
  })
}

test('a long message sent byte by byte is either echoed or rejected as too fragmented', async (t) => {
  const { port } = await webPort(t)
  const client = new RawClient(t, port)
  const frame = clientFrame(`"${'x'.repeat(20_000)}"`)
  await client.write(handshakeOf(), frame.subarray(0, 14))
  for (const byte of frame.subarray(14)) {
    if (client.isClosed || client.hasEnded) break
    await new Promise((resolve) => client.socket.write(Buffer.of(byte), () => setImmediate(resolve)))
  }
  await until(() => framesIn(client.bytes).length > 0)
  t.regex(framesIn(client.bytes)[0]!.text, /too many fragments|echo/)
})

const refused: readonly (readonly [string, Record<string, string>, string, RegExp])[] = [
  ['another path', {}, '/chat', /^HTTP\/1\.1 404 .*endpoint is at the path \//s],
  ['an old version', { 'Sec-WebSocket-Version': '8' }, '/', /^HTTP\/1\.1 426 .*version 13/s],
  ['an invalid key', { 'Sec-WebSocket-Key': 'x' }, '/', /^HTTP\/1\.1 400 .*16 bytes/s],
  ['another subprotocol', { 'Sec-WebSocket-Protocol': 'mqtt, x' }, '/', /^HTTP\/1\.1 400 .*jwp\.v1/s],
  ['a forbidden origin', { Origin: 'null' }, '/', /^HTTP\/1\.1 403 .*not from there/s],
]
for (const [what, headers, path, answer] of refused) {
  test(`a WebSocket handshake with ${what} is refused with a reason`, async (t) => {
    const whyNoWebSocket: SharedPortHandlers['whyNoWebSocket'] = ({ headers: { origin } }) =>
      origin === undefined ? undefined : 'not from there'
    const { port } = await webPort(t, {}, { whyNoWebSocket })
    const client = new RawClient(t, port)
    await client.write(handshakeOf(headers, path))
    t.regex(await client.ended(), answer)
  })
}

test('a request that offers an h2c upgrade is answered over HTTP/1.1', async (t) => {
  const onHttp: SharedPortHandlers['onHttp'] = (incoming, response) => {
    let body = ''
    incoming.on('data', (chunk: Buffer) => (body += chunk.toString()))
    incoming.on('end', () => response.end(`${incoming.method} ${incoming.url} ${body}`))
  }
  const { port } = await webPort(t, {}, { onHttp })
  const headers = { Connection: 'Upgrade, HTTP2-Settings', Upgrade: 'h2c', 'HTTP2-Settings': 'AAMAAABk' }
  const text = await new Promise<string>((resolve, reject) => {
    const sent = request(
      { host: localhost, port, method: 'POST', path: '/x', headers, agent: false },
      (response) => {
        let all = ''
        response.on('data', (chunk: Buffer) => (all += chunk.toString()))
        response.on('end', () => {
          resolve(all)
        })
      },
    )
    sent.on('error', reject)
    sent.end('a body')
  })
  t.is(text, 'POST /x a body')
})

test('requests that stall in their headers or body get 408, and other clients are unaffected', async (t) => {
  const httpTimeouts = {
    keepAliveTimeout: 1_000,
    headersTimeout: 100,
    requestTimeout: 200,
    connectionsCheckingInterval: 20,
  }
  const { port } = await webPort(t, { httpTimeouts }, { onHttp: (incoming) => incoming.resume() })
  const [witness, heard] = await open(t, `ws://${localhost}:${port}`)
  for (const begin of [
    handshakeOf().slice(0, 60),
    'POST /x HTTP/1.1\r\nHost: a\r\nContent-Length: 9\r\n\r\n{"a"',
  ]) {
    const client = new RawClient(t, port)
    await client.write(begin)
    t.regex(await client.ended(), /^HTTP\/1\.1 408 /)
  }
  witness.send('"well?"')
  await until(() => heard.length === 1)
})

test('a WebSocket connection counts towards the client limit', async (t) => {
  const admission = {
    connectionsPerAddress: 10,
    newPerSecondPerAddress: 1_000,
    burstPerAddress: 100,
    clients: 1,
  }
  const { port } = await webPort(t, { admission })
  const [first] = await open(t, `ws://${localhost}:${port}`)
  const second = new RawClient(t, port)
  await second.write(handshakeOf())
  t.regex(await second.ended(), /^HTTP\/1\.1 503 .*reached its client limit/s)
  first.close()
  await new Promise((resolve) => first.on('close', resolve))
  await t.notThrowsAsync(open(t, `ws://${localhost}:${port}`))
})

test('WebSockets work over TLS', async (t) => {
  const authority = new TestAuthority()
  t.teardown(() => {
    authority.end()
  })
  const { port } = await webPort(t, { tls: identityFrom(authority.issue()) })
  const [socket, messages] = await open(t, `wss://${localhost}:${port}`, { rejectUnauthorized: false })
  socket.send('"secretly"')
  await until(() => messages.length === 1)
  t.deepEqual(messages, ['{"echo":"secretly"}\n'])
})

test('one buffer of lines can be written to several WebSocket clients', async (t) => {
  const connections: LineConnection[] = []
  const { port } = await webPort(t, {}, { onLines: (connection) => connections.push(connection) })
  const readers = await Promise.all([1, 2, 3].map(() => open(t, `ws://${localhost}:${port}`)))
  const lines = Buffer.from('{"a":1}\n{"b":2}\n')
  for (const connection of connections) connection.write(lines)
  await until(() => readers.every(([, messages]) => messages.length === 1))
  t.deepEqual(
    readers.map(([, messages]) => messages),
    Array(3).fill(['{"a":1}\n{"b":2}\n']),
  )
})
