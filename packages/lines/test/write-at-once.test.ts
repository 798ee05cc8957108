/** Writing past the stream of a socket changes nothing that its users rely on. */
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { buffer, text } from 'node:stream/consumers'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { writeAtOnce } from '@jwp/lines'
import test from 'ava'
import { pair } from './socket-pair.js'

test('what the system takes at once does not pass the stream', async (t) => {
  const [ours, theirs] = await pair(t)
  writeAtOnce(ours, Buffer.from('hello'))
  t.is(ours.bytesWritten, process.platform === 'win32' ? 5 : 0, 'this Node still tells the descriptor')
  ours.end()
  t.is(await text(theirs), 'hello')
})

test('bytes keep their order while the socket fills and empties', async (t) => {
  const [ours, theirs] = await pair(t)
  const sent: Buffer[] = []
  const send = (length: number): void => {
    sent.push(randomBytes(length))
    writeAtOnce(ours, sent.at(-1)!)
  }
  while (ours.writableLength < 1_000_000 && sent.length < 1_000) send(100_003)
  t.true(ours.writableNeedDrain)
  const received = buffer(theirs)
  for (let k = 0; k < 500; k++) {
    send(1_001)
    await nextTurn()
  }
  ours.end()
  t.true((await received).equals(Buffer.concat(sent)))
})

test('it does not overtake what is corked', async (t) => {
  const [ours, theirs] = await pair(t)
  ours.cork()
  ours.write('first ')
  writeAtOnce(ours, Buffer.from('second'))
  ours.end()
  t.is(await text(theirs), 'first second')
})

test('a reset is an error of the socket, and is not thrown', async (t) => {
  const [ours, theirs] = await pair(t)
  const failed = once(ours, 'error')
  theirs.resetAndDestroy()
  writeAtOnce(ours, Buffer.from('too late'))
  const [{ code }] = (await failed) as [{ code: string }]
  t.regex(code, process.platform === 'linux' ? /ECONNRESET/ : /ECONNRESET|EPIPE/)
})

test('nothing is written to a socket that was destroyed', async (t) => {
  const [ours, theirs] = await pair(t)
  ours.destroy()
  writeAtOnce(ours, Buffer.from('too late'))
  t.is(await text(theirs), '')
})
