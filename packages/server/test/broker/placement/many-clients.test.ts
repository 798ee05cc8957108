/** Work for thousands of connections is spread over turns. */
import test from 'ava'
import { HistoryCore, range } from '../../support/history-core.js'
import { LoneCore } from '../../support/lone-core.js'

const count = 1_100

test('a graceful shutdown closes many clients over several event-loop turns, and stops after the last', (t) => {
  const lone = new LoneCore()
  for (let k = 0; k < count; k++) lone.connect()
  const turns: string[][] = []
  for (
    let type: 'leave' | 'tick' = 'leave';
    !turns.at(-1)?.includes('stop') && turns.length < 20;
    type = 'tick'
  ) {
    const effects = ([type, 'turn-ended'] as const).flatMap((each) => [
      ...lone.core.handle({ type: each }, lone.nowMs),
    ])
    turns.push(effects.map((effect) => effect.type))
    if (!turns.at(-1)!.includes('stop')) t.true(lone.core.nextDeadlineMs()! <= lone.nowMs)
    // In total, these turns take longer than the shutdown's timeout for replication.
    lone.nowMs += 1_500
  }
  const closed = turns.map((types) => types.filter((type) => type === 'close-client').length)
  t.deepEqual(closed, Array(count / 100).fill(100))
  t.true(turns.at(-1)!.includes('stop'))
})

test('a graceful shutdown also closes connections that have not logged in over several turns', (t) => {
  const lone = new LoneCore()
  for (let k = 0; k < count; k++) lone.open()
  const effects = (['leave', 'turn-ended'] as const).flatMap((type) => [
    ...lone.core.handle({ type }, lone.nowMs),
  ])
  t.is(effects.filter(({ type }) => type === 'close-client').length, 140)
})

test('idle clients are each sent the current log position once, in staggered batches, before they would ping the server', (t) => {
  const lone = new LoneCore()
  const features = ['resume', 'topics']
  const clients = range(0, count).map((k) => lone.connect({ features, subscribe: [`dev/${k}`] }))
  lone.connect()({ command: 'ACTIVITY_MESSAGE', topic: 'other', activity: {} })
  const { lastIndex } = lone.core.inspect()
  const positions = clients.map((): unknown[] => [])
  const perStep: number[] = []
  for (let ms = 0; ms < 1_800; ms += 225) {
    lone.pass(225)
    const got = clients.map((say) => say().filter(({ command }) => command === 'AT'))
    got.forEach((lines, k) => positions[k]!.push(...lines.map(({ index }) => index)))
    perStep.push(got.flat().length)
  }
  t.deepEqual(perStep, [275, 275, 275, 275, 0, 0, 0, 0])
  t.deepEqual(positions, Array(count).fill([lastIndex]))
})

test("a batch in a backup of the history covers at most 1,024 topics, and has each topic's messages in one chunk", (t) => {
  const chunksOf = (topics: number) => {
    const s = new HistoryCore({ retentionBytes: 100_000 })
    const numbers = s.publish((k) => `dev/${k % topics}`, 2_600, '')
    const expected = numbers.filter((n) => n % topics === 7)
    t.deepEqual(s.page('dev/7').numbers, expected)
    return s.storedChunks.map(([chunk]) => chunk)
  }
  t.is(chunksOf(500).length, 500)
  const perBatch = new Map<number, number>()
  for (const { batch } of chunksOf(2_000)) perBatch.set(batch.to, (perBatch.get(batch.to) ?? 0) + 1)
  t.is(Math.max(...perBatch.values()), 1_024)
})
