/** Where a replay begins when the log does not reach back so far. */
import test from 'ava'
import { timestampAtUnixMs } from '@jwp/protocol'
import { beginningOf } from '#dist/core/broker/delivery/replay-start.js'
import { emptyHistory } from './support/empty-history.js'
import { platform } from './support/make-core.js'

const droppedUntilMs = Date.parse('2026-12-22T21:00:00Z')
const log = { base: 10 }
const { history, losses, openReader } = emptyHistory(log)
Object.assign(history, { indexBefore: () => 10, newestExpired: () => 0 })
Object.assign(losses, { goneUpTo: () => timestampAtUnixMs(droppedUntilMs), endsWithPolicies: () => false })
/** Ten entries were there; none is kept. */
const needs = { platform, log, openReader } as unknown as Parameters<typeof beginningOf>[0]
const answerTo = (time: number) =>
  beginningOf(needs, { time }, 10, { filters: ['a'], broadcasts: false }).answer

test('a start time before the oldest stored message reports how far messages were dropped', (t) => {
  t.deepEqual(answerTo(droppedUntilMs - 1_000), {
    info: 'messages up to 2026-12-22T21:00:00.000Z are past retention',
  })
})

test('a start time after the dropped messages reports no gap', (t) => {
  t.deepEqual(answerTo(droppedUntilMs + 1_000), {})
})
