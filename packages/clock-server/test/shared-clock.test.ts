/** Replicated clocks elect one leader, and their timestamps stay unique and increasing under any fault. */
import test from 'ava'
import * as fc from 'fast-check'
import { Leadership, SharedClock, type LeadershipInput, type SharedClockEffect } from '@jwp/clock-server/core'
import { SimulatedClocks, leaseMs, someday, timestampAt } from './support/simulated-clocks.js'

const equal = [1, 1, 1]

/** Three clocks that have elected a leader. */
function settled(): { clocks: SimulatedClocks; leader: number; others: number[] } {
  const clocks = new SimulatedClocks(equal)
  clocks.run(2 * leaseMs)
  const [leader] = clocks.leaders()
  // Make the leader reserve timestamps far ahead. Otherwise it would run out of them when its lease expires, which
  // would hide a broken lease check.
  clocks.ask(leader!, 5, timestampAt(clocks.nowMs + 10 * leaseMs))
  clocks.run(100)
  const others = [...clocks.members.keys()].filter((i) => i !== leader)
  return { clocks, leader: leader!, others }
}

test('without faults, the same clock stays the leader', (t) => {
  const { clocks, leader } = settled()
  clocks.run(20_000)
  t.deepEqual(clocks.leaders(), [leader])
  t.is(clocks.members[leader]!.core.leadership.terms, 1)
  t.deepEqual(clocks.violations, [])
  t.true(clocks.grants.length > 1_500, 'and it answers all the time')
})

test("a standby answers with the leader's address and grants nothing", (t) => {
  const { clocks, leader, others } = settled()
  const { core } = clocks.members[others[0]!]!
  const request = { type: 'TIME', nonce: 9, count: 1, atLeast: 0 } as const
  const answer = core.handle({ type: 'request', asker: 4, request }, clocks.moment(others[0]!))
  t.deepEqual(answer, [
    {
      type: 'answer',
      asker: 4,
      message: { type: 'NOT_LEADER', nonce: 9, leader: { host: 'clock', port: leader + 1 } },
    },
  ])
})

test('a dead clock leader is replaced only after its lease expires, and its successor issues only higher timestamps', (t) => {
  const { clocks, leader, others } = settled()
  clocks.members[leader]!.isPaused = true
  const diedMs = clocks.nowMs
  while (clocks.leaders().every((i) => i === leader) && clocks.nowMs < diedMs + 10_000) clocks.run(10)
  const gapMs = clocks.nowMs - diedMs
  t.true(gapMs >= 0.75 * leaseMs && gapMs <= 1.5 * leaseMs, `after ${gapMs} ms`)
  t.true(others.includes(clocks.leaders()[0]!))
  clocks.run(100)
  t.deepEqual(clocks.violations, [])
})

test('repeated leader changes do not push timestamps ahead of real time', (t) => {
  const clocks = new SimulatedClocks(equal)
  for (let turn = 0; turn < 10; turn++) {
    clocks.run(3 * leaseMs)
    clocks.crash(clocks.leaders()[0]!)
  }
  clocks.run(3 * leaseMs)
  t.true(clocks.grants.at(-1)!.end < timestampAt(clocks.nowMs + 10))
  t.deepEqual(clocks.violations, [])
})

test('a leader that shuts down gracefully is replaced immediately', (t) => {
  const { clocks, leader, others } = settled()
  clocks.release(leader)
  clocks.members[leader]!.isPaused = true
  clocks.arrive(leader)
  clocks.run(leaseMs / 4)
  t.is(clocks.leaders().length, 1)
  t.true(others.includes(clocks.leaders()[0]!))
  t.deepEqual(clocks.violations, [])
})

test('a leader that was paused for longer than its lease grants nothing when it wakes', (t) => {
  const { clocks, leader } = settled()
  clocks.members[leader]!.isPaused = true
  clocks.run(3 * leaseMs)
  clocks.members[leader]!.isPaused = false
  const before = clocks.grants.length
  t.is(clocks.ask(leader, 5), undefined)
  t.is(clocks.grants.length, before)
  clocks.run(3 * leaseMs)
  t.is(clocks.leaders().length, 1)
  t.deepEqual(clocks.violations, [])
})

test('while the lease store is down, the leader serves until its lease expires and reports that; service resumes when the store returns', (t) => {
  const { clocks, leader } = settled()
  const all = [...clocks.members.keys()]
  clocks.run(leaseMs / 2, { cut: all })
  t.true(clocks.isLeading(leader), 'not yet')
  clocks.run(5 * leaseMs, { cut: all })
  t.deepEqual(clocks.leaders(), [])
  t.true(clocks.reports.includes(`${leader} lease-lost`))
  const granted = clocks.grants.length
  clocks.run(leaseMs / 2)
  t.is(clocks.leaders().length, 1)
  t.true(clocks.grants.length > granted)
  t.deepEqual(clocks.violations, [])
})

