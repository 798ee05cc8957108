/** Unit tests of `Sequencer`: which entries are ready, their timestamps, and the fallback to hybrid time. */
import test from 'ava'
import {
  asPublisherId,
  entriesIn,
  EntryRun,
  timestampAtUnixMs,
  type LogEntry,
  type LogRun,
  type PendingEntry,
} from '@jwp/protocol'
import { WallClock } from '#dist/core/replication/log/wall-clock.js'
import { ClockChoice } from '#dist/core/replication/log/clock-choice.js'
import { Sequencer } from '#dist/core/replication/log/sequencer.js'
import { reserveMs } from '#dist/core/replication/log/timestamp-reserve.js'
import {
  bytes,
  clock,
  effectsOf,
  Ground,
  named,
  namesIn,
  pending,
  pendingRun,
  term,
  type EffectOf,
} from './support/pieces.js'
import { partial } from './support/partial.js'

const timeoutMs = 100
/** The monotonic clock is set to Unix milliseconds, so that it matches the wall clock. */
const nowMs = 1_800_000_000_000

class Bench extends Ground {
  /** Names of the reported events. */
  readonly events: string[] = []
  readonly persistence = { isBehind: false }
  readonly expiryHeard: LogRun[] = []
  /** Calls to the stability demand: the last index ordered, and whether all ready entries were ordered. */
  readonly placed: (readonly [number, boolean])[] = []
  readonly clocks = new ClockChoice(clock)
  readonly wallClock = new WallClock({ self: this.self, time: this.time, log: this.log, outbox: this.outbox })
  readonly sequencer = new Sequencer(
    partial({
      ...{ time: this.time, timers: this.timers, role: this.role, log: this.log, queue: this.queue },
      ...{
        wallClock: this.wallClock,
        clocks: this.clocks,
        persistence: this.persistence,
        outbox: this.outbox,
      },
      options: this.options,
      demand: { placed: (last, isAll) => this.placed.push([last, isAll]) },
      restoration: { delaysEntriesOf: () => false, delaysSkip: () => false },
      expiry: { appended: (run) => void this.expiryHeard.push(run) },
    }),
  )

  constructor() {
    super({ timing: { clockTimeoutMs: timeoutMs } })
    this.time.nowMs = nowMs
    this.becomeRoot()
  }

  /** Queues entries named by publisher and sequence number, such as `'a2', 'b1'`. */
  queueUp(...names: readonly string[]): void {
    for (const name of names) this.arrive(pending(name[0]!, Number(name.slice(1))))
  }

  arrive(entry: PendingEntry): void {
    this.queue.add(EntryRun.of(entry))
    this.sequencer.arrived(entry.publisher)
  }

  /** Ends a turn, and returns the clock request, if any. */
  order(): EffectOf<'ask-clock'> | undefined {
    this.sequencer.order()
    return this.question()
  }

  question(): EffectOf<'ask-clock'> | undefined {
    const effects = this.take()
    this.events.push(...effectsOf(effects, 'report').map(({ event }) => event.event))
    return effectsOf(effects, 'ask-clock')[0]
  }

  grant(asked: EffectOf<'ask-clock'> | undefined, start: number, count = asked!.count): void {
    this.sequencer.granted({ type: 'clock-granted', nonce: asked!.nonce, start, count })
  }

  /** The log, as names of entries. */
  ordered(): string[] {
    return this.entries().map(named)
  }

  entries(): LogEntry[] {
    return entriesIn([...this.log.runsBetween(1, this.log.last)])
  }
}

const start = 5_000

test('one clock request covers all ready entries, which get indexes and timestamps in arrival order', (t) => {
  const bench = new Bench()
  bench.queueUp('a1', 'b1', 'a2')
  const asked = bench.order()
  t.like(asked, { clock, count: 3, atLeast: 0 })
  t.is(bench.log.last, 0, 'nothing is ordered before the clock answers')
  bench.grant(asked, start)
  t.deepEqual(
    bench.entries().map((entry) => [named(entry), entry.timestamp, entry.epoch]),
    [
      ['a1', start, term(1, 'me')],
      ['b1', start + 1, term(1, 'me')],
      ['a2', start + 2, term(1, 'me')],
    ],
  )
  t.is(bench.queue.size, 0, 'an entry that is in the log is not in the queue')
  t.deepEqual(namesIn(bench.expiryHeard), ['a1', 'b1', 'a2'])
  t.true(bench.sequencer.isIdle)
})

test('entries after a gap in sequence numbers wait, without blocking other publishers', (t) => {
  const bench = new Bench()
  bench.queueUp('a1', 'a3', 'b1')
  bench.grant(bench.order(), start)
  t.deepEqual(bench.ordered(), ['a1', 'b1'])
  bench.queueUp('a4')
  t.is(bench.order(), undefined, 'a2 is missing')
  bench.queueUp('a2')
  bench.grant(bench.order(), start + 10)
  t.deepEqual(bench.ordered(), ['a1', 'b1', 'a2', 'a3', 'a4'])
})

