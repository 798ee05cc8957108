/** The client's timeouts on slow links, at idle pages, and with throttled timers. */
import test from 'ava'
import { defaultClientLimits } from '@jwp/client/core'
import { tuningOf } from '#dist/shell/tuning.js'
import { broadcastLine, CoreBench, dialledIn, lines, linesIn, serverAt } from './support/core-bench.js'

function loggedIn(isPage: boolean, welcome: object = { silenceLimitMs: 30_000 }): CoreBench {
  const bench = new CoreBench(tuningOf(isPage))
  bench.logIn(welcome)
  return bench
}

const hasLeft = (bench: CoreBench): boolean => bench.take().some(({ type }) => type === 'disconnect')

function repeat(bench: CoreBench, seconds: number, everySecond: () => void): void {
  for (let second = 0; second < seconds; second++) {
    bench.advance(1_000)
    everySecond()
  }
}

/** How long the client takes to leave, if each timer fires late by `lateMs` of its deadline. */
function leavesAfterMs(bench: CoreBench, lateMs: (dueMs: number) => number, afterTick?: () => void): number {
  const fromMs = bench.nowMs
  for (let ticks = 0; ticks < 100; ticks++) {
    const dueMs = bench.core.nextDeadlineMs()!
    bench.nowMs = dueMs + lateMs(dueMs - fromMs)
    bench.give({ type: 'tick' })
    if (hasLeft(bench)) return bench.nowMs - fromMs
    afterTick?.()
  }
  return Infinity
}

const onceAMinute = (dueMs: number): number => 60_000 - (dueMs % 60_000)

test('part of a line counts as life, and the client shows its own life during a long download', (t) => {
  const bench = loggedIn(false)
  for (let step = 0; step < 120; step++) {
    bench.advance(500)
    bench.give({ type: 'progress' })
  }
  t.deepEqual(
    bench.take(),
    Array(2).fill({ type: 'send', command: { command: 'PONG' } }),
    "the server's PING is queued behind the line",
  )
  bench.advance(3_000)
  t.true(hasLeft(bench))
})

test('upload progress extends the wait for an acknowledgement, unless an earlier message is overdue', (t) => {
  for (const arrived of [0, 1]) {
    const bench = loggedIn(false)
    bench.publish({})
    bench.publish({})
    repeat(bench, 20, () => bench.say({ command: 'PROGRESS', id: arrived }))
    t.is(hasLeft(bench), arrived === 1)
  }
})

test('an acknowledgement may be queued behind a download, but not behind the answer to a later PING', (t) => {
  const bench = loggedIn(false)
  let index = 0
  const deliver = (): void => bench.say(broadcastLine({ index: ++index, n: index }))
  bench.publish({})
  repeat(bench, 30, deliver)
  const effects = bench.take()
  t.false(effects.some(({ type }) => type === 'disconnect'))
  const { nonce } = linesIn(effects).find((line) => 'nonce' in line)!
  bench.say({ command: 'PONG' })
  repeat(bench, 1, deliver)
  t.false(hasLeft(bench))
  bench.say({ command: 'PONG', nonce })
  bench.advance(0)
  t.true(hasLeft(bench))
})

test('a download extends the wait for an acknowledgement to five minutes at most', (t) => {
  const bench = loggedIn(false)
  bench.publish({})
  repeat(bench, 299, () => bench.give({ type: 'progress' }))
  t.false(hasLeft(bench))
  bench.advance(1_000)
  t.true(hasLeft(bench))
})

test('an idle page pings every 24 s, and not at all while the server does', (t) => {
  const bench = loggedIn(true)
  let pings = 0
  repeat(bench, 240, () => {
    if (lines(bench).length === 0) return
    pings++
    bench.say({ command: 'PONG' })
  })
  t.is(pings, 10)
  for (let round = 0; round < 10; round++) {
    bench.advance(22_500)
    bench.say({ command: 'PING' })
    t.deepEqual(bench.take(), [{ type: 'send', command: { command: 'PONG' } }])
  }
})

test('a silent server is left after 3 s by a Node program, and after 32 s by an idle page', (t) => {
  t.deepEqual(
    [loggedIn(false), loggedIn(true), loggedIn(true, {})].map((bench) => leavesAfterMs(bench, () => 0)),
    [3_000, 32_000, 32_000],
  )
})

test('a page checks its connection at once on a hint, and soon after a request, yet outlasts a stall', (t) => {
  const [woken, asking, publishing] = [loggedIn(true), loggedIn(true), loggedIn(true)]
  woken.give({ type: 'way-back' })
  asking.give({ type: 'subscribe', filters: ['a'] })
  publishing.publish({})
  t.deepEqual(
    [woken, asking, publishing].map((bench) => leavesAfterMs(bench, () => 0)),
    [8_000, 9_000, 9_000],
  )
})

test('a client whose timers are always late still leaves a silent server', (t) => {
  for (const bench of [loggedIn(true), loggedIn(true, {}), loggedIn(false)])
    t.true(leavesAfterMs(bench, () => 1_000) <= 45_000)
  t.is(leavesAfterMs(loggedIn(true), onceAMinute), 60_000)
  t.is(leavesAfterMs(loggedIn(true, {}), onceAMinute), 180_000, 'an older server promises no PING')
})

test('a client whose timers are always late still leaves a server that commits nothing', (t) => {
  for (const bench of [loggedIn(true), loggedIn(false)]) {
    bench.publish({})
    const pong = (): void => bench.say({ command: 'PONG' })
    t.true(leavesAfterMs(bench, () => 1_000, pong) <= 45_000)
  }
})

test('a tab with one timer a minute stays with a live server, however rarely that pings', (t) => {
  for (const silenceLimitMs of [30_000, 600_000]) {
    const bench = loggedIn(true, { silenceLimitMs })
    for (let second = 1; second <= 600; second++) {
      bench.nowMs += 1_000
      if (silenceLimitMs === 30_000 && second % 22 === 0) bench.say({ command: 'PING' })
      if (second % 60 === 0) bench.give({ type: 'tick' })
      const effects = bench.take()
      if (effects.some(({ type }) => type === 'disconnect')) return t.fail(`left after ${second} s`)
      if (linesIn(effects).some(({ command }) => command === 'PING')) bench.say({ command: 'PONG' })
    }
    t.true(bench.core.isOnline)
  }
})

test('a page whose connection goes silent redials its URL first', (t) => {
  const bench = new CoreBench({ ...tuningOf(true), seeds: [{ ...serverAt(443), url: 'wss://jwp.test/' }] })
  bench.logIn()
  bench.advance(32_000)
  t.deepEqual(dialledIn(bench.take()), [443])
})

test('limits that a page sets mean the same as in Node', (t) => {
  t.deepEqual(tuningOf(false), { limits: defaultClientLimits, restsWhenIdle: false })
  for (const heartbeat of [{ pingEveryMs: 500 }, { silenceLimitMs: 5_000 }]) {
    const given = { ...heartbeat, ackWaitMs: 700, connectAtMostMs: 1_500 }
    t.deepEqual(tuningOf(true, given), tuningOf(false, given))
  }
})
