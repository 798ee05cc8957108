/** Where a replay begins when the log does not reach back so far. */
import test from 'ava'
import { timestampAtUnixMs } from '@jwp/protocol'
import { beginningOf } from '#dist/core/broker/delivery/replay-start.js'
import { platform } from './support/make-core.js'

const droppedUntilMs = Date.parse('2026-12-22T21:00:00Z')
/** Ten entries were there; none is kept. */
const needs = {
  platform,
  log: { base: 10, at: () => undefined },
  history: { select: () => undefined, indexBefore: () => 10 },
  losses: { holes: [], after: () => [], goneUpTo: () => timestampAtUnixMs(droppedUntilMs) },
} as unknown as Parameters<typeof beginningOf>[0]
const answerTo = (time: number) =>
  beginningOf(needs, { time }, 10, { filters: ['a'], broadcasts: false }).answer

test('a time before what is kept: the client is told up to when all is gone', (t) => {
  t.deepEqual(answerTo(droppedUntilMs - 1_000), {
    info: 'what was said up to 2026-12-22T21:00:00.000Z is kept no longer',
  })
})

test('a time after what was dropped: nothing is missing, and nothing is told', (t) => {
  t.deepEqual(answerTo(droppedUntilMs + 1_000), {})
})
