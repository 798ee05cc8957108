/** A published message is resent to servers that lack it, and settles or fails exactly once. */
import test from 'ava'
import {
  broadcastLine,
  CoreBench,
  ids,
  linesIn,
  messages,
  failOver,
  welcomeLine,
} from '../support/core-bench.js'

test('messages published before the first login are sent after it, in order', (t) => {
  const bench = new CoreBench()
  const first = bench.publish({ text: 'one' })
  bench.publish({ text: 'two' })
  bench.give({ type: 'start' })
  bench.give({ type: 'connected' })
  bench.say(welcomeLine())
  const sent = messages(bench)
  t.deepEqual(
    sent.map(({ id, activity }) => [id, activity]),
    [
      [1, { text: 'one' }],
      [2, { text: 'two' }],
    ],
  )
  bench.say({ command: 'ACTIVITY_ACK', id: 1, level: 'logged' })
  t.deepEqual(
    bench.takeAll('settled').map(({ ticket, id, level }) => [ticket, id, level]),
    [[first, 1, 'logged']],
  )
})

test('mutating an activity after publishing it does not change the message', (t) => {
  const bench = new CoreBench()
  const activity = { text: 'before' }
  bench.publish(activity)
  activity.text = 'after'
  bench.logIn()
  failOver(bench, { expect: 1 })
  t.deepEqual(messages(bench)[0]!['activity'], { text: 'before' })
})

test('the next server is resent the messages that it lacks, even acknowledged ones', (t) => {
  const bench = new CoreBench()
  bench.logIn()
  for (let i = 0; i < 5; i++) bench.publish({ i })
  bench.say({ command: 'ACTIVITY_ACK', id: 3, level: 'logged' })
  bench.take()
  failOver(bench, { expect: 3 })
  t.deepEqual(ids(bench), [3, 4, 5])
})

test('after a failover, publishes count as acknowledged if their ids are below the next id that the new server expects', (t) => {
  const bench = new CoreBench()
  bench.logIn()
  const tickets = [bench.publish({}), bench.publish({})]
  bench.take()
  failOver(bench, { expect: 3 })
  t.deepEqual(
    bench.takeAll('settled').map(({ ticket }) => ticket),
    tickets,
  )
})

test('every message settles at ack level `everywhere`, however far the `logged` acknowledgements run ahead', (t) => {
  const bench = new CoreBench({ ackLevel: 'everywhere', limits: { windowSize: 100, keptAfterLogged: 10 } })
  bench.logIn()
  for (let n = 1; n <= 300; n++) {
    bench.publish({ n })
    bench.say(broadcastLine({ index: n, publisher: 'me', n }))
  }
  bench.take()
  bench.say({ command: 'ACTIVITY_ACK', id: 300, level: 'everywhere' })
  t.is(bench.takeAll('settled').length, 300)
})

test('every message settles even with keptAfterLogged set to 0', (t) => {
  const bench = new CoreBench({ limits: { keptAfterLogged: 0 } })
  bench.logIn()
  for (let i = 0; i < 5; i++) bench.publish({ i })
  bench.take()
  bench.say({ command: 'ACTIVITY_ACK', id: 5, level: 'logged' })
  t.is(bench.takeAll('settled').length, 5)
})

test('an acknowledgement for ids that were never sent does not settle later messages', (t) => {
  const bench = new CoreBench()
  bench.logIn()
  bench.publish({})
  bench.take()
  bench.say({ command: 'ACTIVITY_ACK', id: 1_000_000_000, level: 'logged' })
  t.is(bench.takeAll('settled').length, 1)
  const later = bench.publish({})
  t.deepEqual(ids(bench), [2])
  bench.say({ command: 'ACTIVITY_ACK', id: 2, level: 'logged' })
  t.deepEqual(
    bench.takeAll('settled').map(({ ticket }) => ticket),
    [later],
  )
})

test("a publish that does not fit into the client's send queue fails as certainly not published", (t) => {
  const bench = new CoreBench({ limits: { maxWaiting: 2 } })
  bench.publish({})
  bench.publish({})
  const refused = bench.publish({})
  t.like(bench.takeAll('failed'), [{ ticket: refused, mayHaveHappened: false }])
})

