/** Unit tests of `Commit`: the commit index with and without in-sync children. */
import test from 'ava'
import type { LinkId } from '@jwp/protocol'
import { asLinkId } from '@jwp/protocol'
import { defaultLimits } from '@jwp/server/core'
import { ChildRule, type ChildRuleNeeds } from '#dist/core/replication/commit/child-rule.js'
import { Commit, type CommitNeeds } from '#dist/core/replication/commit/commit.js'
import { entryOverheadBytes } from '#dist/core/replication/log/log.js'
import { ComponentFixture } from '../../support/component-fixture.js'
import { partial } from '../../support/partial.js'

class Fixture extends ComponentFixture {
  /** Lowest index acknowledged by the in-sync children, or undefined if there are none. */
  slowest: number | undefined
  /** Highest index acknowledged by any child. */
  fastest = 0
  stored = Infinity
  isAlone = false
  dropped = 0
  readonly changes: string[] = []
  inSync = true
  readonly acks: (readonly [LinkId, number, number])[] = []
  readonly count = { count: 0 }
  readonly commit = this.#createCommit()

  #createCommit(): Commit {
    const stored = (): number => this.stored
    const needs = partial<CommitNeeds & ChildRuleNeeds>({
      log: this.log,
      role: this.role,
      children: this.count,
      // With this retention, a child counts as nearly caught up when it lacks at most three entries.
      options: { limits: { ...defaultLimits, retentionBytes: 256 * 4 * entryOverheadBytes } },
      turnChanges: { note: () => this.changes.push('news'), noteTraffic: () => this.changes.push('traffic') },
      inSync: {
        acknowledged: (link, index, commit) => this.acks.push([link, index, commit]),
        acknowledgedByAll: () => this.slowest,
        acknowledgedByAny: () => this.fastest,
        isInSync: () => this.inSync,
        dropLaggards: () => this.dropped++,
        nextDeadlineMs: () => (this.count.count > 0 ? 77 : undefined),
      },
      aloneCheck: { mayCommitAlone: () => this.isAlone, certainAtMs: () => 2_000 },
      persistence: {
        get storedIndex() {
          return stored()
        },
      },
    })
    const commit = new Commit(needs)
    Object.assign(needs, { commit, commitRule: new ChildRule(needs) })
    return commit
  }

  advanceTo(): number {
    this.commit.advance()
    return this.commit.index
  }
}

function rootWith(children: number, entries = 5): Fixture {
  const fixture = new Fixture()
  fixture.becomeRoot()
  fixture.write(new Array<string>(entries).fill('a'))
  fixture.count.count = children
  return fixture
}

test('the commit index is the lowest index that the in-sync children have acknowledged', (t) => {
  const fixture = rootWith(2)
  fixture.slowest = 3
  t.is(fixture.advanceTo(), 3)
  t.is(fixture.dropped, 1, 'lagging children are dropped first')
  fixture.slowest = 5
  t.is(fixture.advanceTo(), 5)
})

test('a root commits nothing while it has children but none is in sync', (t) => {
  const fixture = rootWith(2)
  fixture.isAlone = true
  t.is(fixture.advanceTo(), 0, 'a root with children is not alone')
})

test('commit never goes back when a slower child comes in sync', (t) => {
  const fixture = rootWith(2)
  fixture.slowest = 4
  fixture.advanceTo()
  fixture.slowest = 2
  t.is(fixture.advanceTo(), 4)
})

test('a root commits no entry before its own disk has stored it', (t) => {
  const fixture = rootWith(1)
  fixture.slowest = 5
  fixture.stored = 2
  t.is(fixture.advanceTo(), 2)
  fixture.stored = 4
  t.is(fixture.advanceTo(), 4)
})

test('a childless root commits only entries that are on its disk, and only once it considers itself the only running server', (t) => {
  const fixture = rootWith(0)
  t.is(fixture.advanceTo(), 0)
  fixture.isAlone = true
  fixture.stored = 3
  t.is(fixture.advanceTo(), 3)
})