test('a request that waits for the clock to store a higher bound for its timestamps gets NOT_LEADER when the lease expires', (t) => {
  const core = new SharedClock({ id: 'a', place: { host: 'a', port: 1 }, leaseMs })
  const at = (ms: number): { steadyMs: number; unixMs: number } => ({
    steadyMs: ms,
    unixMs: someday + ms,
  })
  core.handle({ type: 'start' }, at(0))
  core.handle({ type: 'lease-read', view: { revision: 0, record: undefined } }, at(1))
  core.handle({ type: 'tick' }, at(1 + 1.1 * leaseMs))
  core.handle({ type: 'lease-written', revision: 1 }, at(2 + 1.1 * leaseMs))
  const ahead = { type: 'TIME', nonce: 3, count: 1, atLeast: timestampAt(10_000) } as const
  const answers = (effects: readonly SharedClockEffect[]): unknown[] =>
    effects.flatMap((effect) => (effect.type === 'answer' ? [effect.message] : []))
  t.deepEqual(answers(core.handle({ type: 'request', asker: 1, request: ahead }, at(1.5 * leaseMs))), [])
  t.deepEqual(answers(core.handle({ type: 'tick' }, at(5_000))), [{ type: 'NOT_LEADER', nonce: 3 }])
})

test('a delayed answer to a lease renewal does not let the old clock leader serve after another has taken over', (t) => {
  const { clocks, leader, others } = settled()
  clocks.nowMs += leaseMs / 2
  clocks.tick(leader)
  clocks.arrive(leader)
  clocks.members[leader]!.isPaused = true
  clocks.run(1.5 * leaseMs)
  t.true(others.includes(clocks.leaders()[0]!))
  clocks.members[leader]!.isPaused = false
  clocks.answer(leader)
  t.is(clocks.ask(leader, 5), undefined)
  t.deepEqual(clocks.violations, [])
})

test('a leader whose machine slept detects the expired lease by its wall clock', (t) => {
  const { clocks, leader, others } = settled()
  clocks.members[leader]!.isPaused = true
  const before = clocks.nowMs
  clocks.run(2 * leaseMs)
  t.true(others.includes(clocks.leaders().find((i) => i !== leader)!))
  clocks.members[leader]!.monotonicOffsetMs -= clocks.nowMs - before
  clocks.members[leader]!.isPaused = false
  t.is(clocks.ask(leader, 5), undefined)
  t.deepEqual(clocks.violations, [])
})

test('a leader whose wall clock was set back detects the expired lease by its monotonic clock', (t) => {
  const { clocks, leader } = settled()
  clocks.members[leader]!.isPaused = true
  clocks.run(2 * leaseMs)
  clocks.members[leader]!.wallOffsetMs -= 2 * leaseMs
  clocks.members[leader]!.isPaused = false
  t.is(clocks.ask(leader, 5), undefined)
  t.deepEqual(clocks.violations, [])
})

test("a standby clock that acquires the lease but never gets the store's reply still takes over, and issues only higher timestamps", (t) => {
  const { clocks, leader, others } = settled()
  clocks.members[leader]!.isPaused = true
  const [next, third] = others as [number, number]
  clocks.members[third]!.isPaused = true
  // Run until the store has executed the standby's takeover write, and withhold the answer to that write.
  while (clocks.view.record?.place.port !== next + 1) {
    clocks.nowMs += 10
    clocks.tick(next)
    clocks.arrive(next)
    if (clocks.view.record?.place.port !== next + 1) clocks.answer(next)
  }
  clocks.giveUp(next)
  clocks.run(leaseMs)
  t.deepEqual(clocks.leaders(), [next])
  t.deepEqual(clocks.violations, [])
})

test('running clocks repeat no timestamp when the store loses its data', (t) => {
  const { clocks } = settled()
  for (let round = 0; round < 3; round++) {
    clocks.view = { revision: 0, record: undefined }
    clocks.run(4 * leaseMs)
    t.is(clocks.leaders().length, 1)
  }
  t.deepEqual(clocks.violations, [])
})

test('if the lease store loses its data and the clock leader dies, a standby takes over without repeating a timestamp', (t) => {
  const { clocks, leader } = settled()
  clocks.run(leaseMs)
  clocks.members[leader]!.isPaused = true
  clocks.view = { revision: 0, record: undefined }
  clocks.run(4 * leaseMs)
  t.is(clocks.leaders().length, 1)
  t.deepEqual(clocks.violations, [])
})

