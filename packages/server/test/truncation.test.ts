/** Unit tests of `Truncation`: removing entries from the log, notifying components, and requeueing. */
import test from 'ava'
import { asPublisherId, EntryRun, type LogRun } from '@jwp/protocol'
import { Truncation } from '#dist/core/replication/log/truncation.js'
import { bytes, effectsOf, Ground, namesIn, pending, pendingRun } from './support/pieces.js'
import { partial } from './support/partial.js'

class Bench extends Ground {
  readonly commit = { applied: 0 }
  /** Calls to the mocked log followers and projections, in order. */
  readonly told: string[] = []
  readonly truncation = new Truncation(
    partial({
      ...{ log: this.log, queue: this.queue, outbox: this.outbox, commit: this.commit },
      promotedTerm: () => undefined,
      followers: { truncateTo: (end: number) => void this.told.push(`log ends at ${end}`) },
      projections: {
        truncateTo: (end: number, cut: readonly LogRun[]) =>
          void this.told.push(`undo after ${end}: ${namesIn(cut).join(' ')}`),
      },
    }),
  )

  waiting(): string[] {
    return namesIn(this.queue.all())
  }
}

test('truncated entries leave the log and are requeued, oldest first', (t) => {
  const bench = new Bench()
  bench.write(['a', 'b', 'a'])
  t.deepEqual(namesIn(bench.truncation.truncateTo(1)), ['b1', 'a2'])
  t.is(bench.log.last, 1)
  t.deepEqual(bench.waiting().sort(), ['a2', 'b1'])
  t.is(bench.log.lastNumber(asPublisherId('a')), 1, 'a2 may come again')
  t.deepEqual(
    effectsOf(bench.take(), 'report').map(({ event }) => event),
    [{ event: 'entries-cut', from: 2, count: 2 }],
  )
})

test('a truncated term marker has no publisher and is not requeued', (t) => {
  const bench = new Bench()
  bench.write(['a'])
  bench.write(['-', 'a'], 2)
  t.deepEqual(namesIn(bench.truncation.truncateTo(1)), ['a2'])
  t.deepEqual(bench.waiting(), ['a2'])
})

test('a truncation first updates components that track log indexes, and then undoes the applied entries', (t) => {
  const bench = new Bench()
  bench.write(['a', 'a', 'a', 'a'])
  bench.commit.applied = 3
  bench.truncation.truncateTo(1)
  t.deepEqual(bench.told, ['log ends at 1', 'undo after 1: a2 a3'], 'a4 was never applied')
})

test('projections do not undo entries that were never applied', (t) => {
  const bench = new Bench()
  bench.write(['a', 'a', 'a'])
  bench.commit.applied = 2
  bench.truncation.truncateTo(2)
  t.deepEqual(bench.told, ['log ends at 2'])
})

test('a truncation at or beyond the end of the log does nothing', (t) => {
  const bench = new Bench()
  bench.write(['a', 'a'])
  for (const end of [2, 3]) t.deepEqual(bench.truncation.truncateTo(end), [])
  t.is(bench.log.last, 2)
  t.deepEqual([bench.told, bench.waiting(), bench.take()], [[], [], []])
})

test('a truncation stops at the dropped entries, and reports the actual end of the log', (t) => {
  const bench = new Bench()
  bench.write(['a', 'a', 'a', 'a'])
  bench.commit.applied = 4
  bench.log.dropTo(2)
  t.deepEqual(namesIn(bench.truncation.truncateTo(0)), ['a3', 'a4'])
  t.deepEqual(bench.told, ['log ends at 2', 'undo after 2: a3 a4'])
  t.deepEqual(bench.truncation.truncateTo(0), [], 'nothing is left to truncate')
})

test("attaching to a new parent truncates the log to its common prefix with the root's log", (t) => {
  const bench = new Bench()
  bench.write(['a', 'a', 'a'])
  const link = bench.openLink('parent', 'parent')
  const answer = {
    ...{
      type: 'AUTHENTICATION_SUCCESS' as const,
      id: bench.self.id,
      path: [],
      succession: [],
      rootLineage: [],
    },
    ...{
      epochNumber: 2,
      everywhere: 0,
      contacts: [],
      clock: { host: 'c', port: 3 },
      you: bench.self.address,
    },
  }
  bench.truncation.parentFound({ link, answer, common: 2 })
  t.is(bench.log.last, 2)
  t.deepEqual(bench.waiting(), ['a3'])
})

/** Sets up a log from which entry a2 was truncated and requeued. */
function cutA2(): Bench {
  const bench = new Bench()
  bench.write(['a', 'a'])
  bench.truncation.truncateTo(1)
  return bench
}

const a = asPublisherId('a')

test('a message counts as replaced only if it was truncated and its number is logged with a different body', (t) => {
  const replaced = (bench: Bench, body: string): number =>
    bench.truncation.replaced(bench.queue.take(a, 2, 1), pendingRun('a', 2, body))
  t.is(replaced(cutA2(), 'other'), 1)
  t.is(replaced(cutA2(), 'a2'), 0, 'the same message came back')
  const never = cutA2()
  never.queue.add(pendingRun('b', 2))
  const ofOthers = never.queue.take(asPublisherId('b'), 2, 1)
  t.is(never.truncation.replaced(ofOthers, pendingRun('b', 2, 'other')), 0, 'it was never in the log')
  t.is(never.truncation.replaced([], pendingRun('a', 2, 'other')), 0)
})

test('a truncated message that has left the queue cannot count as replaced later', (t) => {
  const replaced = (bench: Bench): number => {
    bench.queue.add(pendingRun('a', 2))
    return bench.truncation.replaced(bench.queue.take(a, 2, 1), pendingRun('a', 2, 'other'))
  }
  const back = cutA2()
  t.is(back.truncation.replaced(back.queue.take(a, 2, 1), pendingRun('a', 2)), 0)
  t.is(replaced(back), 0, 'it came back as it was')
  const skipped = cutA2()
  skipped.queue.removeUpTo(a, 2)
  t.is(replaced(skipped), 0, 'a skip entry covered the message')
})

test('within a run, only truncated entries with changed bodies count as replaced', (t) => {
  const bench = new Bench()
  bench.write(['a', 'a', 'a', 'a'])
  bench.truncation.truncateTo(1)
  bench.queue.add(pendingRun('a', 5))
  const by = EntryRun.ofBodies(a, 'activity', 2, ['a2', 'x3', 'x4', 'x5'].map(bytes))
  t.is(bench.truncation.replaced(bench.queue.take(a, 2, 4), by), 2, 'a5 was never in the log')
})

test('a truncated entry does not overwrite a queued entry with the same number', (t) => {
  const bench = new Bench()
  bench.write(['a'])
  const sooner = pending('a', 1, 'sooner')
  bench.queue.add(EntryRun.of(sooner))
  bench.truncation.truncateTo(0)
  t.deepEqual(bench.queue.get(a, 1), sooner)
  t.is(
    bench.truncation.replaced(bench.queue.take(a, 1, 1), pendingRun('a', 1)),
    0,
    'the queued entry was never truncated',
  )
})