test('at most windowSize publishes are in flight, and more are sent as earlier ones are logged', (t) => {
  const bench = new CoreBench({ limits: { windowSize: 3 } })
  bench.logIn()
  for (let i = 0; i < 6; i++) bench.publish({ i })
  t.deepEqual(ids(bench), [1, 2, 3])
  bench.say({ command: 'ACTIVITY_ACK', id: 2, level: 'logged' })
  t.deepEqual(ids(bench), [4, 5])
})

test('a graceful close waits for messages in flight', (t) => {
  const bench = new CoreBench()
  bench.logIn()
  bench.publish({})
  bench.give({ type: 'close', gracefully: true })
  t.false(bench.take().some(({ type }) => type === 'stop'))
  bench.say({ command: 'ACTIVITY_ACK', id: 1, level: 'logged' })
  const effects = bench.take()
  t.deepEqual(
    effects.map(({ type }) => type),
    ['settled', 'send', 'disconnect', 'stop'],
  )
  t.deepEqual(linesIn(effects), [{ command: 'LOGOUT' }])
})

test('an immediate close reports for each pending message whether it may have been published', (t) => {
  const bench = new CoreBench({ limits: { windowSize: 1 } })
  bench.logIn()
  const sent = bench.publish({})
  const unsent = bench.publish({})
  bench.take()
  bench.give({ type: 'close', gracefully: false })
  t.deepEqual(
    bench.takeAll('failed').map(({ ticket, mayHaveHappened }) => [ticket, mayHaveHappened]),
    [
      [sent, true],
      [unsent, false],
    ],
  )
  const after = bench.publish({})
  t.like(bench.takeAll('failed'), [{ ticket: after, mayHaveHappened: false }])
})

test('each publish resolves with its log position, whether the acknowledgement or the delivery reports it', (t) => {
  const bench = new CoreBench({ broadcasts: false })
  bench.logIn()
  for (let i = 0; i < 6; i++) bench.publish({ i })
  bench.take()
  const at = (index: number) => ({ epoch: '1.root#1', index, timestamp: 4096 * index })
  const settled = () => bench.takeAll('settled').map(({ id, place }) => [id, place])
  const places = [
    { id: 1, count: 1, ...at(10) },
    { id: 2, count: 2, ...at(20) },
  ]
  bench.say({ command: 'ACTIVITY_ACK', id: 3, level: 'logged', places })
  t.deepEqual(settled(), [
    [1, at(10)],
    [2, at(20)],
    [3, { epoch: '1.root#1', index: 21, timestamp: 4096 * 20 + 1 }],
  ])
  // Message 5 is delivered before its acknowledgement, while message 4 is not delivered to this client at all.
  bench.say(broadcastLine({ publisher: 'me', index: 31, n: 5 }))
  t.deepEqual(settled(), [])
  bench.say({ command: 'ACTIVITY_ACK', id: 5, level: 'logged', places: [{ id: 4, count: 2, ...at(30) }] })
  t.deepEqual(settled()[0], [4, at(30)])
  const login = failOver(bench, { expect: 7, places: [{ id: 6, count: 1, ...at(40) }] })
  t.is(login['placedUpTo'], 5)
  t.deepEqual(settled(), [[6, at(40)]])
})

const noRoom = {
  command: 'INVALID_MESSAGE',
  code: 'no-room',
  subcode: 'publisher-quota',
  info: 'it is full',
}

test('when a full quota (no-room) refuses a new session, its messages fail as not published, and message ids restart at 1', (t) => {
  const bench = new CoreBench()
  bench.logIn()
  const tickets = [bench.publish({ a: 1 }), bench.publish({ a: 2 })]
  bench.say(noRoom)
  t.deepEqual(
    bench.takeAll('failed'),
    tickets.map((ticket) => ({
      type: 'failed',
      ticket,
      mayHaveHappened: false,
      info: noRoom.info,
      reason: 'no-room',
    })),
  )
  bench.give({ type: 'connected' })
  bench.say(welcomeLine())
  bench.publish({ a: 3 })
  t.like(messages(bench), [{ id: 1, activity: { a: 3 } }])
})

test('a "quota full" refusal (no-room) after a failover does not fail a message that the previous server may have published', (t) => {
  const bench = new CoreBench()
  bench.logIn()
  bench.publish({ a: 1 })
  failOver(bench, {})
  bench.say(noRoom)
  t.deepEqual(bench.takeAll('failed'), [])
})
