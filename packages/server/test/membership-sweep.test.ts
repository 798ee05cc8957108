/** The roll call over the tree, which finds the servers that are gone so that their users can be marked offline. */
import test from 'ava'
import {
  asLinkId,
  asPublisherId,
  type EntryKind,
  type GoneBody,
  type LinkId,
  type PublisherId,
  type ServerMessage,
} from '@jwp/protocol'
import type { Child } from '#dist/core/replication/tree/child.js'
import { MembershipSweep } from '#dist/core/broker/presence/membership-sweep.js'
import { childAt, Ground, platform } from './support/pieces.js'
import { partial } from './support/partial.js'

const left = asLinkId(1)
const right = asLinkId(2)
const up = asLinkId(3)
const self: PublisherId = asPublisherId('self')
const x: PublisherId = asPublisherId('x')
const y: PublisherId = asPublisherId('y')

const childOn = (link: LinkId): Child => childAt(link, `child${link}`)

/** A membership sweep with mocked collaborators. */
class Bench {
  nowMs = 0
  isRoot = true
  parentLink: LinkId | undefined
  children = [left, right]
  homes = new Set([self, x, y])
  sent: (readonly [LinkId, ServerMessage])[] = []
  gone: PublisherId[] = []
  readonly sweep: MembershipSweep

  constructor() {
    // Gives the getters below access to this object, whose fields the tests change.
    const bench = (): Bench => this
    const { options } = new Ground({ timing: { rollCallAfterMs: 500, decideWithinMs: 10_000 } })
    this.sweep = new MembershipSweep(
      partial({
        self: { publisher: self },
        log: { last: 1, lastEpoch: undefined },
        role: {
          get isRoot() {
            return bench().isRoot
          },
          get isOrphan() {
            return !bench().isRoot && bench().parentLink === undefined
          },
          get parentLink() {
            return bench().parentLink
          },
        },
        time: {
          get nowMs() {
            return bench().nowMs
          },
        },
        links: { send: (link: LinkId, message: ServerMessage) => this.sent.push([link, message]) },
        children: { all: () => this.children.map(childOn) },
        presence: {
          ownerServers: () => this.homes,
          isOwnerServer: (home: PublisherId) => this.homes.has(home),
        },
        tracker: { count: 0 },
        ownEntries: {
          publishJson: (_: EntryKind, { server }: GoneBody) => {
            this.gone.push(server)
            this.homes.delete(server)
          },
        },
        ...{ platform, options },
        outbox: { report: () => undefined },
      }),
    )
  }

  /** Loses a child, and waits the 500 ms until the root starts a roll call. */
  lose(link: LinkId): void {
    this.children = this.children.filter((each) => each !== link)
    this.sweep.childLost(childOn(link))
    this.sweep.flush()
    this.pass(500)
  }

  pass(ms: number): void {
    this.nowMs += ms
    this.sweep.tick()
    this.sweep.flush()
  }

  take(): (readonly [LinkId, ServerMessage])[] {
    return this.sent.splice(0)
  }

  asked(): number {
    for (const [, message] of this.sent) if (message.type === 'ROLL_CALL') return message.number
    throw new Error('nobody was asked')
  }

  answer(link: LinkId, number: number, ...homes: PublisherId[]): void {
    this.sweep.answered(link, { type: 'ROLL_ANSWER', number, homes })
  }
}

test('a server that no roll call answer lists is declared gone, with its users', (t) => {
  const bench = new Bench()
  bench.children.push(up)
  bench.lose(up)
  t.deepEqual(
    bench.sent.map(([link, { type }]) => [link, type]),
    [
      [left, 'ROLL_CALL'],
      [right, 'ROLL_CALL'],
    ],
  )
  const number = bench.asked()
  bench.answer(left, number, x)
  t.deepEqual(bench.gone, [], 'the other branch has not answered')
  bench.answer(right, number)
  t.deepEqual(bench.gone, [y])
})

test('a branch that dies during a roll call is not waited for, and triggers another roll call', (t) => {
  const bench = new Bench()
  bench.children.push(up)
  bench.lose(up)
  const number = bench.asked()
  bench.answer(left, number, x)
  bench.children = [left]
  bench.sweep.childLost(childOn(right))
  t.deepEqual(bench.gone, [y], 'no remaining branch can list y')
  bench.take()
  bench.sweep.flush()
  bench.pass(500)
  t.deepEqual(
    bench.take().map(([link, { type }]) => [link, type]),
    [[left, 'ROLL_CALL']],
    'its own users may have been elsewhere in that branch',
  )
})

test('late answers and answers to other roll calls are ignored', (t) => {
  const bench = new Bench()
  bench.children.push(up)
  bench.lose(up)
  const number = bench.asked()
  bench.answer(left, number + 1, x, y)
  bench.answer(up, number, x, y)
  bench.answer(left, number)
  bench.answer(left, number, x, y)
  bench.answer(right, number, y)
  t.deepEqual(bench.gone, [x], 'only the first answer of each branch counts')
  bench.answer(right, number, x)
  t.deepEqual(bench.gone, [x])
})

