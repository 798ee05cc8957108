/** Which subscription commands the client's core sends, and when. */
import test from 'ava'
import { broadcastLine, CoreBench, linesIn, welcomeLine } from '../support/core-bench.js'

const subscribe = (bench: CoreBench, ...filters: string[]): void => bench.give({ type: 'subscribe', filters })
const unsubscribe = (bench: CoreBench, ...filters: string[]): void =>
  bench.give({ type: 'unsubscribe', filters })

/** Disconnects, reconnects and returns the LOGIN command. */
function movedOn(bench: CoreBench): Readonly<Record<string, unknown>> {
  bench.give({ type: 'disconnected' })
  bench.take()
  bench.give({ type: 'connected' })
  return linesIn(bench.take())[0]!
}

test('a filter shared by several subscriptions is sent once, and again at each login', (t) => {
  const bench = new CoreBench()
  bench.logIn()
  subscribe(bench, 'a', 'b')
  subscribe(bench, 'b')
  t.deepEqual(linesIn(bench.take()), [{ command: 'SUBSCRIBE', filters: ['a', 'b'] }])
  unsubscribe(bench, 'a', 'b')
  t.deepEqual(linesIn(bench.take()), [{ command: 'UNSUBSCRIBE', filters: ['a'] }])
  t.deepEqual(movedOn(bench)['subscribe'], ['b'])
})

test('subscription changes during a login are sent after it', (t) => {
  const bench = new CoreBench()
  subscribe(bench, 'a', 'b')
  bench.give({ type: 'start' })
  bench.give({ type: 'connected' })
  t.deepEqual(linesIn(bench.take())[0]!['subscribe'], ['a', 'b'])
  unsubscribe(bench, 'a', 'b')
  subscribe(bench, 'b', 'c')
  t.deepEqual(linesIn(bench.take()), [])
  bench.say(welcomeLine())
  t.deepEqual(linesIn(bench.take()), [
    { command: 'SUBSCRIBE', filters: ['c'] },
    { command: 'UNSUBSCRIBE', filters: ['a'] },
  ])
})

test('the core reports when the server has confirmed a filter', (t) => {
  const bench = new CoreBench()
  const held = (): string[] => bench.takeAll('subscribed').flatMap(({ filters }) => filters)
  bench.logIn()
  subscribe(bench, 'a')
  t.deepEqual(held(), [])
  bench.say({ command: 'SUBSCRIBED', filters: ['a'], epoch: '1.root#1', index: 3 })
  t.deepEqual(held(), ['a'])
  subscribe(bench, 'a')
  t.deepEqual(held(), ['a'], 'it holds already')
  subscribe(bench, 'b')
  const { resume, ...login } = movedOn(bench)
  t.deepEqual(login['subscribe'], ['a', 'b'])
  t.deepEqual((resume as { lineage: unknown }).lineage, [['1.root#1', 3]], 'the place of the answer is seen')
  bench.say(welcomeLine())
  t.deepEqual(held(), ['a', 'b'])
})

test("a position notice (AT) advances the client's log position, and an older one does not move it back", (t) => {
  const bench = new CoreBench()
  bench.logIn()
  bench.say(broadcastLine({ index: 4, n: 1 }))
  bench.say({ command: 'AT', epoch: '1.root#1', index: 9 })
  bench.say({ command: 'AT', epoch: '1.root#1', index: 7 })
  t.deepEqual((movedOn(bench)['resume'] as { lineage: unknown }).lineage, [['1.root#1', 9]])
})

test('a message is published with its topic, and received with it', (t) => {
  const bench = new CoreBench()
  bench.logIn()
  bench.give({ type: 'publish', ticket: 1, activity: { text: 'hi' }, topic: 'team/red' })
  const line = { command: 'ACTIVITY_MESSAGE', id: 1, topic: 'team/red', activity: { text: 'hi' } }
  t.deepEqual(linesIn(bench.take()), [line])
  bench.say({ ...broadcastLine({ index: 1, n: 1 }), topic: 'team/red' })
  t.is(bench.takeAll('deliver')[0]?.broadcast.topic, 'team/red')
})

test('publishing to an invalid topic fails locally', (t) => {
  const bench = new CoreBench()
  bench.logIn()
  bench.give({ type: 'publish', ticket: 1, activity: {}, topic: 'a/#' })
  t.like(bench.take()[0], { type: 'failed', mayHaveHappened: false, info: 'a topic must not contain + or #' })
})

test('LOGIN has broadcasts: false if the client opts out of broadcasts', (t) => {
  const bench = new CoreBench({ broadcasts: false })
  bench.give({ type: 'start' })
  bench.give({ type: 'connected' })
  t.is(linesIn(bench.take())[0]!['broadcasts'], false)
})

test('denied filters are dropped, and not requested again at the next login', (t) => {
  const bench = new CoreBench()
  bench.logIn()
  subscribe(bench, 'a', 'b')
  bench.take()
  bench.say({ command: 'SUBSCRIBED', filters: ['a'], denied: ['b'], epoch: '1.root#1', index: 3 })
  t.deepEqual(
    bench.takeAll('denied').map(({ filters, info }) => [filters, info]),
    [[['b'], 'anonymous may not read b']],
  )
  bench.say({ command: 'UNSUBSCRIBED', filters: ['a'], why: 'no permission', epoch: '1.root#1', index: 4 })
  t.deepEqual(
    bench.takeAll('denied').map(({ filters }) => filters),
    [['a']],
  )
  t.is(movedOn(bench)['subscribe'], undefined)
})
