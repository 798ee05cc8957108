/** The root declares a redirected client gone if it does not arrive at another server in time. */
import test from 'ava'
import { asPublisherId, type EntryKind, type GoneBody, type PublisherId } from '@jwp/protocol'
import { Moves } from '#dist/core/broker/presence/moves.js'
import { Ground } from './support/pieces.js'
import { partial } from './support/partial.js'

const x: PublisherId = asPublisherId('x')
const y: PublisherId = asPublisherId('y')

class Bench {
  readonly time = { nowMs: 0 }
  readonly place = { isRoot: true }
  said: GoneBody[] = []
  readonly moves: Moves

  constructor() {
    const { options } = new Ground({ timing: { movedWithinMs: 1_000 } })
    const ownEntries = { publishJson: (_: EntryKind, body: GoneBody) => this.said.push(body) }
    this.moves = new Moves(partial({ time: this.time, role: this.place, options, ownEntries }))
  }

  at(nowMs: number): GoneBody[] {
    this.time.nowMs = nowMs
    this.said = []
    this.moves.tick()
    return this.said
  }
}

test('a redirected client that arrives in time is not reported', (t) => {
  const bench = new Bench()
  bench.moves.now('ann', [x, 1])
  t.is(bench.moves.nextDeadlineMs(), 1_000)
  t.deepEqual(bench.at(999), [])
  bench.moves.now('ann', undefined)
  t.is(bench.moves.nextDeadlineMs(), undefined)
  t.deepEqual(bench.at(5_000), [])
})

test('overdue clients are reported, grouped by the server that redirected them', (t) => {
  const bench = new Bench()
  bench.moves.now('ann', [x, 1])
  bench.moves.now('bob', [y, 7])
  bench.moves.now('cid', [x, 2])
  bench.at(500)
  bench.moves.now('dan', [x, 3])
  t.deepEqual(bench.at(1_000), [
    {
      server: x,
      connections: [
        [1, 'ann'],
        [2, 'cid'],
      ],
    },
    { server: y, connections: [[7, 'bob']] },
  ])
  t.is(bench.moves.nextDeadlineMs(), 1_500)
})

test('one entry lists a bounded number of connections', (t) => {
  const bench = new Bench()
  for (let number = 0; number < 2_500; number++) bench.moves.now(`user${number}`, [x, number])
  t.deepEqual(
    bench.at(1_000).map(({ connections }) => connections?.length),
    [1_000, 1_000, 500],
  )
})

test('a report that is lost is repeated', (t) => {
  const bench = new Bench()
  bench.moves.now('ann', [x, 1])
  t.is(bench.at(1_000).length, 1)
  t.is(bench.at(1_999).length, 0)
  t.is(bench.at(2_000).length, 1)
})

test('a second redirect restarts the deadline, and a duplicate of the first does not', (t) => {
  const bench = new Bench()
  bench.moves.now('ann', [x, 1])
  bench.at(800)
  bench.moves.now('ann', [x, 1])
  t.is(bench.moves.nextDeadlineMs(), 1_000)
  bench.moves.now('ann', [y, 1])
  t.is(bench.moves.nextDeadlineMs(), 1_800)
})

test('only the root reports overdue clients, and a new root keeps their deadlines', (t) => {
  const bench = new Bench()
  bench.place.isRoot = false
  bench.moves.now('ann', [x, 1])
  t.is(bench.moves.nextDeadlineMs(), undefined)
  t.deepEqual(bench.at(3_000), [])
  bench.place.isRoot = true
  t.deepEqual(bench.at(3_001), [{ server: x, connections: [[1, 'ann']] }])
})