test('only one clock request is in flight, and entries that arrive meanwhile go into the next', (t) => {
  const bench = new Bench()
  bench.queueUp('a1')
  const first = bench.order()
  bench.queueUp('a2', 'a3')
  t.is(bench.order(), undefined)
  bench.grant(first, start)
  t.deepEqual(bench.ordered(), ['a1'])
  bench.time.nowMs += reserveMs
  t.like(bench.order(), { count: 2, atLeast: start })
})

test('a clock may give fewer timestamps than asked for: the rest is asked for again', (t) => {
  const bench = new Bench()
  bench.queueUp('a1', 'a2', 'a3')
  bench.grant(bench.order(), start, 2)
  t.deepEqual(bench.ordered(), ['a1', 'a2'])
  bench.time.nowMs += reserveMs
  t.like(bench.order(), { count: 1, atLeast: start + 1 })
})

test('under steady traffic, timestamps are reserved ahead so that new entries are ordered at once', (t) => {
  const bench = new Bench()
  bench.queueUp('a1')
  bench.grant(bench.order(), start)
  bench.time.nowMs += 1
  bench.queueUp('a2')
  const ahead = bench.order()
  t.true(ahead!.count > 1)
  bench.grant(ahead, start + 10)
  bench.time.nowMs += 1
  bench.queueUp('a3', 'b1')
  bench.order()
  t.deepEqual(
    bench.entries().map((entry) => [named(entry), entry.timestamp]),
    [
      ['a1', start],
      ['a2', start + 10],
      ['a3', start + 11],
      ['b1', start + 12],
    ],
  )
})

test('expired reserved timestamps are discarded, and new ones are requested', (t) => {
  const bench = new Bench()
  bench.queueUp('a1')
  bench.grant(bench.order(), start)
  bench.queueUp('a2')
  const ahead = bench.order()!
  bench.grant(ahead, start + 10)
  bench.time.nowMs += reserveMs
  bench.queueUp('a3')
  const asked = bench.order()
  t.deepEqual(bench.ordered(), ['a1', 'a2'])
  bench.grant(asked, start + 10 + ahead.count)
  t.is(bench.entries()[2]!.timestamp, start + 10 + ahead.count)
})

test('a clock request starts above the reserved timestamps, and a lower grant is not used', (t) => {
  const bench = new Bench()
  bench.queueUp('a1')
  bench.grant(bench.order(), start)
  bench.queueUp('a2')
  const ahead = bench.order()!
  bench.grant(ahead, start + 10)
  const last = start + 10 + ahead.count - 1
  for (let n = 3; n < 3 + ahead.count; n++) bench.arrive(pending('a', n))
  const asked = bench.order()
  t.is(asked?.atLeast, last)
  bench.grant(asked, last)
  t.is(bench.sequencer.mode, 'hybrid', 'timestamps from the past')
  const times = bench.entries().map(({ timestamp }) => timestamp)
  t.deepEqual(
    times,
    [...new Set(times)].sort((a, b) => a - b),
    'each once, and rising',
  )
})

test('a clock reply with the wrong nonce is ignored', (t) => {
  const bench = new Bench()
  bench.queueUp('a1')
  const asked = bench.order()!
  bench.sequencer.granted({ type: 'clock-granted', nonce: asked.nonce + 1, start, count: 1 })
  bench.sequencer.refused({ type: 'clock-refused', nonce: asked.nonce + 1, info: 'no' })
  t.is(bench.log.last, 0)
  t.is(bench.sequencer.mode, 'clock')
})

test('only a root orders entries, and it stops as soon as it has a parent', (t) => {
  const bench = new Bench()
  bench.queueUp('a1')
  const asked = bench.order()
  bench.becomeChild()
  bench.sequencer.parentFound()
  bench.grant(asked, start)
  t.is(bench.log.last, 0)
  bench.take()
  bench.queueUp('a2')
  t.is(bench.order(), undefined)
})

test('a new root orders the entries already in its queue', (t) => {
  const bench = new Bench()
  bench.queue.add(pendingRun('a', 1))
  bench.queue.add(pendingRun('b', 2))
  t.is(bench.order(), undefined)
  bench.sequencer.becameRoot()
  t.like(bench.order(), { count: 1 })
})

test('a disk that is behind slows the ordering down', (t) => {
  const bench = new Bench()
  bench.queueUp('a1')
  bench.persistence.isBehind = true
  t.is(bench.order(), undefined)
  bench.persistence.isBehind = false
  t.like(bench.order(), { count: 1 })
})

