/** Unit tests of `Downlink`: sending the log to children in batches, snapshots and truncations. */
import test from 'ava'
import type { LinkId, LogIndex, SnapshotRows } from '@jwp/protocol'
import { countOf, LogRun, maxBatchBytes } from '@jwp/protocol'
import { Downlink } from '#dist/core/replication/log/downlink.js'
import { effectsOf, Ground, pending, term, type GroundOptions } from './support/pieces.js'
import { partial } from './support/partial.js'

class Bench extends Ground {
  readonly commit = { index: 0 }
  /** Children recorded as having an acknowledgement outstanding. */
  readonly owing: LinkId[] = []
  users: SnapshotRows['users'] = []
  /** The stable index. `demand` is the index that clients are waiting to become stable. */
  readonly stable = { index: 0 }
  readonly demand = { upTo: 0 }
  /** The pending batch receipt, returned for any child. */
  receipt: number | undefined
  readonly liveTraffic = { isRecent: true }
  wakes = 0
  readonly downlink: Downlink

  constructor(options: GroundOptions = {}) {
    super(options)
    this.downlink = new Downlink(
      partial({
        ...{ log: this.log, commit: this.commit, role: this.role, links: this.links, options: this.options },
        ...{ stable: this.stable, demand: this.demand, receipts: { take: () => this.receipt } },
        ...{ time: this.time, liveTraffic: this.liveTraffic },
        turnChanges: { noteTraffic: () => this.wakes++ },
        inSync: { awaitAck: (link) => this.owing.push(link) },
        host: {
          tables: {
            at: () => ({
              users: [...this.users],
              presence: { users: [], homes: [] },
              access: [],
              retained: [],
              accounts: [],
              audit: [],
            }),
          },
        },
        clusterLevel: this.clusterLevel,
        levelGuard: { lets: () => true },
      }),
    )
    this.onChildLost = (child) => this.downlink.childLost(child)
  }

  /** Attaches a child whose log matches up to index `common`. */
  join(name: string, { common = 0, needsSnapshot = false } = {}): LinkId {
    const link = this.addChild(name)
    this.downlink.childJoined({ child: this.children.get(link)!, common, needsSnapshot })
    return link
  }

  /** Ends a turn and returns the messages sent, with each LOG as [first index, last index, commit index]. */
  flush(): Sent[] {
    this.downlink.flush()
    return effectsOf(this.take(), 'send').map(({ link, message }) => {
      if (message.type !== 'LOG') return { link, type: message.type }
      const { from, runs, commit, ack, cut } = message
      return {
        ...{ link, log: [from, from + countOf(runs) - 1, commit] as const, ack },
        ...(cut === undefined ? {} : { cut }),
      }
    })
  }
}

type Sent =
  | { readonly link: LinkId; readonly type: string }
  | {
      readonly link: LinkId
      readonly log: readonly [from: LogIndex, upTo: LogIndex, commit: LogIndex]
      readonly ack: boolean
      readonly cut?: boolean
    }

function rootWith(entries: number, options: GroundOptions = {}): Bench {
  const bench = new Bench(options)
  bench.becomeRoot()
  bench.write(new Array<string>(entries).fill('a'))
  return bench
}

test('a root sends its whole log with the commit index, and requests acknowledgements', (t) => {
  const bench = rootWith(3)
  bench.commit.index = 1
  const child = bench.join('child')
  t.deepEqual(bench.flush(), [{ link: child, log: [1, 3, 1], ack: true }])
  t.deepEqual(bench.owing, [child])
  t.is(bench.downlink.sentTo(child), 3)
  t.deepEqual(bench.flush(), [], 'the child is up to date')
})