test('a leader with a slow monotonic clock and a standby with a fast one never serve at the same time', (t) => {
  const clocks = new SimulatedClocks([0.955, 1.045, 1.045])
  while (!clocks.isLeading(0)) clocks.run(10, { cut: [1, 2] })
  clocks.run(leaseMs)
  clocks.ask(0, 5, timestampAt(clocks.nowMs + 10 * leaseMs))
  clocks.run(100)
  t.deepEqual(clocks.leaders(), [0])
  for (let k = 0; k < 30; k++) {
    // Partition the leader at a different point in its renewal cycle each time.
    clocks.run(2 * leaseMs + 10 * k, { cut: [0] })
    t.false(clocks.isLeading(0))
    const next = clocks.leaders()[0]!
    clocks.members[next]!.isPaused = true
    clocks.run(2 * leaseMs, { cut: [1, 2] })
    clocks.members[next]!.isPaused = false
    clocks.run(leaseMs)
    t.deepEqual(clocks.leaders(), [0])
  }
  t.deepEqual(clocks.violations, [])
})

const who = fc.nat(2)
const weigh = <Step>(weight: number, arbitrary: fc.Arbitrary<Step>) => ({ weight, arbitrary })
const steps = (more: fc.WeightedArbitrary<(clocks: SimulatedClocks) => void>[]) =>
  fc.array(
    fc.oneof(
      weigh(
        8,
        fc
          .record({ i: who, count: fc.integer({ min: 1, max: 100_000 }), aheadMs: fc.nat(3_000) })
          .map(({ i, count, aheadMs }) => (clocks: SimulatedClocks) => {
            clocks.ask(i, count, timestampAt(clocks.nowMs + aheadMs))
          }),
      ),
      weigh(
        6,
        who.map((i) => (clocks: SimulatedClocks) => clocks.tick(i)),
      ),
      weigh(
        6,
        who.map((i) => (clocks: SimulatedClocks) => clocks.arrive(i)),
      ),
      weigh(
        6,
        who.map((i) => (clocks: SimulatedClocks) => clocks.answer(i)),
      ),
      weigh(
        2,
        who.map((i) => (clocks: SimulatedClocks) => clocks.giveUp(i)),
      ),
      weigh(
        2,
        fc.constant((clocks: SimulatedClocks) => clocks.deliverDelayedWrite()),
      ),
      weigh(
        1,
        who.map((i) => (clocks: SimulatedClocks) => clocks.crash(i)),
      ),
      weigh(
        1,
        who.map((i) => (clocks: SimulatedClocks) => clocks.release(i)),
      ),
      weigh(
        3,
        who.map((i) => (clocks: SimulatedClocks) => {
          const member = clocks.members[i]!
          member.isPaused = !member.isPaused
        }),
      ),
      weigh(
        6,
        fc.integer({ min: 1, max: 600 }).map((ms) => (clocks: SimulatedClocks) => void (clocks.nowMs += ms)),
      ),
      weigh(
        4,
        fc.record({ ms: fc.integer({ min: 50, max: 1_500 }), cut: fc.uniqueArray(who) }).map(
          ({ ms, cut }) =>
            (clocks: SimulatedClocks) =>
              clocks.run(ms, { cut }),
        ),
      ),
      ...more,
    ),
    { maxLength: 60 },
  )

/** The machine sleeps: its monotonic clock stops while its wall clock continues. */
const sleep = weigh(
  2,
  fc
    .record({ i: who, ms: fc.integer({ min: 100, max: 5_000 }) })
    .map(({ i, ms }) => (clocks: SimulatedClocks) => {
      clocks.nowMs += ms
      clocks.members[i]!.monotonicOffsetMs -= ms * clocks.members[i]!.rate
    }),
)
const wallClockJumps = weigh(
  2,
  fc.record({ i: who, ms: fc.integer({ min: -10_000, max: 10_000 }) }).map(
    ({ i, ms }) =>
      (clocks: SimulatedClocks) =>
        void (clocks.members[i]!.wallOffsetMs += ms),
  ),
)

const idle = weigh(
  2,
  fc
    .integer({ min: 1_500, max: 4_000 })
    .map((ms) => (clocks: SimulatedClocks) => clocks.run(ms, { asks: false })),
)

async function checkGuarantees(
  t: { deepEqual(a: unknown, b: unknown): unknown },
  rate: { min: number; max: number },
  more: fc.WeightedArbitrary<(clocks: SimulatedClocks) => void>[],
  excused: readonly string[] = [],
): Promise<void> {
  const rates = fc.tuple(...Array.from({ length: 3 }, () => fc.double({ ...rate, noNaN: true })))
  await fc.assert(
    fc.property(rates, steps([...more, idle]), fc.boolean(), (speeds, story, mayIdle) => {
      const clocks = new SimulatedClocks(speeds, mayIdle)
      while (clocks.leaders().length === 0) clocks.run(10)
      clocks.ask(clocks.leaders()[0]!, 5, timestampAt(20_000))
      clocks.run(100)
      for (const step of story) step(clocks)
      t.deepEqual(
        clocks.violations.filter(({ promise }) => !excused.includes(promise)),
        [],
      )
    }),
    { numRuns: Number(process.env['JWP_STORIES'] ?? 1_500) },
  )
}

