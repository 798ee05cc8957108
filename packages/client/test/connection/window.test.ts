/** Window-based flow control, for a client that cannot pause its socket. */
import test from 'ava'
import { broadcastLine, CoreBench, linesIn, welcomeLine } from '../support/core-bench.js'

/** The credit returned by each RECEIVED command. */
const returned = (bench: CoreBench): unknown[] =>
  linesIn(bench.take())
    .filter(({ command }) => command === 'RECEIVED')
    .map(({ count }) => count)

const hear = (bench: CoreBench, from: number, to: number): void => {
  for (let index = from; index <= to; index++) bench.say(broadcastLine({ index, n: index }))
}

test('the client returns flow-control credit to the server half a window at a time, while its receive queue has space', (t) => {
  const bench = new CoreBench({ window: 4 })
  bench.logIn()
  hear(bench, 1, 1)
  t.deepEqual(returned(bench), [])
  hear(bench, 2, 5)
  t.deepEqual(returned(bench), [2, 2])
})

test('with a full queue, the client keeps messages in transit, does not pause the socket, and returns credit later', (t) => {
  const bench = new CoreBench({ window: 4 })
  bench.logIn()
  bench.take()
  bench.give({ type: 'reading', paused: true })
  hear(bench, 1, 4)
  const effects = bench.take()
  t.deepEqual(
    effects.map(({ type }) => type),
    ['deliver', 'deliver', 'deliver', 'deliver'],
  )
  bench.give({ type: 'reading', paused: false })
  t.deepEqual(returned(bench), [4])
})

test('a client that logs in with a full receive queue drops incoming messages, and reconnects to refetch them once there is space', (t) => {
  const bench = new CoreBench({ window: 4 })
  bench.logIn()
  bench.give({ type: 'reading', paused: true })
  bench.give({ type: 'disconnected' })
  bench.give({ type: 'connected' })
  bench.say(welcomeLine())
  bench.take()
  hear(bench, 1, 4)
  t.deepEqual(bench.take(), [])
  bench.give({ type: 'reading', paused: false })
  t.true(bench.take().some(({ type }) => type === 'disconnect'))
})
