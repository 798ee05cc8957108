/** Polling with a timeout that grows on a busy machine. */
import test from 'ava'
import { slowness, waitUntil } from '@jwp/transport'

test('waitUntil polls until the condition holds, and returns immediately if it already does', async (t) => {
  let looks = 0
  t.true((await waitUntil(() => ++looks === 5, { everyMs: 1, limitMs: 60_000 }))! >= 0)
  t.is(looks, 5)
  t.true((await waitUntil(() => true, { everyMs: 60_000, limitMs: 0 }))! >= 0)
})

// Serial, because the next test is CPU-bound and could use up the timeout before the second poll.
test.serial('waitUntil keeps polling until the timeout, and then resolves with undefined', async (t) => {
  let looks = 0
  t.is(await waitUntil(() => ++looks < 0, { everyMs: 1, limitMs: 20 }), undefined)
  t.true(looks > 1)
})

test('the factor by which timeouts are stretched on a busy machine is between 1 and 12', (t) => {
  const factor = slowness()
  t.true(factor >= 1 && factor <= 12, String(factor))
})
