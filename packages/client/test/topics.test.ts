/** What a client's core tells servers of its topics, and when. */
import test from 'ava'
import { broadcastLine, CoreBench, linesIn, welcomeLine } from './support/core-bench.js'

const subscribe = (bench: CoreBench, ...filters: string[]): void => bench.give({ type: 'subscribe', filters })
const unsubscribe = (bench: CoreBench, ...filters: string[]): void =>
  bench.give({ type: 'unsubscribe', filters })

/** A bench that has lost its server, and has asked the next one to let it in. */
function movedOn(bench: CoreBench): Readonly<Record<string, unknown>> {
  bench.give({ type: 'disconnected' })
  bench.take()
  bench.give({ type: 'connected' })
  return linesIn(bench.take())[0]!
}

test('a server is told once of a filter, whoever wants it, and at each login', (t) => {
  const bench = new CoreBench()
  bench.logIn()
  subscribe(bench, 'a', 'b')
  subscribe(bench, 'b')
  t.deepEqual(linesIn(bench.take()), [{ command: 'SUBSCRIBE', filters: ['a', 'b'] }])
  unsubscribe(bench, 'a', 'b')
  t.deepEqual(linesIn(bench.take()), [{ command: 'UNSUBSCRIBE', filters: ['a'] }])
  t.deepEqual(movedOn(bench)['subscribe'], ['b'])
})

test('what is chosen in the middle of a login is said after it', (t) => {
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

test('the program hears when its filters hold', (t) => {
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

test('a client goes on from where it was told to be, and an old place takes nothing back', (t) => {
  const bench = new CoreBench()
  bench.logIn()
  bench.say(broadcastLine({ index: 4, n: 1 }))
  bench.say({ command: 'AT', epoch: '1.root#1', index: 9 })
  bench.say({ command: 'AT', epoch: '1.root#1', index: 7 })
  t.deepEqual((movedOn(bench)['resume'] as { lineage: unknown }).lineage, [['1.root#1', 9]])
})

test('an activity is published with its topic, and received with it', (t) => {
  const bench = new CoreBench()
  bench.logIn()
  bench.give({ type: 'publish', ticket: 1, activity: { text: 'hi' }, topic: 'team/red' })
  const line = { command: 'ACTIVITY_MESSAGE', id: 1, topic: 'team/red', activity: { text: 'hi' } }
  t.deepEqual(linesIn(bench.take()), [line])
  bench.say({ ...broadcastLine({ index: 1, n: 1 }), topic: 'team/red' })
  t.is(bench.takeAll('deliver')[0]?.broadcast.topic, 'team/red')
})

test('a topic that is none is published nowhere', (t) => {
  const bench = new CoreBench()
  bench.logIn()
  bench.give({ type: 'publish', ticket: 1, activity: {}, topic: 'a/#' })
  t.like(bench.take()[0], { type: 'failed', mayHaveHappened: false, info: 'a topic must not contain + or #' })
})

test('where topics are unknown, a message for a few does not go to everybody', (t) => {
  const old = welcomeLine({ features: ['ack', 'resume', 'servers'] })
  const bench = new CoreBench()
  bench.give({ type: 'start' })
  bench.give({ type: 'connected' })
  bench.say(old)
  bench.take()
  bench.give({ type: 'publish', ticket: 1, activity: {}, topic: 'a' })
  t.like(bench.take()[0], {
    type: 'failed',
    mayHaveHappened: false,
    info: 'this server does not support topics',
  })
  bench.give({ type: 'disconnected' })
  bench.give({ type: 'publish', ticket: 2, activity: {}, topic: 'a' })
  bench.give({ type: 'connected' })
  bench.take()
  bench.say(old)
  const effects = bench.take()
  t.deepEqual(linesIn(effects), [])
  t.true(effects.some(({ type }) => type === 'disconnect'))
})

test('a client that takes no broadcasts says so', (t) => {
  const bench = new CoreBench({ broadcasts: false })
  bench.give({ type: 'start' })
  bench.give({ type: 'connected' })
  t.is(linesIn(bench.take())[0]!['broadcasts'], false)
})

test('filters that may not be read are given up, and not asked for again', (t) => {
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
