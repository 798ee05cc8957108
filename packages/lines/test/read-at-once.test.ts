/** Reading past the stream of a socket changes nothing that its users rely on. */
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { readAtOnce } from '@jwp/lines'
import test from 'ava'
import { pair } from './socket-pair.js'

test('what a flowing socket reads does not pass the stream', async (t) => {
  const [ours, theirs] = await pair(t)
  const chunk = new Promise((resolve) => readAtOnce(ours, resolve))
  theirs.write('hello')
  t.is(String(await chunk), 'hello')
  t.false(ours.readableDidRead)
})

test('bytes keep their order through pauses: what was put back comes first, and the end last', async (t) => {
  const [ours, theirs] = await pair(t)
  const sent = randomBytes(8_000_000)
  const chunks: Buffer[] = []
  ours.unshift(sent.subarray(0, 3))
  readAtOnce(ours, (chunk) => {
    if (chunks.push(chunk) % 3 > 0) return
    ours.pause()
    setImmediate(() => ours.resume())
  })
  theirs.end(sent.subarray(3))
  await once(ours, 'end')
  t.true(Buffer.concat(chunks).equals(sent))
})

test('a paused socket is read no further than its stream has room', async (t) => {
  const [ours, theirs] = await pair(t)
  let chunks = 0
  readAtOnce(ours, () => {
    chunks++
    ours.pause()
  })
  theirs.on('error', () => undefined).write(Buffer.alloc(8_000_000))
  while (ours.readableLength < ours.readableHighWaterMark && chunks < 2) await nextTurn()
  for (let k = 0; k < 100; k++) await nextTurn()
  t.is(chunks, 1)
  t.true(ours.bytesRead < 300_000)
})
