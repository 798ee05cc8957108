/** Unit tests of `Commit`: the commit index with and without in-sync children. */
import test from 'ava'
import type { LinkId } from '@jwp/protocol'
import { asLinkId } from '@jwp/protocol'
import { defaultLimits } from '@jwp/server/core'
import { Commit } from '#dist/core/replication/log/commit.js'
import { entryOverheadBytes } from '#dist/core/replication/log/log.js'
import { Ground } from './support/pieces.js'
import { partial } from './support/partial.js'

class Bench extends Ground {
  /** Lowest index acknowledged by the in-sync children, or undefined if there are none. */
  slowest: number | undefined
  /** Highest index acknowledged by any child. */
  fastest = 0
  stored = Infinity
  isAlone = false
  dropped = 0
  readonly news: string[] = []
  inSync = true
  readonly heard: (readonly [LinkId, number, number])[] = []
  readonly count = { count: 0 }
  readonly commit = new Commit(
    partial({
      ...{ log: this.log, role: this.role, children: this.count },
      // A child counts as near when it lacks up to three entries.
      options: { limits: { ...defaultLimits, retentionBytes: 256 * 4 * entryOverheadBytes } },
      turnChanges: { note: () => this.news.push('news'), noteTraffic: () => this.news.push('traffic') },
      inSync: {
        acknowledged: (link, index, commit) => this.heard.push([link, index, commit]),
        acknowledgedByAll: () => this.slowest,
        acknowledgedByAny: () => this.fastest,
        isInSync: () => this.inSync,
        dropLaggards: () => this.dropped++,
        nextDeadlineMs: () => 77,
      },
      alone: { mayCommitAlone: () => this.isAlone, certainAtMs: () => 2_000 },
      storedIndex: () => this.stored,
    }),
  )

  advanceTo(): number {
    this.commit.advance()
    return this.commit.index
  }
}

function rootWith(children: number, entries = 5): Bench {
  const bench = new Bench()
  bench.becomeRoot()
  bench.write(new Array<string>(entries).fill('a'))
  bench.count.count = children
  return bench
}

test('commit is the lowest acknowledged index of the children in sync', (t) => {
  const bench = rootWith(2)
  bench.slowest = 3
  t.is(bench.advanceTo(), 3)
  t.is(bench.dropped, 1, 'lagging children are dropped first')
  bench.slowest = 5
  t.is(bench.advanceTo(), 5)
})

test('a root commits nothing while it has children but none is in sync', (t) => {
  const bench = rootWith(2)
  bench.isAlone = true
  t.is(bench.advanceTo(), 0, 'a root with children is not alone')
})

test('commit never goes back when a slower child comes in sync', (t) => {
  const bench = rootWith(2)
  bench.slowest = 4
  bench.advanceTo()
  bench.slowest = 2
  t.is(bench.advanceTo(), 4)
})

test('a root commits no entry before its own disk has stored it', (t) => {
  const bench = rootWith(1)
  bench.slowest = 5
  bench.stored = 2
  t.is(bench.advanceTo(), 2)
  bench.stored = 4
  t.is(bench.advanceTo(), 4)
})

test('a childless root commits only stored entries, and only when it is certain to be alone', (t) => {
  const bench = rootWith(0)
  t.is(bench.advanceTo(), 0)
  bench.isAlone = true
  bench.stored = 3
  t.is(bench.advanceTo(), 3)
})

test('a lone root keeps committing until its first child has nearly caught up, and then waits for it', (t) => {
  const bench = rootWith(0, 20)
  bench.isAlone = true
  t.is(bench.advanceTo(), 20)
  bench.count.count = 1
  bench.isAlone = false
  bench.write(['a'])
  bench.commit.stored()
  t.deepEqual(bench.news, ['traffic'])
  t.is(bench.advanceTo(), 21)
  bench.fastest = 20
  bench.write(['a'])
  t.is(bench.advanceTo(), 21)
  bench.fastest = 0
  t.is(bench.advanceTo(), 21, 'the loss of that child does not make it alone again')
})

test('a child takes the commit index from its parent, capped at the end of its own log', (t) => {
  const bench = new Bench()
  bench.becomeChild()
  bench.write(['a', 'a', 'a'])
  bench.count.count = 1
  bench.slowest = 3
  t.is(bench.advanceTo(), 0)
  bench.commit.learned(2)
  t.is(bench.commit.index, 2)
  bench.commit.learned(9)
  t.is(bench.commit.index, 3, 'the commit index is capped at the end of the log')
  bench.commit.learned(1)
  t.is(bench.commit.index, 3)
})

test('only a root counts acknowledgements, and only of entries that it has', (t) => {
  const child = new Bench()
  child.becomeChild()
  child.write(['a'])
  child.commit.acknowledged(asLinkId(4), 1)
  t.deepEqual(child.heard, [])
  const root = rootWith(1)
  root.commit.acknowledged(asLinkId(4), 6)
  t.deepEqual(root.heard, [], 'an acknowledgement beyond the end of the log is ignored')
  root.commit.acknowledged(asLinkId(4), 5)
  t.deepEqual(root.heard, [[asLinkId(4), 5, 0]])
})

test('committed entries are applied in batches of bounded length', (t) => {
  const bench = rootWith(1)
  bench.slowest = 5
  bench.advanceTo()
  t.is(bench.commit.applied, 0)
  t.is(bench.commit.advanceApplied(2), 2)
  t.is(bench.commit.advanceApplied(10), 5, 'never beyond what is committed')
})

test('a truncation lowers the commit and applied indexes, and a snapshot sets both', (t) => {
  const bench = rootWith(1)
  bench.slowest = 5
  bench.advanceTo()
  bench.commit.advanceApplied(4)
  bench.commit.truncateTo(3)
  t.deepEqual([bench.commit.index, bench.commit.applied], [3, 3])
  bench.commit.truncateTo(4)
  t.deepEqual([bench.commit.index, bench.commit.applied], [3, 3], 'a truncation never raises the indexes')
  bench.commit.restartAt(9)
  t.deepEqual([bench.commit.index, bench.commit.applied], [9, 9])
})

test('only a root sets commit deadlines: for lagging children, or for the grace period if entries are uncommitted', (t) => {
  t.is(rootWith(1).commit.nextDeadlineMs(), 77)
  const alone = rootWith(0)
  t.is(alone.commit.nextDeadlineMs(), 2_000)
  alone.isAlone = true
  t.is(alone.commit.nextDeadlineMs(), undefined, 'it may commit at once')
  alone.advanceTo()
  alone.isAlone = false
  t.is(alone.commit.nextDeadlineMs(), undefined, 'nothing is left to commit')
  const child = new Bench()
  child.becomeChild()
  t.is(child.commit.nextDeadlineMs(), undefined)
})

test('an acknowledgement counts as traffic if it commits entries, and as a state change if it brings a child in sync', (t) => {
  const bench = rootWith(2)
  bench.slowest = 0
  bench.commit.acknowledged(asLinkId(4), 3)
  t.deepEqual(bench.news, [], 'the other child in sync has not got it yet')
  bench.slowest = 3
  bench.commit.acknowledged(asLinkId(6), 3)
  t.deepEqual(bench.news, ['traffic'])
  bench.inSync = false
  bench.slowest = 0
  bench.commit.acknowledged(asLinkId(8), 0)
  t.deepEqual(bench.news, ['traffic', 'news'])
})
