/**
 * How the client's core requests retained and replayed messages, delivers them, and continues a replay after a
 * failover.
 */
import test from 'ava'
import { broadcastLine, CoreBench, eventsIn, linesIn, failOver } from '../support/core-bench.js'

const epoch = '1.root#1'
const place = (index: number): object => ({ epoch, index })

/** A client that has subscribed to `a`, and whose server has announced a replay at log index 9. */
function reading(from?: { last: number }): CoreBench {
  const bench = new CoreBench()
  bench.logIn()
  bench.give({ type: 'subscribe', filters: ['a'], subscription: 1, from })
  bench.take()
  bench.say({ command: 'SUBSCRIBED', filters: ['a'], id: 1, replay: true, ...place(9) })
  return bench
}

const past = (index: number, n: number, mark: 'replayed' | 'retained'): object => ({
  ...broadcastLine({ index, n }),
  topic: 'a',
  [mark]: true,
})

/** The subscription's deliveries, and its `ready` and `began` effects. */
const got = (bench: CoreBench): string[] =>
  bench.take().flatMap((effect) => {
    if (effect.type === 'ready' || effect.type === 'began') return [`${effect.type} ${effect.subscription}`]
    if (effect.type !== 'deliver') return []
    const { n, past: mark } = effect.broadcast
    return [`${mark ?? 'new'} ${n} for ${effect.subscription ?? 'all'}`]
  })

test('a subscription gets its replayed and retained messages before it goes live', (t) => {
  const bench = reading({ last: 3 })
  t.deepEqual(got(bench), ['ready 1'])
  bench.say(past(4, 2, 'replayed'))
  bench.say(past(3, 1, 'retained'))
  bench.say({ command: 'REPLAYED', filters: ['a'], id: 1 })
  bench.say({ ...broadcastLine({ index: 10, n: 3 }), topic: 'a' })
  t.deepEqual(got(bench), ['replayed 2 for 1', 'retained 1 for 1', 'began 1', 'new 3 for all'])
})

test('expired messages cause a gap event in a replay from a cursor, but only a warning in a replay from a start time', (t) => {
  const reported = (from: { time: number; cursor?: string }, answer: object, end: object): string[] => {
    const bench = new CoreBench()
    bench.logIn()
    bench.give({ type: 'subscribe', filters: ['a'], subscription: 1, from })
    bench.take()
    bench.say({ command: 'SUBSCRIBED', filters: ['a'], id: 1, replay: true, ...place(9), ...answer })
    bench.say({ command: 'REPLAYED', filters: ['a'], id: 1, ...end })
    return eventsIn(bench.take()).map(({ event }) => event)
  }
  const expired = { info: 'messages up to noon are past retention' }
  t.deepEqual(reported({ time: 1, cursor: 'c' }, expired, {}), ['warning', 'gap'])
  t.deepEqual(reported({ time: 1, cursor: 'c' }, {}, { missed: 2 }), ['warning', 'gap'])
  t.deepEqual(reported({ time: 1, cursor: 'c' }, {}, {}), [])
  t.deepEqual(reported({ time: 1 }, expired, {}), ['warning'])
})

test('each subscription sends its own SUBSCRIBE, and goes live immediately if there is no replay', (t) => {
  const bench = new CoreBench()
  bench.logIn()
  for (const subscription of [1, 2]) bench.give({ type: 'subscribe', filters: ['a'], subscription })
  t.deepEqual(linesIn(bench.take()), [
    { command: 'SUBSCRIBE', filters: ['a'], id: 1 },
    { command: 'SUBSCRIBE', filters: ['a'], id: 2 },
  ])
  bench.say({ command: 'SUBSCRIBED', filters: ['a'], id: 1, ...place(9) })
  t.deepEqual(got(bench), ['ready 1', 'began 1'])
  t.deepEqual(failOver(bench, {})['subscribe'], ['a'], 'the first one has it')
  t.deepEqual(linesIn(bench.take()), [{ command: 'SUBSCRIBE', filters: ['a'], id: 2 }])
})

test("a retained message does not move the client's log position", (t) => {
  const bench = reading()
  bench.say(past(3, 1, 'retained'))
  const { resume } = failOver(bench, { lineage: [[epoch, 9]], at: 9 })
  t.deepEqual((resume as { lineage: unknown }).lineage, [[epoch, 9]])
})

test('a replayed message is not delivered a second time when it is truncated from the log and appended again', (t) => {
  const bench = reading({ last: 3 })
  bench.say(past(8, 2, 'replayed'))
  bench.say({ command: 'REPLAYED', filters: ['a'], id: 1 })
  bench.take()
  bench.say({ command: 'EPOCH', epoch: '2.other#1', index: 6 })
  bench.say({ ...broadcastLine({ index: 7, n: 2, epoch: '2.other#1' }), topic: 'a' })
  bench.say({ ...broadcastLine({ index: 8, n: 3, epoch: '2.other#1' }), topic: 'a' })
  t.deepEqual(got(bench), ['new 3 for all'])
})