for (const [what, start, count] of [
  ['from the past', 3, 1],
  ['more than asked for', 50, 2],
  ['none', 50, 0],
  ['not an integer', 0.5, 1],
] as const)
  test(`an invalid clock grant (${what}) is reported, and the root falls back to hybrid time`, (t) => {
    const bench = new Bench()
    bench.write(['z', 'z', 'z', 'z'])
    bench.queueUp('a1')
    bench.grant(bench.order(), start, count)
    t.deepEqual(bench.ordered().at(-1), 'a1')
    const [last] = bench.entries().slice(-1)
    t.true(last!.timestamp > 4, 'time in the log never goes back')
    t.is(bench.sequencer.mode, 'hybrid')
    bench.question()
    t.deepEqual(bench.events, ['clock-lost'])
  })

test('after a clock timeout and one extension, the root orders with hybrid time without waiting', (t) => {
  const bench = new Bench()
  bench.queueUp('a1')
  bench.order()
  t.is(bench.sequencer.nextDeadlineMs(), nowMs + timeoutMs)
  bench.time.nowMs += timeoutMs
  bench.sequencer.tick()
  t.is(bench.log.last, 0, 'the answer may lie unread behind a long turn of our own')
  bench.time.nowMs += 1
  bench.sequencer.tick()
  t.deepEqual(bench.ordered(), ['a1'])
  t.is(bench.entries()[0]!.timestamp, timestampAtUnixMs(bench.wallClock.hybridMs))
  bench.queueUp('a2')
  t.is(bench.order(), undefined, 'no wait for a clock now')
  t.deepEqual(bench.ordered(), ['a1', 'a2'])
  t.is(bench.entries()[1]!.timestamp, bench.entries()[0]!.timestamp + 1)
})

test('in hybrid mode the root keeps retrying the clock, and uses it again as soon as it answers', (t) => {
  const bench = new Bench()
  bench.queueUp('a1')
  bench.sequencer.refused({ type: 'clock-refused', nonce: bench.order()!.nonce, info: 'full' })
  t.is(bench.sequencer.mode, 'hybrid')
  t.is(bench.question(), undefined, 'not at once: a clock that refuses must not be asked in a tight loop')
  let asked: EffectOf<'ask-clock'> | undefined
  for (let turns = 0; asked === undefined && turns < 10; turns++) {
    bench.time.nowMs = bench.sequencer.nextDeadlineMs()!
    bench.sequencer.tick()
    asked = bench.question()
  }
  t.is(asked?.count, 1)
  bench.queueUp('a2')
  bench.grant(asked, bench.log.lastTimestamp + 100)
  t.is(bench.sequencer.mode, 'clock')
  t.deepEqual(bench.ordered(), ['a1', 'a2'])
  bench.question()
  t.deepEqual(bench.events, ['clock-lost', 'clock-back'])
})

test("the sequencer follows a standby clock's redirect to the leader, while messages wait", (t) => {
  const bench = new Bench()
  const leader = { host: 'leader', port: 4 }
  bench.queueUp('a1')
  const asked = bench.order()!
  bench.sequencer.elsewhere({ type: 'clock-elsewhere', nonce: asked.nonce, leader })
  const again = bench.question()
  t.like(again, { clock: leader, count: 1 })
  t.is(bench.sequencer.mode, 'clock')
  bench.grant(again, start)
  t.deepEqual(bench.ordered(), ['a1'])
})

test('a skip entry unblocks the entries after the sequence numbers that it covers', (t) => {
  const bench = new Bench()
  bench.queueUp('a3')
  bench.arrive({ ...pending('s', 1), kind: 'skip', body: bytes(JSON.stringify([['a', 2]])) })
  bench.grant(bench.order(), start)
  t.deepEqual(bench.ordered(), ['s1'])
  bench.grant(bench.order(), start + 10)
  t.deepEqual(bench.ordered(), ['s1', 'a3'])
  t.is(bench.log.lastNumber(asPublisherId('a')), 3)
})

test('a skip entry is ordered after any queued entries that it covers', (t) => {
  const bench = new Bench()
  bench.arrive({ ...pending('s', 1), kind: 'skip', body: bytes(JSON.stringify([['a', 2]])) })
  bench.queueUp('a1', 'a2')
  bench.grant(bench.order(), start)
  if (bench.log.last < 3) bench.grant(bench.order(), start + 10)
  t.deepEqual(bench.ordered(), ['a1', 'a2', 's1'])
})

test('more than 8192 entries are ordered over several turns, so that heartbeats are not delayed', (t) => {
  const bench = new Bench()
  for (let n = 1; n <= 8_193; n++) bench.arrive(pending('a', n, ''))
  const asked = bench.order()
  t.is(asked?.count, 8_192)
  bench.sequencer.refused({ type: 'clock-refused', nonce: asked!.nonce, info: 'no' })
  t.is(bench.log.last, 8_192)
  t.true(bench.sequencer.hasMore, 'another turn is wanted at once')
  bench.order()
  t.is(bench.log.last, 8_193)
  t.false(bench.sequencer.hasMore)
})
