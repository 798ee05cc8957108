/** The login, logout and delivery entries that a server logs for its connected users. */
import test from 'ava'
import {
  asClientId,
  asPublisherId,
  maxBehind,
  maxConnectionsPerUser,
  openEnd,
  type ClientId,
  type EntryKind,
  type Feature,
  type Lineage,
  type PresenceRow,
  type PublisherId,
} from '@jwp/protocol'
import type { Backlog } from '#dist/core/broker/durable/backlog.js'
import type { WhenApplied } from '#dist/core/replication/log/own-entries.js'
import { PresenceTracker } from '#dist/core/broker/presence/presence-tracker.js'
import { clientState, Ground, bytes, parsed, platform, term } from './support/pieces.js'
import { partial } from './support/partial.js'

const self: PublisherId = asPublisherId('self')

/** The parsed body of any of the tracker's entries. */
interface Said {
  readonly connections?: readonly (readonly [number, string])[]
  readonly again?: boolean
  readonly connection?: number
  readonly upTo?: number
  readonly at?: unknown
  readonly behind?: readonly unknown[]
}

/** A `PresenceTracker` over a single-term log that contains only activities. */
class Bench {
  nowMs = 0
  readonly written = new Map<ClientId, number>()
  /** Writes after this log index are too recent to count as delivered. */
  settled = Infinity
  readonly connected = new Set<number>()
  /** The presence table's rows, by username. */
  readonly rows = new Map<string, PresenceRow>()
  said: (readonly [kind: EntryKind, body: Said])[] = []
  #whenApplied: WhenApplied[] = []
  readonly tracker: PresenceTracker

  constructor() {
    const bench = (): Bench => this
    const { options, deadpool } = new Ground({
      timing: { confirmEveryMs: 1_000 },
      limits: { offline: 'missed' },
    })
    this.tracker = new PresenceTracker(
      partial({
        durableCursors: { confirmed: (_client, index) => index, isPending: () => false },
        time: {
          get nowMs() {
            return bench().nowMs
          },
        },
        ...{ options, deadpool, platform },
        log: {
          lineageUpTo: (index: number): Lineage => [[term(1), index]],
          activitiesBetween: (after: number, upTo: number) => Math.max(0, upTo - after),
        },
        self: { publisher: self },
        streams: {
          writtenUpTo: (client: ClientId) => this.written.get(client) ?? 0,
          settledUpTo: (client: ClientId) => Math.min(this.settled, this.written.get(client) ?? 0),
        },
        presence: {
          isConnected: (_: PublisherId, number: number) => this.connected.has(number),
          connectionsAt: () => [...this.connected],
          row: (username: string) => this.rows.get(username),
        },
        ownEntries: {
          publishJson: (kind: EntryKind, body: object, whenApplied?: WhenApplied) => {
            this.said.push([kind, parsed(bytes(JSON.stringify(body)))])
            if (whenApplied !== undefined) this.#whenApplied.push(whenApplied)
          },
        },
      }),
    )
  }

  /** Connects a user that has been sent the log up to `writtenUpTo`. */
  come(id: number, writtenUpTo: number, ...features: Feature[]): ClientId {
    const client = asClientId(id)
    this.written.set(client, writtenUpTo)
    this.tracker.arrive(clientState(id, ...features), `user${id}`)
    return client
  }

