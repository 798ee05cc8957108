/** How long a client waits for a connection to open: longer for servers that are far away. */
import test from 'ava'
import { ConnectLimits } from '#dist/core/connection/connect-limits.js'
import { CoreBench, dialledIn, eventsIn, linesIn, serverAt } from '../support/core-bench.js'

const limits = { connectWithinMs: 1_000, connectAtMostMs: 4_000 }

test("a server's connect timeout doubles after each timed-out attempt, up to the maximum", (t) => {
  const connectLimits = new ConnectLimits(limits)
  const waits = [1, 2, 3, 4].map(() => {
    const limitMs = connectLimits.of(serverAt(1))
    connectLimits.timedOut(serverAt(1))
    return limitMs
  })
  t.deepEqual(waits, [1_000, 2_000, 4_000, 4_000])
  t.is(connectLimits.of(serverAt(2)), 1_000, 'another server')
})

test("a server's response time sets its next connect timeout", (t) => {
  const connectLimits = new ConnectLimits(limits)
  connectLimits.answered(serverAt(1), 900)
  t.is(connectLimits.of(serverAt(1)), 1_800)
  connectLimits.timedOut(serverAt(1))
  connectLimits.answered(serverAt(1), 5)
  t.is(connectLimits.of(serverAt(1)), 1_000)
})

test('connect timeouts are remembered for 256 servers, and cleared beyond that', (t) => {
  const connectLimits = new ConnectLimits(limits)
  for (let port = 1; port <= 256; port++) connectLimits.timedOut(serverAt(port))
  t.is(connectLimits.of(serverAt(1)), 2_000)
  connectLimits.timedOut(serverAt(257))
  t.deepEqual(
    [1, 256, 257].map((port) => connectLimits.of(serverAt(port))),
    [1_000, 1_000, 2_000],
  )
})

/** Simulates a dial that takes `answersInMs`. Returns 'connected', or the time after which the client gave up. */
function dial(bench: CoreBench, answersInMs: number): number | 'connected' {
  const fromMs = bench.nowMs
  const limitMs = bench.core.nextDeadlineMs()! - fromMs
  bench.advance(Math.min(limitMs, answersInMs))
  if (limitMs <= answersInMs) return bench.nowMs - fromMs
  bench.give({ type: 'connected' })
  return 'connected'
}

test('a client reaches a server that takes longer to connect than the initial timeout', (t) => {
  const bench = new CoreBench({ seeds: [serverAt(1)] })
  bench.give({ type: 'start' })
  t.deepEqual(dialledIn(bench.take()), [1])
  t.is(dial(bench, 1_500), 1_000)
  bench.advance(bench.core.nextDeadlineMs()! - bench.nowMs)
  t.deepEqual(dialledIn(bench.take()), [1])
  t.is(dial(bench, 1_500), 'connected')
  t.deepEqual(
    linesIn(bench.take()).map(({ command }) => command),
    ['LOGIN'],
  )
  bench.give({ type: 'disconnected' })
  bench.advance(bench.core.nextDeadlineMs()! - bench.nowMs)
  t.deepEqual(dialledIn(bench.take()), [1])
  t.is(dial(bench, 2_900), 'connected', 'and remembers it')
})

/** How long the client waits at servers that accept its connection and answer nothing. */
function loginTimeoutsMs(servers: number): number[] {
  const seeds = Array.from({ length: servers }, (_, k) => serverAt(k + 1))
  const bench = new CoreBench({ seeds })
  bench.give({ type: 'start' })
  return seeds.map(() => {
    bench.give({ type: 'connected' })
    const timeoutMs = bench.core.nextDeadlineMs()! - bench.nowMs
    bench.advance(timeoutMs)
    return timeoutMs
  })
}

test('the login timeout starts at 3 s and doubles with each server tried, and the last server to try gets the full 12 s', (t) => {
  t.deepEqual(loginTimeoutsMs(5), [3_000, 6_000, 12_000, 12_000, 12_000])
  t.deepEqual(loginTimeoutsMs(2), [3_000, 12_000])
  t.deepEqual(loginTimeoutsMs(1), [12_000])
})

test('a slow look-up does not count towards the connect timeout, and causes a warning', (t) => {
  const bench = new CoreBench()
  bench.give({ type: 'start' })
  const limitMs = bench.core.nextDeadlineMs()! - bench.nowMs
  bench.take()
  bench.give({ type: 'resolving' })
  bench.advance(10_100)
  bench.give({ type: 'resolved' })
  t.deepEqual(eventsIn(bench.take()), [
    { event: 'warning', info: 'waited 10100 ms for the look-up of jwp.test: check the name servers' },
  ])
  t.is(dial(bench, Infinity), limitMs)
})

test('a client gives up on a look-up that does not end', (t) => {
  const bench = new CoreBench()
  bench.give({ type: 'start' })
  bench.give({ type: 'resolving' })
  t.is(dial(bench, Infinity), 12_000)
})