test('a non-root server sends only committed entries, and requests no acknowledgements', (t) => {
  const bench = new Bench()
  bench.becomeChild()
  bench.write(['a', 'a', 'a'])
  bench.commit.index = 2
  const child = bench.join('child')
  t.is(bench.downlink.end, 2)
  t.deepEqual(bench.flush(), [{ link: child, log: [1, 2, 2], ack: false }])
  t.deepEqual(bench.owing, [])
  bench.commit.index = 3
  t.deepEqual(bench.flush(), [{ link: child, log: [3, 3, 3], ack: false }])
})

test('each child is sent the entries after its common log prefix', (t) => {
  const bench = rootWith(3)
  const [first, second] = [bench.join('first', { common: 2 }), bench.join('second')]
  t.is(bench.downlink.sentToAll(), 0)
  t.deepEqual(bench.flush(), [
    { link: first, log: [3, 3, 0], ack: true },
    { link: second, log: [1, 3, 0], ack: true },
  ])
  t.is(bench.downlink.sentToAll(), 3)
})

test('a new commit index is sent to each child once, even without new entries', (t) => {
  const bench = rootWith(2)
  const child = bench.join('child')
  bench.flush()
  t.false(bench.downlink.committedAtAll(2))
  bench.commit.index = 2
  t.deepEqual(bench.flush(), [{ link: child, log: [3, 2, 2], ack: true }])
  t.true(bench.downlink.committedAtAll(2))
  t.deepEqual(bench.flush(), [])
})

test('a lagging child gets a few batches per turn, each with the commit index capped at its last entry', (t) => {
  const bench = rootWith(10, { limits: { batchEntries: 2 } })
  bench.commit.index = 9
  const child = bench.join('child')
  t.deepEqual(
    bench.flush().map((sent) => ('log' in sent ? sent.log : sent)),
    [
      [1, 2, 2],
      [3, 4, 4],
      [5, 6, 6],
      [7, 8, 8],
    ],
  )
  t.true(bench.downlink.hasMore, 'another turn is wanted at once')
  t.deepEqual(bench.flush(), [{ link: child, log: [9, 10, 9], ack: true }])
  t.false(bench.downlink.hasMore)
})

function joiningBelowChild() {
  const bench = new Bench({ limits: { batchEntries: 2 } })
  bench.becomeChild()
  bench.write(new Array<string>(1_000).fill('a'))
  bench.commit.index = 1_000
  const child = bench.join('child')
  const flushAll = (): Sent[] => [...bench.flush(), ...(bench.downlink.hasMore ? flushAll() : [])]
  return { bench, child, flushAll }
}

test('any parent sends a joining child at most one window of entries beyond its stored index', (t) => {
  const { bench, child, flushAll } = joiningBelowChild()
  t.true(flushAll().every((sent) => 'ack' in sent && sent.ack))
  t.is(bench.downlink.sentTo(child), 128)
  t.deepEqual(flushAll(), [])
  for (let turns = 1; bench.downlink.sentTo(child) < 1_000; turns++) {
    const stored = bench.downlink.sentTo(child)
    bench.downlink.acknowledged(child, stored)
    t.is(bench.wakes, turns)
    flushAll()
    t.is(bench.downlink.sentTo(child), Math.min(1_000, stored + 128))
  }
  bench.write(new Array<string>(1_000).fill('a'))
  bench.commit.index = 2_000
  t.true(flushAll().every((sent) => 'ack' in sent && !sent.ack))
  t.is(bench.downlink.sentTo(child), 2_000)
})

test('a joining child whose disk hangs holds the log for 30 s at most', (t) => {
  const { bench, child, flushAll } = joiningBelowChild()
  flushAll()
  t.is(bench.downlink.nextDeadlineMs(), bench.time.nowMs + 30_000)
  bench.time.nowMs += 30_000
  flushAll()
  t.is(bench.downlink.sentTo(child), 1_000)
})

test('a batch ends with the entry that makes it too long', (t) => {
  const bench = new Bench()
  bench.becomeRoot()
  const half = 'x'.repeat(maxBatchBytes / 2)
  for (const n of [1, 2, 3])
    bench.log.append(LogRun.of({ ...pending('a', n, half), epoch: term(1, 'me'), timestamp: n }))
  bench.join('child')
  t.deepEqual(
    bench.flush().map((sent) => ('log' in sent ? sent.log : sent)),
    [
      [1, 2, 0],
      [3, 3, 0],
    ],
  )
})