  applyAll(index = 1): void {
    for (const whenApplied of this.#whenApplied.splice(0)) whenApplied(index)
    this.connected.clear()
    for (const [kind, { connections }] of this.said)
      if (kind === 'login') for (const [number] of connections ?? []) this.connected.add(number)
  }

  confirm(): Said | undefined {
    this.said = []
    this.tracker.applyActivities()
    this.nowMs += 1_000
    this.tracker.tick()
    return this.said.find(([kind]) => kind === 'delivered')?.[1]
  }
}

const at = (index: number): unknown => [[term(1), index]]

test('one delivery mark covers all connections whose login is in the log, and is not repeated', (t) => {
  const bench = new Bench()
  bench.come(1, 40)
  bench.come(2, 30)
  bench.applyAll()
  bench.come(3, 50)
  t.deepEqual(bench.confirm(), { upTo: 2, at: at(30), behind: [] })
  t.is(bench.confirm(), undefined)
  bench.written.set(asClientId(2), 45)
  t.deepEqual(bench.confirm(), { upTo: 2, at: at(40), behind: [] })
})

test('a lagging connection is listed separately, and does not hold back the mark', (t) => {
  const bench = new Bench()
  bench.come(1, 5_000)
  bench.come(2, 4_500)
  bench.come(3, 7)
  bench.applyAll()
  t.deepEqual(bench.confirm(), { upTo: 3, at: at(4_500), behind: [[3, at(7)]] })
})

test('an entry lists a bounded number of lagging connections', (t) => {
  const bench = new Bench()
  bench.come(1, 500_000)
  for (let id = 2; id <= maxBehind + 20; id++) bench.come(id, id * 10)
  bench.applyAll()
  const { at: mark, behind } = bench.confirm()!
  t.is(behind?.length, maxBehind)
  t.deepEqual(mark, at((maxBehind + 2) * 10), 'the slowest unlisted connection sets the mark')
})

test("a confirming client's position is its last confirmation, capped at the last index written to it", (t) => {
  const bench = new Bench()
  const client = bench.come(1, 40, 'resume')
  bench.applyAll()
  t.is(bench.confirm(), undefined, 'nothing yet')
  bench.tracker.confirmed(client, 25)
  t.deepEqual(bench.confirm(), { upTo: 1, at: at(25), behind: [] })
  bench.tracker.confirmed(client, 90)
  bench.said = []
  bench.tracker.leave(client)
  t.deepEqual(bench.said, [
    ['logout', { connection: 1, at: at(40), recipient: 'user1', reason: 'connection-closed' }],
  ])
})

test('a truncation lowers the confirmed position', (t) => {
  const bench = new Bench()
  const client = bench.come(1, 40, 'resume')
  bench.applyAll()
  bench.tracker.confirmed(client, 40)
  t.deepEqual(bench.confirm(), { upTo: 1, at: at(40), behind: [] })
  bench.tracker.truncateTo(20)
  bench.tracker.confirmed(client, 30)
  t.deepEqual(bench.confirm(), { upTo: 1, at: at(30), behind: [] })
})

test('a server that is declared gone announces its logged connections again, but not pending ones', (t) => {
  const bench = new Bench()
  bench.come(1, 1)
  bench.come(2, 1)
  bench.applyAll()
  bench.come(3, 1)
  bench.connected.delete(1)
  bench.said = []
  bench.tracker.endApply()
  t.deepEqual(bench.said, [], 'the server has not been declared gone')
  bench.tracker.wasForgotten()
  bench.tracker.endApply()
  t.deepEqual(bench.said, [['login', { connections: [[1, 'user1']], again: true }]])
  bench.said = []
  bench.tracker.endApply()
  t.deepEqual(bench.said, [])
})

test('a logout whose entry was lost is appended again, without a delivery position', (t) => {
  const bench = new Bench()
  bench.come(1, 1)
  const second = bench.come(2, 1)
  bench.applyAll()
  bench.tracker.leave(second)
  bench.said = []
  bench.tracker.wasForgotten()
  bench.tracker.endApply()
  t.deepEqual(bench.said, [['logout', { connection: 2, at: at(0) }]])
})

test('a resumed session is logged as a continuation', (t) => {
  const bench = new Bench()
  bench.tracker.arrive(clientState(1, 'resume'), 'ann', { again: true })
  t.deepEqual(bench.said, [['login', { connections: [[1, 'ann']], again: true }]])
})

test('for a plain client only settled writes count as delivered, until it closes cleanly', (t) => {
  const bench = new Bench()
  const [plain, other] = [bench.come(1, 10), bench.come(2, 10)]
  bench.come(3, 10, 'resume')
  bench.applyAll()
  bench.tracker.confirmed(asClientId(3), 10)
  bench.settled = 7
  t.deepEqual(bench.confirm(), { upTo: 3, at: at(7), behind: [] })
  // The remaining writes are logged as delivered once they settle, even without new entries.
  bench.settled = 10
  bench.said = []
  bench.nowMs += 1_000
  bench.tracker.tick()
  t.like(bench.said[0]?.[1], { at: at(10) })
  bench.settled = 7
  bench.said = []
  bench.tracker.leave(plain, { isReset: true })
  bench.tracker.leave(other)
  t.deepEqual(
    bench.said.map(([, body]) => body.at),
    [at(7), at(10)],
  )
})

test("a login beside an older connection that seems alive gets that connection's unsettled messages", (t) => {
  const owedTo = (
    written: number,
    settled: number,
    { features = [], hasLeft = false }: { features?: Feature[]; hasLeft?: boolean } = {},
  ): Backlog | undefined => {
    const bench = new Bench()
    bench.come(1, written, ...features)
    bench.applyAll()
    bench.settled = settled
    bench.tracker.confirmed(asClientId(1), written)
    let backlog: Backlog | undefined
    bench.rows.set('user1', {
      cursor: 2,
      windows: [[2, openEnd]],
      connections: [
        [self, 1, 2],
        [self, 2, 2],
      ],
    })
    bench.tracker.arrive(clientState(2), 'user1', { whenLogged: (what) => (backlog = what) })
    if (hasLeft) bench.tracker.leave(asClientId(1), { isReset: true })
    bench.applyAll(12)
    return backlog
  }
  t.deepEqual(owedTo(10, 7), { after: 7, skippedRanges: [] })
  t.deepEqual(owedTo(10, 10), { after: 10, skippedRanges: [] })
  const features: Feature[] = ['resume']
  t.deepEqual(
    owedTo(10, 7, { features }),
    { after: 10, skippedRanges: [] },
    'the older connection has confirmed its position',
  )
  t.deepEqual(
    owedTo(10, 7, { features, hasLeft: true })?.after,
    10,
    'the older connection has ended, but its logout is not logged yet',
  )
  t.deepEqual(owedTo(10, 7, { hasLeft: true })?.after, 7)
})

for (const hasLeft of [false, true])
  test(`the confirmations of ${hasLeft ? 'a closed' : 'an open'} connection count, although its server was declared gone`, (t) => {
    const bench = new Bench()
    const first = bench.come(1, 10, 'resume')
    bench.applyAll()
    bench.tracker.confirmed(first, 10)
    bench.rows.set('user1', { cursor: 2, windows: [[2, openEnd]], connections: [[self, 2, 2]] })
    t.plan(1)
    bench.tracker.arrive(clientState(2), 'user1', { whenLogged: ({ after }) => t.is(after, 10) })
    if (hasLeft) bench.tracker.leave(first)
    bench.applyAll(12)
  })

/** A row with the maximum number of connections, not including connection 1. */
const fullRow: PresenceRow = {
  cursor: 2,
  windows: [[2, openEnd]],
  connections: Array.from({ length: maxConnectionsPerUser }, (_, k) => [self, k + 2, 2]),
}

test('a connection gets its backlog although a snapshot has both its login and the removal of its server', (t) => {
  const bench = new Bench()
  bench.rows.set('user1', { cursor: 2, windows: [[2, 6]], connections: [] })
  t.plan(1)
  bench.tracker.arrive(clientState(1), 'user1', { whenLogged: ({ after }) => t.is(after, 2) })
  bench.applyAll(8)
})

test('a connection over the limit gets no backlog, and leaves it to the next one', (t) => {
  const bench = new Bench()
  bench.rows.set('user1', fullRow)
  t.plan(2)
  bench.tracker.arrive(clientState(1), 'user1', { whenLogged: ({ after }) => t.is(after, 8) })
  bench.applyAll(8)
  bench.written.set(asClientId(1), 10)
  bench.tracker.arrive(clientState(2), 'user1', { whenLogged: ({ after }) => t.is(after, 2) })
  bench.applyAll(12)
})

/** Sets up a plain client and a confirming client, both sent up to index 10. Writes have settled up to index 7. */
function twoThatEnd(): Bench {
  const bench = new Bench()
  bench.come(1, 10)
  bench.come(2, 10, 'resume')
  bench.applyAll()
  bench.tracker.confirmed(asClientId(2), 9)
  bench.settled = 7
  bench.said = []
  return bench
}

test('a connection that the server closes is logged out when it ends, at an earlier position if it was reset', (t) => {
  for (const [isReset, position] of [
    [true, 7],
    [false, 10],
  ] as const) {
    const bench = twoThatEnd()
    bench.tracker.leave(asClientId(1), { isEnding: true, isMoving: true })
    // The fan-out forgets a client that it has stopped writing to.
    bench.written.delete(asClientId(1))
    t.deepEqual(bench.said, [])
    t.true(bench.tracker.isAnyEnding)
    bench.tracker.ended(asClientId(1), isReset)
    t.deepEqual(bench.said, [
      [
        'logout',
        { connection: 1, at: at(position), moving: true, recipient: 'user1', reason: 'connection-closed' },
      ],
    ])
    t.false(bench.tracker.isAnyEnding)
    bench.tracker.ended(asClientId(1), isReset)
    t.is(bench.said.length, 1, 'once')
  }
})

test('a closing connection that does not end within a second counts as fully delivered', (t) => {
  const bench = twoThatEnd()
  bench.tracker.leave(asClientId(1), { isEnding: true })
  const dueMs = bench.tracker.nextDeadlineMs()!
  t.is(dueMs, bench.nowMs + 1_000)
  bench.nowMs = dueMs - 1
  bench.tracker.tick()
  t.deepEqual(bench.said, [])
  bench.nowMs = dueMs
  bench.tracker.tick()
  t.deepEqual(bench.said, [
    ['logout', { connection: 1, at: at(10), recipient: 'user1', reason: 'connection-closed' }],
  ])
  t.is(bench.tracker.nextDeadlineMs(), undefined)
})

test('a closing connection is logged out at once if its client confirms or has no unsettled writes', (t) => {
  const bench = twoThatEnd()
  bench.tracker.leave(asClientId(2), { isEnding: true })
  t.deepEqual(bench.said, [
    ['logout', { connection: 2, at: at(9), recipient: 'user2', reason: 'connection-closed' }],
  ])
  bench.settled = 10
  bench.said = []
  bench.tracker.leave(asClientId(1), { isEnding: true })
  t.deepEqual(bench.said, [
    ['logout', { connection: 1, at: at(10), recipient: 'user1', reason: 'connection-closed' }],
  ])
})

test('the mark of a closing connection covers only settled writes, and a truncation lowers it', (t) => {
  const bench = twoThatEnd()
  bench.tracker.leave(asClientId(1), { isEnding: true })
  bench.written.delete(asClientId(1))
  bench.tracker.applyActivities()
  bench.nowMs += 500
  bench.tracker.tick()
  t.deepEqual(bench.said, [['delivered', { upTo: 2, at: at(7), behind: [] }]])
  bench.said = []
  bench.tracker.truncateTo(5)
  bench.tracker.ended(asClientId(1), false)
  t.deepEqual(bench.said, [
    ['logout', { connection: 1, at: at(5), recipient: 'user1', reason: 'connection-closed' }],
  ])
})

test('confirmations do not carry over to a restarted log', (t) => {
  const bench = new Bench()
  const client = bench.come(1, 40, 'resume')
  bench.applyAll()
  bench.tracker.confirmed(client, 40)
  t.like(bench.confirm(), { at: at(40) })
  bench.tracker.restart({ common: 20 })
  bench.written.set(client, 60)
  t.is(bench.confirm(), undefined)
  bench.tracker.confirmed(client, 30)
  t.like(bench.confirm(), { at: at(30) })
})

test('a resumed connection over the limit also leaves the backlog to the next one', (t) => {
  const bench = new Bench()
  bench.rows.set('user1', fullRow)
  t.plan(1)
  bench.tracker.arrive(clientState(1), 'user1', { again: true })
  bench.applyAll(8)
  bench.written.set(asClientId(1), 10)
  bench.tracker.arrive(clientState(2), 'user1', { whenLogged: ({ after }) => t.is(after, 2) })
  bench.applyAll(12)
})
