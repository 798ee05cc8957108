import { readAtOnce, writeAtOnce } from '@jwp/lines'
import test from 'ava'
import { pair } from './socket-pair.js'

test('readAtOnce receives what writeAtOnce sends', async (t) => {
  const [ours, theirs] = await pair(t)
  const chunk = new Promise((resolve) => readAtOnce(ours, resolve))
  writeAtOnce(theirs, Buffer.from('hello'))
  t.is(String(await chunk), 'hello')
})