test('a lone root keeps committing until its first child has nearly caught up, and then waits for it', (t) => {
  const fixture = rootWith(0, 20)
  fixture.isAlone = true
  t.is(fixture.advanceTo(), 20)
  fixture.count.count = 1
  fixture.isAlone = false
  fixture.write(['a'])
  fixture.commit.stored()
  t.deepEqual(fixture.changes, ['traffic'])
  t.is(fixture.advanceTo(), 21)
  fixture.fastest = 20
  fixture.write(['a'])
  t.is(fixture.advanceTo(), 21)
  fixture.fastest = 0
  t.is(fixture.advanceTo(), 21, 'the loss of that child does not make it alone again')
})

test('a child takes the commit index from its parent, capped at the end of its own log', (t) => {
  const fixture = new Fixture()
  fixture.becomeChild()
  fixture.write(['a', 'a', 'a'])
  fixture.count.count = 1
  fixture.slowest = 3
  t.is(fixture.advanceTo(), 0)
  fixture.commit.learned(2)
  t.is(fixture.commit.index, 2)
  fixture.commit.learned(9)
  t.is(fixture.commit.index, 3, 'the commit index is capped at the end of the log')
  fixture.commit.learned(1)
  t.is(fixture.commit.index, 3)
})

test('only a root counts acknowledgements, and only of entries that it has', (t) => {
  const child = new Fixture()
  child.becomeChild()
  child.write(['a'])
  child.commit.acknowledged(asLinkId(4), 1)
  t.deepEqual(child.acks, [])
  const root = rootWith(1)
  root.commit.acknowledged(asLinkId(4), 6)
  t.deepEqual(root.acks, [], 'an acknowledgement beyond the end of the log is ignored')
  root.commit.acknowledged(asLinkId(4), 5)
  t.deepEqual(root.acks, [[asLinkId(4), 5, 0]])
})

test('committed entries are applied in batches of bounded length', (t) => {
  const fixture = rootWith(1)
  fixture.slowest = 5
  fixture.advanceTo()
  t.is(fixture.commit.applied, 0)
  t.is(fixture.commit.advanceApplied(2), 2)
  t.is(fixture.commit.advanceApplied(10), 5, 'never beyond what is committed')
})

test('a truncation lowers the commit and applied indexes, and a snapshot sets both', (t) => {
  const fixture = rootWith(1)
  fixture.slowest = 5
  fixture.advanceTo()
  fixture.commit.advanceApplied(4)
  fixture.commit.truncateTo(3)
  t.deepEqual([fixture.commit.index, fixture.commit.applied], [3, 3])
  fixture.commit.truncateTo(4)
  t.deepEqual([fixture.commit.index, fixture.commit.applied], [3, 3], 'a truncation never raises the indexes')
  fixture.commit.restartAt(9)
  t.deepEqual([fixture.commit.index, fixture.commit.applied], [9, 9])
})

test('only a root sets commit timers: to drop lagging children, or to commit on its own after the grace period', (t) => {
  t.is(rootWith(1).commit.nextDeadlineMs(), 77)
  const alone = rootWith(0)
  t.is(alone.commit.nextDeadlineMs(), 2_000)
  alone.isAlone = true
  t.is(alone.commit.nextDeadlineMs(), undefined, 'it may commit at once')
  alone.advanceTo()
  alone.isAlone = false
  t.is(alone.commit.nextDeadlineMs(), undefined, 'nothing is left to commit')
  const child = new Fixture()
  child.becomeChild()
  t.is(child.commit.nextDeadlineMs(), undefined)
})

test("a child's acknowledgement triggers delivery if it commits entries, and all end-of-turn work if it brings the child in sync", (t) => {
  const fixture = rootWith(2)
  fixture.slowest = 0
  fixture.commit.acknowledged(asLinkId(4), 3)
  t.deepEqual(fixture.changes, [], 'the other child in sync has not got it yet')
  fixture.slowest = 3
  fixture.commit.acknowledged(asLinkId(6), 3)
  t.deepEqual(fixture.changes, ['traffic'])
  fixture.inSync = false
  fixture.slowest = 0
  fixture.commit.acknowledged(asLinkId(8), 0)
  t.deepEqual(fixture.changes, ['traffic', 'news'])
})
