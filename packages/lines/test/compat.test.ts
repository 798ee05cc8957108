import { readAtOnce } from '@jwp/lines'
import test from 'ava'
import { pair } from './socket-pair.js'

test('readAtOnce passes on what a socket reads', async (t) => {
  const [ours, theirs] = await pair(t)
  const chunk = new Promise((resolve) => readAtOnce(ours, resolve))
  theirs.write('hello')
  t.is(String(await chunk), 'hello')
})
