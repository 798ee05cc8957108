/** WebSocket compression on the shared port. */
import { randomBytes } from 'node:crypto'
import { constants, deflateRawSync } from 'node:zlib'
import type { LineConnection } from '@jwp/lines'
import { maxLineBytes } from '@jwp/protocol'
import { until } from '@jwp/transport'
import test, { type ExecutionContext } from 'ava'
import { WebSocket } from 'ws'
import { DeflateAllowance } from '#dist/web-socket-deflate.js'
import { compressedFramesOf } from '#dist/web-socket-frame.js'
import { clientFrame, framesIn, handshakeOf } from './support/client-frames.js'
import { RawClient } from './support/raw-client.js'
import { echoLines, localhost, testPort } from './support/test-port.js'

const offer = { 'Sec-WebSocket-Extensions': 'permessage-deflate; client_max_window_bits' }
const compressedBit = 0x40
const deflated = (text: string | Buffer): Buffer =>
  deflateRawSync(text, { finishFlush: constants.Z_SYNC_FLUSH }).subarray(0, -4)
const compressedFrame = (text: string | Buffer): Buffer =>
  clientFrame(deflated(text), { reservedBits: compressedBit })

async function rawClient(t: ExecutionContext, onLines = echoLines, headers: Record<string, string> = offer) {
  const { port } = await testPort(t, { onLines, whyNoWebSocket: () => undefined })
  const client = new RawClient(t, port)
  await client.write(handshakeOf(headers))
  await until(() => client.bytes.includes('\r\n\r\n'))
  return client
}

test('compression is negotiated without context takeover, and only for offers that the server can honour', async (t) => {
  const extensionsFor = async (offered: string): Promise<string | undefined> => {
    const { text } = await rawClient(t, echoLines, { 'Sec-WebSocket-Extensions': offered })
    return /Extensions: (.*)/.exec(text)?.[1]
  }
  const agreed = 'permessage-deflate; server_no_context_takeover; client_no_context_takeover'
  t.is(await extensionsFor('permessage-deflate'), agreed)
  t.is(
    await extensionsFor('x-other, permessage-deflate; server_max_window_bits=9, permessage-deflate'),
    agreed,
  )
  t.is(await extensionsFor('permessage-deflate; server_max_window_bits=9'), undefined)
  t.is(await extensionsFor('x-webkit-deflate-frame'), undefined)
})

test('compressed, fragmented and plain messages keep their order, up to a close frame', async (t) => {
  const client = await rawClient(t)
  const long = deflated('"fragments"')
  await client.write(
    Buffer.concat([
      ...[compressedFrame('1'), clientFrame('2'), compressedFrame('3\n4'), compressedFrame('')],
      clientFrame(long.subarray(0, 3), { reservedBits: compressedBit, isLast: false }),
      clientFrame(long.subarray(3), { opcode: 0 }),
      ...Array<Buffer>(1_000).fill(compressedFrame('5')),
      clientFrame('', { opcode: 8 }),
    ]),
  )
  await client.ended()
  const echoes = [1, 2, 3, 4, 'fragments', ...Array<number>(1_000).fill(5)]
  t.deepEqual(
    framesIn(client.bytes).map(({ text }) => text),
    [...echoes.map((echo) => `${JSON.stringify({ echo })}\n`), '1000'],
  )
})

for (const [what, frame, info, code] of [
  ['inflates beyond the limit', compressedFrame(' '.repeat(maxLineBytes + 3)), /longer than 1048576/, '1009'],
  ['inflates to 50 MB', compressedFrame(Buffer.alloc(5e7, ' ')), /longer than 1048576/, '1009'],
  ['is not UTF-8', compressedFrame(Buffer.of(0xff)), /not UTF-8/, '1007'],
  ['is damaged', clientFrame(Buffer.of(0xff, 0xff), { reservedBits: compressedBit }), /inflated/, '1007'],
] as const)
  test(`a compressed message that ${what} ends its connection, after the earlier ones`, async (t) => {
    const client = await rawClient(t)
    await client.write(Buffer.concat([compressedFrame('1'), frame, compressedFrame('2')]))
    await client.ended()
    const [echo, garbled, ...rest] = framesIn(client.bytes).map(({ text }) => text)
    t.deepEqual([echo, rest], ['{"echo":1}\n', [code]])
    t.regex(garbled!, info)
  })

test('a paused connection holds one inflated message, and reports its size', async (t) => {
  let paused: LineConnection | undefined
  const client = await rawClient(t, (connection) => {
    connection.onValue = () => (paused = connection).pause()
  })
  const message = `1\n${' '.repeat(1e6)}2\n`
  await client.write(Buffer.concat(Array<Buffer>(3).fill(compressedFrame(message))))
  await until(() => paused !== undefined)
  t.is(paused!.inflatedBytes, message.length)
})

/** Writes the text to a client that accepts compression. @returns the sizes of the frames on the wire */
async function sizesOnTheWire(t: ExecutionContext, text: string, isCompressible: boolean): Promise<number[]> {
  const onLines = (connection: LineConnection): void => connection.write(Buffer.from(text), isCompressible)
  const { port } = await testPort(t, { onLines, whyNoWebSocket: () => undefined })
  const socket = new WebSocket(`ws://${localhost}:${port}/`, 'jwp.v1.split')
  t.teardown(() => socket.terminate())
  let received = ''
  socket.on('message', (data: Buffer) => (received += data.toString()))
  await until(() => received.length >= text.length)
  t.true(received === text)

  const raw = await rawClient(t, onLines, { ...offer, 'Sec-WebSocket-Protocol': 'jwp.v1.split' })
  await raw.write(clientFrame('', { opcode: 8 }))
  await raw.ended()
  const { bytes } = raw
  const sizes: number[] = []
  for (let at = bytes.indexOf('\r\n\r\n') + 4; at < bytes.length; at += sizes.at(-1)!)
    sizes.push(bytes[at + 1]! < 126 ? 2 + bytes[at + 1]! : 4 + bytes.readUInt16BE(at + 2))
  return sizes
}

const sum = (sizes: number[]): number => sizes.reduce((a, b) => a + b)
const chat = (count: number): string =>
  Array.from({ length: count }, (_, n) => `{"command":"ACTIVITY_BROADCAST","text":"€ ${n}"}\n`).join('')

test('only a write that is marked as compressible is compressed', async (t) => {
  const text = chat(5_000)
  t.true(sum(await sizesOnTheWire(t, text, true)) < text.length / 10)
  t.true(sum(await sizesOnTheWire(t, text, false)) > text.length)
})

test('compressed messages stay short, so that a slow link shows progress', async (t) => {
  const text = `${chat(2_000)}😀${randomBytes(200_000).toString('base64')}\n${chat(10)}`
  t.true(Math.max(...(await sizesOnTheWire(t, text, true))) <= 8_192 + 4)
})

test('what exceeds the allowance for compression is sent as it is', (t) => {
  let left = 100_000
  const text = chat(5_000)
  const frames = compressedFramesOf(Buffer.from(text), false, { take: (bytes) => (left -= bytes) >= 0 })
  t.true(frames.toString().endsWith(text.slice(-100)))
  t.true(frames.length > text.length - 100_000 && frames.length < text.length - 40_000)
  t.false(new DeflateAllowance().take(2_000_000))
})
