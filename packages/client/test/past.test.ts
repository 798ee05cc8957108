/** What a client's core asks of the past, what it does with it, and how it goes on with it at another server. */
import test from 'ava'
import { broadcastLine, CoreBench, eventsIn, linesIn, moveOn } from './support/core-bench.js'

const epoch = '1.root#1'
const place = (index: number): object => ({ epoch, index })

/** Subscribed to `a` with the last 3, and told at place 9 that they come. */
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

/** What a subscription gets, and when it begins. */
const got = (bench: CoreBench): string[] =>
  bench.take().flatMap((effect) => {
    if (effect.type === 'ready' || effect.type === 'began') return [`${effect.type} ${effect.subscription}`]
    if (effect.type !== 'deliver') return []
    const { n, past: mark } = effect.broadcast
    return [`${mark ?? 'new'} ${n} for ${effect.subscription ?? 'all'}`]
  })

test('a subscription gets what was said before, and begins after it', (t) => {
  const bench = reading({ last: 3 })
  t.deepEqual(got(bench), ['ready 1'])
  bench.say(past(4, 2, 'replayed'))
  bench.say(past(3, 1, 'retained'))
  bench.say({ command: 'REPLAYED', filters: ['a'], id: 1 })
  bench.say({ ...broadcastLine({ index: 10, n: 3 }), topic: 'a' })
  t.deepEqual(got(bench), ['replayed 2 for 1', 'retained 1 for 1', 'began 1', 'new 3 for all'])
})

test('expired successors of a cursor are a gap, and those of a time only a warning', (t) => {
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

test('each subscription asks for itself, and where there is nothing it begins at once', (t) => {
  const bench = new CoreBench()
  bench.logIn()
  for (const subscription of [1, 2]) bench.give({ type: 'subscribe', filters: ['a'], subscription })
  t.deepEqual(linesIn(bench.take()), [
    { command: 'SUBSCRIBE', filters: ['a'], id: 1 },
    { command: 'SUBSCRIBE', filters: ['a'], id: 2 },
  ])
  bench.say({ command: 'SUBSCRIBED', filters: ['a'], id: 1, ...place(9) })
  t.deepEqual(got(bench), ['ready 1', 'began 1'])
  t.deepEqual(moveOn(bench, {})['subscribe'], ['a'], 'the first one has it')
  t.deepEqual(linesIn(bench.take()), [{ command: 'SUBSCRIBE', filters: ['a'], id: 2 }])
})

test('what is past moves neither the place that a client shows, nor what it confirms', (t) => {
  const bench = reading()
  bench.say(past(3, 1, 'retained'))
  const { resume } = moveOn(bench, { lineage: [[epoch, 9]], at: 9 })
  t.deepEqual((resume as { lineage: unknown }).lineage, [[epoch, 9]])
})

test('what was replayed does not come again as new when the log is cut below it', (t) => {
  const bench = reading({ last: 3 })
  bench.say(past(8, 2, 'replayed'))
  bench.say({ command: 'REPLAYED', filters: ['a'], id: 1 })
  bench.take()
  bench.say({ command: 'EPOCH', epoch: '2.other#1', index: 6 })
  bench.say({ ...broadcastLine({ index: 7, n: 2, epoch: '2.other#1' }), topic: 'a' })
  bench.say({ ...broadcastLine({ index: 8, n: 3, epoch: '2.other#1' }), topic: 'a' })
  t.deepEqual(got(bench), ['new 3 for all'])
})

test('another server goes on after the last that was replayed, and nothing comes twice', (t) => {
  const bench = reading({ last: 3 })
  bench.say(past(4, 2, 'replayed'))
  bench.say(past(6, 4, 'replayed'))
  t.is(moveOn(bench, {})['subscribe'], undefined, 'what is new must not come before the rest')
  t.deepEqual(linesIn(bench.take()), [{ command: 'SUBSCRIBE', filters: ['a'], id: 1, from: place(6) }])
  bench.say({ command: 'SUBSCRIBED', filters: ['a'], id: 1, replay: true, ...place(12) })
  // The other log had the place elsewhere.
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
  test(`whatever is said after ${JSON.stringify(asked)} was confirmed comes, also if the server is lost then`, (t) => {
    const bench = reading(asked)
    moveOn(bench, {})
    t.deepEqual(
      linesIn(bench.take()).map(({ from }) => from),
      [next],
    )
  })

test('what is past and cannot be read is told, and moves nothing', (t) => {
  const bench = reading()
  bench.take()
  const line = { ...place(3), publisher: 'other', n: 1, past: 'retained' }
  bench.give({ type: 'unreadable', place: line as never, info: 'too long' })
  t.deepEqual(eventsIn(bench.take()), [
    { event: 'warning', info: 'the activity at 3 cannot be read: too long' },
  ])
  t.deepEqual((moveOn(bench, {})['resume'] as { lineage: unknown }).lineage, [[epoch, 9]])
})

test('a subscription that ends before its past has come leaves no trace', (t) => {
  const bench = reading({ last: 3 })
  bench.give({ type: 'unsubscribe', filters: ['a'], subscription: 1 })
  t.deepEqual(linesIn(bench.take()), [{ command: 'UNSUBSCRIBE', filters: ['a'] }])
  bench.say(past(4, 2, 'replayed'))
  bench.say({ command: 'REPLAYED', filters: [], id: 1 })
  t.deepEqual(got(bench), [])
})

test('what of the past was thrown away, for want of room, is asked for again', (t) => {
  const bench = reading({ last: 3 })
  bench.say(past(4, 2, 'replayed'))
  bench.give({ type: 'reading', paused: true })
  bench.say(past(6, 3, 'replayed'))
  bench.say({ command: 'REPLAYED', filters: ['a'], id: 1 })
  bench.give({ type: 'subscribe', filters: ['a'], subscription: 2 })
  bench.say({ command: 'SUBSCRIBED', filters: ['a'], id: 2, ...place(11) })
  t.deepEqual(got(bench), ['ready 1', 'replayed 2 for 1', 'ready 2'], 'neither has begun')
  bench.give({ type: 'reading', paused: false })
  moveOn(bench, {})
  t.deepEqual(
    linesIn(bench.take()).map(({ from }) => from),
    [place(4), place(11)],
  )
})

test('what was forbidden when it was said, and is retained and allowed now, comes from another server, too', (t) => {
  const bench = reading({ last: 3 })
  bench.say(past(4, 1, 'replayed'))
  bench.say(past(6, 3, 'replayed'))
  moveOn(bench, {})
  bench.say({ command: 'SUBSCRIBED', filters: ['a'], id: 1, replay: true, ...place(12) })
  bench.take()
  bench.say(past(5, 2, 'retained'))
  t.deepEqual(got(bench), ['retained 2 for 1'])
})

test('a server is asked for no more at a time than it takes, and then for the rest', (t) => {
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