test('a roll call that times out declares no server gone, and is repeated', (t) => {
  const bench = new Bench()
  bench.children.push(up)
  bench.lose(up)
  bench.answer(left, bench.asked(), x)
  bench.take()
  bench.pass(10_000)
  t.deepEqual(bench.gone, [])
  bench.pass(500)
  const again = bench.asked()
  bench.answer(left, again, x)
  bench.answer(right, again, y)
  t.deepEqual(bench.gone, [])
})

test('a login from a server that was declared gone triggers another roll call', (t) => {
  const bench = new Bench()
  bench.children.push(up)
  bench.lose(up)
  const number = bench.asked()
  bench.answer(left, number, x)
  bench.answer(right, number)
  bench.take()
  bench.homes.add(y)
  bench.sweep.heardOf(y)
  bench.sweep.flush()
  bench.pass(500)
  bench.answer(left, bench.asked(), x, y)
  bench.answer(right, bench.asked())
  t.deepEqual(bench.gone, [y], 'once')
  bench.take()
  bench.sweep.heardOf(x)
  bench.sweep.flush()
  bench.pass(500)
  t.deepEqual(bench.take(), [], 'a login at a live server triggers no roll call')
})

test('a delayed login from a server that answered and was then lost triggers another roll call (seed 149)', (t) => {
  const bench = new Bench()
  bench.children.push(up)
  bench.homes.delete(y)
  bench.lose(up)
  const number = bench.asked()
  bench.answer(right, number, y)
  bench.answer(left, number, x)
  bench.take()
  bench.lose(right)
  const again = bench.asked()
  t.not(again, number)
  // This login was in transit when y died, so y had no known users when the roll call began.
  bench.homes.add(y)
  bench.sweep.heardOf(y)
  bench.sweep.flush()
  bench.answer(left, again, x)
  t.deepEqual(bench.gone, [], 'y had no known users when the roll call began')
  bench.take()
  bench.sweep.flush()
  bench.pass(500)
  bench.answer(left, bench.asked(), x)
  t.deepEqual(bench.gone, [y])
})

test('a login from a server that answered and was lost within one roll call triggers another roll call', (t) => {
  const bench = new Bench()
  bench.children.push(up)
  bench.homes.delete(y)
  bench.lose(up)
  const number = bench.asked()
  bench.answer(right, number, y)
  bench.children = [left]
  bench.sweep.childLost(childOn(right))
  bench.answer(left, number, x)
  bench.take()
  bench.sweep.flush()
  bench.pass(500)
  const again = bench.asked()
  bench.answer(left, again, x)
  bench.take()
  bench.homes.add(y)
  bench.sweep.heardOf(y)
  bench.sweep.flush()
  bench.pass(500)
  bench.answer(left, bench.asked(), x)
  t.deepEqual(bench.gone, [y])
})

test('logins at live servers during a roll call trigger no further roll call', (t) => {
  const bench = new Bench()
  bench.children.push(up)
  bench.lose(up)
  const number = bench.asked()
  bench.sweep.heardOf(x)
  bench.answer(left, number, x)
  bench.sweep.heardOf(y)
  bench.answer(right, number, y)
  bench.take()
  bench.sweep.flush()
  bench.pass(500)
  t.deepEqual(bench.take(), [])
})

test('a lost server is reported to the parent, and an orphan reports it after reattaching', (t) => {
  const bench = new Bench()
  bench.isRoot = false
  bench.sweep.serverLeft()
  bench.sweep.flush()
  t.deepEqual(bench.take(), [])
  bench.parentLink = up
  bench.sweep.flush()
  t.deepEqual(bench.take(), [[up, { type: 'LOST' }]])
  bench.sweep.flush()
  t.deepEqual(bench.take(), [], 'once')
})

test('a server answers a roll call after all its children, and lists itself only if it has users', (t) => {
  const bench = new Bench()
  bench.isRoot = false
  bench.parentLink = up
  bench.homes.delete(self)
  bench.sweep.asked({ type: 'ROLL_CALL', number: 7 })
  t.deepEqual(
    bench.take().map(([link]) => link),
    [left, right],
  )
  bench.answer(left, 7, x)
  t.deepEqual(bench.take(), [])
  bench.answer(right, 7, y)
  t.deepEqual(bench.take(), [[up, { type: 'ROLL_ANSWER', number: 7, homes: [x, y] }]])

  bench.homes.add(self)
  bench.children = []
  bench.sweep.asked({ type: 'ROLL_CALL', number: 8 })
  t.deepEqual(bench.take(), [[up, { type: 'ROLL_ANSWER', number: 8, homes: [self] }]])
})

test('a server whose time jumps during a roll call still answers, because only the root has a timeout', (t) => {
  const bench = new Bench()
  bench.isRoot = false
  bench.parentLink = up
  bench.sweep.asked({ type: 'ROLL_CALL', number: 7 })
  bench.take()
  bench.answer(left, 7, x)
  bench.pass(3_600_000)
  t.is(bench.sweep.nextDeadlineMs(), undefined)
  bench.answer(right, 7, y)
  t.deepEqual(bench.take(), [[up, { type: 'ROLL_ANSWER', number: 7, homes: [self, x, y] }]])
})