test('a child with a blocked link is sent nothing, delays no other child and schedules no turn', (t) => {
  const bench = rootWith(1)
  const [slow, quick] = [bench.join('slow'), bench.join('quick')]
  bench.links.get(slow)!.blockedSinceMs = 0
  t.deepEqual(bench.flush(), [{ link: quick, log: [1, 1, 0], ack: true }])
  t.false(bench.downlink.hasMore)
  t.is(bench.downlink.sentToAll(), 0)
  bench.links.get(slow)!.blockedSinceMs = undefined
  t.deepEqual(bench.flush(), [{ link: slow, log: [1, 1, 0], ack: true }])
})

test('a child that holds truncated entries is notified, even without new entries', (t) => {
  const bench = rootWith(3)
  const [ahead, behind] = [bench.join('ahead'), bench.join('behind')]
  bench.links.get(behind)!.blockedSinceMs = 0
  bench.flush()
  bench.links.get(behind)!.blockedSinceMs = undefined
  bench.log.truncateTo(1)
  bench.downlink.truncateTo(1)
  t.is(bench.downlink.sentTo(ahead), 1)
  t.deepEqual(bench.flush(), [
    { link: ahead, log: [2, 1, 0], ack: true, cut: true },
    { link: behind, log: [1, 1, 0], ack: true },
  ])
  t.deepEqual(bench.flush(), [], 'the truncation is announced once')
})

test('after a truncation, replacement entries are sent without a separate truncation flag', (t) => {
  const bench = rootWith(3)
  const child = bench.join('child')
  bench.flush()
  bench.log.truncateTo(1)
  bench.downlink.truncateTo(1)
  bench.write(['b'], 2, 'me')
  t.deepEqual(bench.flush(), [{ link: child, log: [2, 2, 0], ack: true }])
  t.deepEqual(bench.flush(), [])
})

test('a truncation lowers the commit index recorded as sent to each child', (t) => {
  const bench = new Bench()
  bench.becomeChild()
  bench.write(['a', 'a'])
  bench.commit.index = 2
  bench.join('child')
  bench.flush()
  t.true(bench.downlink.committedAtAll(2))
  bench.downlink.truncateTo(1)
  t.false(bench.downlink.committedAtAll(2))
})

test('a child that needs dropped entries gets a snapshot, one part per turn, and then the log', (t) => {
  const bench = rootWith(4, { limits: { snapshotRows: 2 } })
  bench.log.dropTo(2)
  bench.users = ['u', 'v', 'w'].map((username) => ({ username, salt: '', verifier: '', index: 1 }))
  const child = bench.join('child', { needsSnapshot: true })
  t.is(bench.downlink.sentTo(child), 2, 'what follows our base must not be dropped now')
  t.deepEqual(bench.flush(), [{ link: child, type: 'SNAPSHOT_PART' }])
  t.true(bench.downlink.hasMore)
  t.deepEqual(bench.flush(), [
    { link: child, type: 'SNAPSHOT' },
    { link: child, log: [3, 4, 0], ack: true },
  ])
  t.false(bench.downlink.hasMore)
})

test('a snapshot holds the tables as of its start, and is shared by children that join together', (t) => {
  const bench = rootWith(2, { limits: { snapshotRows: 1 } })
  bench.log.dropTo(1)
  const user = (username: string) => ({ username, salt: '', verifier: '', index: 1 })
  bench.users = [user('u')]
  bench.join('first', { needsSnapshot: true })
  bench.users = [user('v')]
  bench.join('second', { needsSnapshot: true })
  const users: string[] = []
  for (let turn = 0; turn < 10 && (turn === 0 || bench.downlink.hasMore); turn++) {
    bench.downlink.flush()
    for (const { message } of effectsOf(bench.take(), 'send'))
      if (message.type === 'SNAPSHOT' || message.type === 'SNAPSHOT_PART')
        users.push(...message.users.map(({ username }) => username))
  }
  t.deepEqual(users, ['u', 'u'])
})