test('after a failover, a replay continues from the last replayed message without duplicates', (t) => {
  const bench = reading({ last: 3 })
  bench.say(past(4, 2, 'replayed'))
  bench.say(past(6, 4, 'replayed'))
  t.is(failOver(bench, {})['subscribe'], undefined, 'what is new must not come before the rest')
  t.deepEqual(linesIn(bench.take()), [{ command: 'SUBSCRIBE', filters: ['a'], id: 1, from: place(6) }])
  bench.say({ command: 'SUBSCRIBED', filters: ['a'], id: 1, replay: true, ...place(12) })
  // The new server's log has message 4 at a different index.
  bench.say(past(5, 4, 'replayed'))
  bench.say(past(11, 5, 'replayed'))
  bench.say(past(2, 1, 'retained'))
  bench.say(past(4, 2, 'retained'))
  bench.say({ command: 'REPLAYED', filters: ['a'], id: 1 })
  t.deepEqual(got(bench), ['ready 1', 'replayed 5 for 1', 'retained 1 for 1', 'began 1'])
})

for (const [asked, next] of [
  [undefined, place(9)],
  [{ last: 3 }, { last: 3, ...place(9) }],
] as const)
  test(`after a failover, a subscription with from: ${JSON.stringify(asked)} requests everything published since the old server acknowledged it`, (t) => {
    const bench = reading(asked)
    failOver(bench, {})
    t.deepEqual(
      linesIn(bench.take()).map(({ from }) => from),
      [next],
    )
  })

test('an unreadable retained message causes a warning and a gap, and does not move the log position', (t) => {
  const bench = reading()
  bench.take()
  const line = { ...place(3), publisher: 'other', n: 1, past: 'retained' }
  bench.give({ type: 'unreadable', place: line as never, info: 'too long' })
  t.deepEqual(eventsIn(bench.take()), [
    { event: 'warning', info: 'the activity at 3 cannot be read: too long' },
    { event: 'gap', from: 3, to: 3, missed: 1 },
  ])
  t.deepEqual((failOver(bench, {})['resume'] as { lineage: unknown }).lineage, [[epoch, 9]])
})

test('a subscription that ends during its replay gets no further messages', (t) => {
  const bench = reading({ last: 3 })
  bench.give({ type: 'unsubscribe', filters: ['a'], subscription: 1 })
  t.deepEqual(linesIn(bench.take()), [{ command: 'UNSUBSCRIBE', filters: ['a'] }])
  bench.say(past(4, 2, 'replayed'))
  bench.say({ command: 'REPLAYED', filters: [], id: 1 })
  t.deepEqual(got(bench), [])
})

test('replayed messages that were dropped from a full queue are requested again', (t) => {
  const bench = reading({ last: 3 })
  bench.say(past(4, 2, 'replayed'))
  bench.give({ type: 'reading', paused: true })
  bench.say(past(6, 3, 'replayed'))
  bench.say({ command: 'REPLAYED', filters: ['a'], id: 1 })
  bench.give({ type: 'subscribe', filters: ['a'], subscription: 2 })
  bench.say({ command: 'SUBSCRIBED', filters: ['a'], id: 2, ...place(11) })
  t.deepEqual(got(bench), ['ready 1', 'replayed 2 for 1', 'ready 2'], 'neither has begun')
  bench.give({ type: 'reading', paused: false })
  failOver(bench, {})
  t.deepEqual(
    linesIn(bench.take()).map(({ from }) => from),
    [place(4), place(11)],
  )
})

test('after a failover during a replay, a retained message is delivered even if newer messages were already replayed', (t) => {
  const bench = reading({ last: 3 })
  bench.say(past(4, 1, 'replayed'))
  bench.say(past(6, 3, 'replayed'))
  failOver(bench, {})
  bench.say({ command: 'SUBSCRIBED', filters: ['a'], id: 1, replay: true, ...place(12) })
  bench.take()
  bench.say(past(5, 2, 'retained'))
  t.deepEqual(got(bench), ['retained 2 for 1'])
})

test('at most 1,024 subscriptions are pending at a server, and the rest follow as those complete', (t) => {
  const bench = new CoreBench()
  bench.logIn()
  for (let subscription = 1; subscription <= 1_030; subscription++)
    bench.give({ type: 'subscribe', filters: ['a'], subscription })
  const asked = linesIn(bench.take()).map(({ id }) => id)
  t.deepEqual([asked.length, asked.at(-1)], [1_024, 1_024])
  bench.say({ command: 'SUBSCRIBED', filters: ['a'], id: 1, ...place(9) })
  t.deepEqual(linesIn(bench.take()), [{ command: 'SUBSCRIBE', filters: ['a'], id: 1_025 }])
  for (let subscription = 2; subscription <= 1_030; subscription++) {
    bench.say({ command: 'SUBSCRIBED', filters: ['a'], id: subscription, replay: true, ...place(9) })
    bench.say({ command: 'REPLAYED', filters: ['a'], id: subscription })
  }
  t.is(bench.take().filter(({ type }) => type === 'began').length, 1_029)
})
