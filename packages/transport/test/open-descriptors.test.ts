/**
 * Open descriptors are counted by the size of /proc/self/fd on newer kernels, and otherwise by a listing cached for a
 * minute.
 */
import test from 'ava'
import { OpenDescriptors } from '#dist/open-descriptors.js'

test('if the folder reports no size, descriptors are listed at most once a minute', (t) => {
  let nowMs = 0
  const files = ['0', '1', '2', 'the listing']
  const descriptors = new OpenDescriptors({ size: () => 0, list: () => files }, () => nowMs)
  t.is(descriptors.count(), 3)
  files.push('3')
  nowMs = 59_999
  t.is(descriptors.count(), 3)
  nowMs = 60_000
  t.is(descriptors.count(), 4)
})

test('without /proc, the descriptor count is NaN and nothing is thrown', (t) => {
  const refuse = (): never => {
    throw new Error('no such directory')
  }
  t.is(new OpenDescriptors({ size: refuse, list: refuse }).count(), NaN)
})