const nearlyEqual = { min: 0.955, max: 1.045 }

test('timestamps increase across all servers, despite sleeping clocks and lost or delayed store calls', async (t) => {
  await checkGuarantees(t, nearlyEqual, [sleep])
})

test('timestamps increase across all servers when wall clocks jump', async (t) => {
  await checkGuarantees(t, nearlyEqual, [wallClockJumps])
})

test('with arbitrary clock drift, timestamps stay unique and increase for each client', async (t) => {
  await checkGuarantees(t, { min: 0.2, max: 5 }, [sleep, wallClockJumps], ['rises'])
})

test('timestamps granted while wall clocks were three days fast are accepted by every later leader', (t) => {
  const threeDaysMs = 3 * 86_400_000
  const clocks = new SimulatedClocks(equal)
  for (const member of clocks.members) member.wallOffsetMs = threeDaysMs
  clocks.run(3 * leaseMs)
  const [leader] = clocks.leaders()
  const last = clocks.ask(leader!, 5)
  if (last === undefined) return t.fail('nothing was granted')
  // Correct the wall clocks.
  for (const member of clocks.members) member.wallOffsetMs = 0
  clocks.run(3 * leaseMs)
  t.truthy(clocks.ask(clocks.leaders()[0]!, 1, last), 'the same clock goes on')
  clocks.members[leader!]!.isPaused = true
  while (clocks.leaders().every((i) => i === leader) && clocks.nowMs < 60_000) clocks.run(10)
  const [next] = clocks.leaders().filter((i) => i !== leader)
  const before = clocks.grants.length
  clocks.ask(next!, 1, last + 1)
  clocks.run(leaseMs)
  t.true(clocks.grants.length > before, 'and so does the next one')
  t.deepEqual(clocks.violations, [])
})

test('each distinct store error is reported once per outage', (t) => {
  const place = { host: 'localhost', port: 3779 }
  const leadership = new Leadership({ id: 'one', place, leaseMs })
  let nowMs = 0
  const told = (input: LeadershipInput): string[] =>
    leadership.handle(input, { steadyMs: nowMs, unixMs: someday + nowMs }).flatMap((effect) => {
      if (effect.type !== 'report') return []
      return effect.event.event === 'store-lost' ? [effect.event.info] : [effect.event.event]
    })
  const fails = (info: string): string[] => {
    nowMs = leadership.nextDeadlineMs() ?? nowMs
    told({ type: 'tick' })
    return told({ type: 'store-failed', info })
  }
  told({ type: 'start' })
  t.deepEqual(fails('no answer'), ['no answer'])
  t.deepEqual(fails('no answer'), [])
  t.deepEqual(fails('written by no clock'), ['written by no clock'])
  t.deepEqual(fails('no answer'), [])
  nowMs = leadership.nextDeadlineMs()!
  told({ type: 'tick' })
  t.deepEqual(told({ type: 'lease-read', view: { revision: 0, record: undefined } }), ['store-back'])
  t.deepEqual(fails('no answer'), ['no answer'])
})

test('an idle clock leader writes to the lease store only twice a minute, and writes again before it answers a request', (t) => {
  const clocks = new SimulatedClocks(equal, true)
  clocks.run(2 * leaseMs)
  const leaders = clocks.leaders()
  clocks.run(3 * leaseMs, { asks: false })
  const { revision } = clocks.view
  clocks.run(60_000, { asks: false })
  t.deepEqual([clocks.leaders(), clocks.view.revision - revision], [leaders, 2])
  const granted = clocks.grants.length
  t.is(clocks.ask(leaders[0]!, 5), undefined)
  clocks.run(30, { asks: false })
  t.is(clocks.grants.length, granted + 1)
})

test('a standby clock that gets a request takes over from an idle leader at once, and the old leader grants nothing more', (t) => {
  const clocks = new SimulatedClocks(equal, true)
  clocks.run(2 * leaseMs)
  const leader = clocks.leaders()[0]!
  clocks.run(5 * leaseMs, { asks: false })
  clocks.members[leader]!.isPaused = true
  const granted = clocks.grants.length
  clocks.ask((leader + 1) % 3, 5)
  clocks.run(30, { asks: false })
  t.is(clocks.grants.length, granted + 1)
  clocks.members[leader]!.isPaused = false
  clocks.ask(leader, 5)
  clocks.run(100, { asks: false })
  t.deepEqual(
    [clocks.grants.length, clocks.leaders(), clocks.violations],
    [granted + 1, [(leader + 1) % 3], []],
  )
})