test('a lost child no longer limits the indexes sent to all children', (t) => {
  const bench = rootWith(1)
  const child = bench.join('child')
  bench.children.drop(bench.children.get(child)!, 'dead')
  bench.take()
  t.deepEqual([bench.downlink.sentToAll(), bench.downlink.sentTo(child)], [Infinity, 0])
  t.true(bench.downlink.committedAtAll(99))
  t.deepEqual(bench.flush(), [])
})

test("a child's batch receipt is piggybacked on a LOG message", (t) => {
  const bench = rootWith(1)
  bench.join('child')
  bench.receipt = 3
  bench.downlink.flush()
  const [sent] = effectsOf(bench.take(), 'send')
  t.like(sent, { message: { type: 'LOG', held: 3 } })
  bench.downlink.flush()
  t.deepEqual(bench.take(), [], 'for a receipt alone no LOG is made')
})

test('LOG carries the stable index, and requests prompt reports only while a client waits', (t) => {
  const bench = rootWith(4)
  bench.stable.index = 2
  bench.demand.upTo = 3
  bench.join('child')
  const said = (): (readonly [number | undefined, boolean | undefined])[] => {
    bench.downlink.flush()
    return effectsOf(bench.take(), 'send').map(({ message }) =>
      message.type === 'LOG' ? [message.everywhere, message.prompt] : [undefined, undefined],
    )
  }
  t.deepEqual(said(), [[2, true]])
  bench.write(['b'])
  t.deepEqual(said(), [[2, undefined]], 'no client waits for that entry')
})

/** A child has got the first 2 of 200 committed entries of 64 KiB, most of which are only on the disk. */
function catchingUp() {
  const bench = rootWith(0)
  const append = (count: number): void => {
    for (let k = 0; k < count; k++) {
      const entry = { ...pending('a', bench.log.last + 1), body: new Uint8Array(65_536) }
      bench.log.append(LogRun.of({ ...entry, epoch: term(1), timestamp: bench.log.last + 1 }))
    }
  }
  append(200)
  bench.commit.index = 200
  Object.defineProperty(bench.log, 'coldEnd', { value: 190 })
  bench.flush()
  const child = bench.join('child')
  const sentAfterTurn = (): LogIndex => {
    bench.flush()
    bench.downlink.acknowledged(child, bench.downlink.sentTo(child))
    return bench.downlink.sentTo(child)
  }
  sentAfterTurn()
  return { bench, append, sentAfterTurn }
}
const fullTurn = (4 * maxBatchBytes) / 65_536

test('beside light traffic, a child that is far behind gets a small step every 2 ms, up to the end', (t) => {
  const { bench, sentAfterTurn } = catchingUp()
  t.is(sentAfterTurn(), 2)
  t.false(bench.downlink.hasMore)
  for (let sent = 4; sent <= 200; sent += 2) {
    t.is(bench.downlink.nextDeadlineMs(), (bench.time.nowMs += 2))
    t.is(sentAfterTurn(), sent)
  }
  t.is(bench.downlink.nextDeadlineMs(), undefined)
})

test('catch-up is not paced without traffic, under load, or while uncommitted entries pile up', (t) => {
  const idle = catchingUp()
  idle.bench.liveTraffic.isRecent = false
  t.is(idle.sentAfterTurn(), 2 + fullTurn)
  const loaded = catchingUp()
  loaded.append(1)
  loaded.bench.commit.index++
  t.is(loaded.sentAfterTurn(), 2 + fullTurn)
  const waiting = catchingUp()
  waiting.bench.commit.index--
  t.is(waiting.sentAfterTurn(), 2 + fullTurn)
})
