/** Unit tests of `JoinRequests`: the root's decision, forwarding checks up the tree, and refusals. */
import test from 'ava'
import {
  asServerName,
  type Address,
  type LinkId,
  type RefusalReason,
  type ServerMessageOf,
} from '@jwp/protocol'
import { ClockChoice } from '#dist/core/replication/log/clock-choice.js'
import { ForeignServers } from '#dist/core/replication/tree/foreign-servers.js'
import type { Child } from '#dist/core/replication/tree/child.js'
import { JoinRequests } from '#dist/core/replication/tree/join-requests.js'
import { address, ancestor, clock, effectsOf, Ground, idOf, sentOf, term } from './support/pieces.js'
import { partial } from './support/partial.js'

type Authenticate = ServerMessageOf<'AUTHENTICATE'>

const asking = (name: string, over: Partial<Authenticate> = {}): Authenticate => ({
  ...{
    type: 'AUTHENTICATE',
    secret: 'me',
    mysecret: name,
    name: asServerName(name),
    hostname: name,
    port: 1,
  },
  ...{ id: idOf(name), lineage: [], base: 0, length: 0, size: 1, sinceMs: 0, root: false, dry: false },
  ...over,
})

const checkOf = (name: string, nonce: number): ServerMessageOf<'CHECK'> => ({
  ...{ type: 'CHECK', nonce, id: idOf(name), name: asServerName(name), hostname: name, port: 1 },
  ...{ root: false, size: 1, sinceMs: 0, length: 0 },
})

class Bench extends Ground {
  readonly clocks = new ClockChoice(clock)
  readonly merging = {
    isMerging: false,
    isJunior: true,
    asked: new Array<Address>(),
    weAreJuniorTo: (): boolean => this.merging.isJunior,
    askToMerge: (to: Address): void => {
      this.merging.asked.push(to)
    },
  }
  isSnapshotDue = false
  logEnd = Infinity
  readonly requests = new JoinRequests(
    partial({
      host: { screening: { hasRules: () => false }, stamps: { stampForChildren: () => ({}) } },
      origins: { senior: () => undefined, ageOf: () => undefined },
      ...{ self: this.self, time: this.time, options: this.options, role: this.role, terms: this.terms },
      ...{ position: this.position, log: this.log, links: this.links, children: this.children },
      ...{ deadpool: this.deadpool, clocks: this.clocks, merging: this.merging, outbox: this.outbox },
      otherClusters: new ForeignServers(),
      ...{ supportedLevels: this.supportedLevels, clusterLevel: this.clusterLevel },
      topology: { pathBelow: () => [{ id: this.self.id, address: this.self.address }], heirs: () => [] },
      treeListeners: { childJoined: (joined) => this.joined.push(joined) },
      logEnd: () => this.logEnd,
      stable: { index: 0 },
      isSnapshotDue: () => this.isSnapshotDue,
    }),
  )

  /** Delivers a join request on a new link, and returns the link. */
  asked(message: Authenticate): LinkId {
    const link = this.openLink(message.name, 'unknown')
    this.requests.asked(link, message)
    return link
  }

  /** Replies to join requests since the last call: a refusal reason, or 'taken in' for an acceptance. */
  answers(): (RefusalReason | 'taken in')[] {
    return effectsOf(this.take(), 'send').flatMap(({ message }) => {
      if (message.type === 'REFUSE') return [message.why]
      return message.type === 'AUTHENTICATION_SUCCESS' ? ['taken in' as const] : []
    })
  }
}

function rootBench(): Bench {
  const bench = new Bench()
  bench.becomeRoot()
  return bench
}

function childBench(): { readonly bench: Bench; readonly parent: LinkId } {
  const bench = new Bench()
  const parent = bench.becomeChild()
  bench.take()
  return { bench, parent }
}

test('a root accepts a join request, makes the link a child link, and reports the common log prefix to listeners', (t) => {
  const bench = rootBench()
  bench.write(['a', 'a', 'a'])
  const link = bench.asked(asking('x', { lineage: [[term(1), 2]], length: 2, size: 4 }))
  t.deepEqual(bench.answers(), ['taken in'])
  t.is(bench.links.get(link)?.purpose, 'child')
  t.is(bench.children.treeSize(), 5)
  const [joined] = bench.joined
  t.is(joined?.child.id, idOf('x'))
  t.deepEqual([joined?.common, joined?.needsSnapshot], [2, false])
})

test('a probe gets an answer and attaches no child', (t) => {
  const bench = rootBench()
  const link = bench.asked(asking('x', { dry: true }))
  t.deepEqual(bench.answers(), ['rooted'])
  t.is(bench.links.get(link)?.purpose, 'unknown')
  t.is(bench.children.count, 0)
})

test('an orphan refuses a join request and returns its own position for the election', (t) => {
  const bench = new Bench()
  bench.write(['a', 'a'])
  bench.asked(asking('x'))
  const { message } = sentOf(bench.take(), 'REFUSE')
  t.deepEqual(message, { type: 'REFUSE', why: 'orphan', position: bench.position.now() })
  t.is(message.position?.index, 2)
})

test('a server refuses its own join request as a cycle, both as the root and when forwarding it', (t) => {
  const root = rootBench()
  root.asked(asking('x', { id: root.self.id }))
  t.deepEqual(root.answers(), ['cycle'])
  const { bench } = childBench()
  const below = bench.addChild('below')
  bench.take()
  bench.requests.checkAsked(below, { ...checkOf('y', 5), id: bench.self.id })
  const { link, message } = sentOf(bench.take(), 'CHECK_RESULT')
  t.is(link, below)
  t.like(message, { nonce: 5, ok: false, why: 'cycle' })
})

test('a non-root server forwards a join check to its parent, and accepts only after the reply', (t) => {
  const { bench, parent } = childBench()
  bench.asked(asking('x'))
  const effects = bench.take()
  const check = sentOf(effects, 'CHECK')
  t.is(check.link, parent)
  t.like(check.message, { id: idOf('x'), name: 'x' })
  t.is(effectsOf(effects, 'send').length, 1, 'nothing was answered yet')
  const { nonce } = check.message
  bench.requests.checkAnswered({ type: 'CHECK_RESULT', nonce, ok: true, rootLineage: [], epochNumber: 6 })
  t.deepEqual(bench.answers(), ['taken in'])
  t.is(bench.terms.highest, 6)
  bench.requests.checkAnswered({ type: 'CHECK_RESULT', nonce, ok: true, rootLineage: [], epochNumber: 6 })
  t.deepEqual(bench.answers(), [], 'an answer counts once')
})

test("each hop forwards a join check with its own nonce, and replies with the sender's nonce", (t) => {
  const { bench, parent } = childBench()
  const below = bench.addChild('below')
  bench.take()
  bench.requests.checkAsked(below, checkOf('x', 70))
  bench.requests.checkAsked(below, checkOf('y', 70))
  const sent = effectsOf(bench.take(), 'send')
  t.deepEqual(
    sent.map(({ link }) => link),
    [parent, parent],
  )
  const nonces = sent.flatMap(({ message }) => (message.type === 'CHECK' ? [message.nonce] : []))
  t.is(new Set(nonces).size, 2)
  const rootLineage = [[term(2), 9]] as const
  bench.requests.checkAnswered({
    type: 'CHECK_RESULT',
    nonce: nonces[1]!,
    ok: true,
    rootLineage,
    epochNumber: 2,
  })
  const { link, message } = sentOf(bench.take(), 'CHECK_RESULT')
  t.is(link, below)
  t.deepEqual(message, { type: 'CHECK_RESULT', nonce: 70, ok: true, rootLineage, epochNumber: 2 })
})

test('an orphan refuses join checks, including those pending when it lost its parent', (t) => {
  const { bench } = childBench()
  const below = bench.addChild('below')
  bench.asked(asking('x'))
  bench.requests.checkAsked(below, checkOf('y', 8))
  bench.take()
  bench.role.search()
  bench.requests.orphaned()
  const effects = bench.take()
  t.like(sentOf(effects, 'REFUSE').message, { why: 'orphan', position: bench.position.now() })
  t.like(sentOf(effects, 'CHECK_RESULT'), {
    link: below,
    message: { nonce: 8, ok: false, why: 'orphan', position: bench.position.now() },
  })
  bench.requests.checkAsked(below, checkOf('z', 9))
  t.like(sentOf(bench.take(), 'CHECK_RESULT').message, { nonce: 9, ok: false, why: 'orphan' })
})

test('a join that the root approves is still refused if the server has become full meanwhile', (t) => {
  const { bench } = childBench()
  bench.asked(asking('x'))
  const { nonce } = sentOf(bench.take(), 'CHECK').message
  for (const name of ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h', 'i', 'j']) bench.addChild(name)
  t.true(bench.children.isFull)
  bench.take()
  bench.requests.checkAnswered({ type: 'CHECK_RESULT', nonce, ok: true, rootLineage: [], epochNumber: 1 })
  t.deepEqual(bench.answers(), ['full'])
})

test("an ancestor's refusal reaches the joining server with its reason", (t) => {
  const { bench } = childBench()
  bench.asked(asking('x'))
  const { nonce } = sentOf(bench.take(), 'CHECK').message
  bench.requests.checkAnswered({ type: 'CHECK_RESULT', nonce, ok: false, why: 'cycle', epochNumber: 1 })
  t.deepEqual(bench.answers(), ['cycle'])
})

test('a full server redirects joins to the child with the smallest subtree, counting earlier redirects', (t) => {
  const bench = new Bench({ limits: { maxChildren: 2 } })
  bench.becomeRoot()
  bench.addChild('big', 3)
  bench.addChild('small', 2)
  bench.take()
  const redirects = ['x', 'y', 'z'].map((name) => {
    bench.asked(asking(name))
    return sentOf(bench.take(), 'REFUSE').message.redirect?.name
  })
  t.deepEqual(redirects, ['small', 'big', 'small'], 'joining servers are spread over the children')
})

test('a reconnecting child replaces its old link, even if the parent is full', (t) => {
  const bench = new Bench({ limits: { maxChildren: 1 } })
  bench.becomeRoot()
  const old = bench.addChild('x')
  bench.take()
  const link = bench.asked(asking('x'))
  t.is(bench.links.get(old), undefined)
  t.deepEqual(
    [...bench.children.all()].map((child) => child.link),
    [link],
  )
  t.deepEqual(bench.answers(), ['taken in'])
})

test('a name in use is refused from another port, but counts as a restart from the same port', (t) => {
  const bench = rootBench()
  bench.addChild('x')
  bench.take()
  bench.asked(asking('x', { port: 2 }))
  bench.asked(asking('me', { id: idOf('me of another run') }))
  t.deepEqual(bench.answers(), ['taken', 'taken'], 'no other server may use our own name')
  bench.asked(asking('x'))
  t.deepEqual(bench.answers(), ['taken in'])
})

test('a root refuses join requests while it merges with another tree', (t) => {
  const bench = rootBench()
  bench.merging.isMerging = true
  bench.asked(asking('x'))
  t.deepEqual(bench.answers(), ['busy'])
})

test("a root accepts a junior root's join request, but refuses a senior root and asks to join it instead", (t) => {
  const bench = rootBench()
  bench.asked(asking('x', { root: true, length: 9 }))
  t.deepEqual(bench.answers(), ['senior'])
  t.deepEqual(bench.merging.asked, [address('x')])
  bench.merging.isJunior = false
  bench.asked(asking('y', { root: true }))
  t.deepEqual(bench.answers(), ['taken in'])
})

test('a server refuses join requests while it waits for a snapshot', (t) => {
  const bench = rootBench()
  bench.isSnapshotDue = true
  bench.asked(asking('x'))
  t.deepEqual(bench.answers(), ['busy'])
})

test('a server that has dropped entries unknown to this tree is refused, because joining would lose them', (t) => {
  const bench = rootBench()
  bench.write(['a'], 1)
  const lost = asking('x', {
    lineage: [
      [term(1), 1],
      [term(4), 8],
    ],
    base: 5,
    length: 8,
  })
  bench.asked(lost)
  t.deepEqual(bench.answers(), ['senior'])
  bench.asked({ ...lost, base: 1 })
  t.deepEqual(bench.answers(), ['taken in'], 'entries that are not dropped can be resent')
})

test('a joining server gets a snapshot if the common prefix ends before the retained log begins', (t) => {
  const bench = rootBench()
  bench.write(['a', 'a', 'a', 'a'])
  bench.log.dropTo(3)
  bench.asked(asking('x', { lineage: [[term(1), 2]], length: 2 }))
  bench.asked(asking('y', { lineage: [[term(1), 3]], length: 3 }))
  t.deepEqual(
    bench.joined.map(({ common, needsSnapshot }) => [common, needsSnapshot]),
    [
      [2, true],
      [3, false],
    ],
  )
})

test('the common log prefix is capped at the last index that may be sent to children', (t) => {
  const bench = rootBench()
  bench.write(['a', 'a', 'a', 'a'])
  bench.logEnd = 2
  bench.asked(asking('x', { lineage: [[term(1), 4]], length: 4 }))
  t.is(bench.joined[0]?.common, 2)
})

test('a join request whose link has closed gets no reply and attaches no child', (t) => {
  const { bench } = childBench()
  const link = bench.asked(asking('x'))
  const { nonce } = sentOf(bench.take(), 'CHECK').message
  bench.links.forget(link)
  bench.requests.checkAnswered({ type: 'CHECK_RESULT', nonce, ok: true, rootLineage: [], epochNumber: 1 })
  t.deepEqual(bench.take(), [])
  t.is(bench.children.count, 0)
})

test('a forwarded join check expires after 30 s, and a later reply is ignored', (t) => {
  const { bench } = childBench()
  bench.asked(asking('x'))
  const { nonce } = sentOf(bench.take(), 'CHECK').message
  const deadlineMs = bench.requests.nextDeadlineMs()!
  t.is(deadlineMs, 30_000)
  bench.time.nowMs = deadlineMs
  bench.requests.tick()
  t.is(bench.requests.nextDeadlineMs(), undefined)
  bench.requests.checkAnswered({ type: 'CHECK_RESULT', nonce, ok: true, rootLineage: [], epochNumber: 1 })
  t.deepEqual(bench.answers(), [])
})

test('a new child receives the known contacts, excluding itself', (t) => {
  const bench = rootBench()
  bench.addChild('sibling')
  bench.deadpool.met([address('far'), address('x')])
  bench.take()
  bench.asked(asking('x'))
  const { message } = sentOf(bench.take(), 'AUTHENTICATION_SUCCESS')
  t.deepEqual(
    message.contacts.map(({ name }) => name),
    [address('sibling').name, address('far').name],
  )
  t.deepEqual(message.path, [{ ...ancestor('me'), id: bench.self.id }])
})

test('a draining server redirects join requests to its parent, but a draining root accepts them', (t) => {
  const { bench } = childBench()
  bench.deadpool.pathChanged([ancestor('parent')], [])
  bench.role.drain(true)
  bench.take()
  bench.asked(asking('x'))
  t.like(sentOf(bench.take(), 'REFUSE').message, { why: 'full', redirect: address('parent') })
  const root = rootBench()
  root.role.drain(true)
  root.asked(asking('x'))
  t.deepEqual(root.answers(), ['taken in'])
})

test('joins are never redirected to a draining child, even if the parent must exceed its child limit', (t) => {
  const bench = new Bench({ limits: { maxChildren: 2 } })
  bench.becomeRoot()
  for (const [i, name] of ['small', 'big'].entries()) bench.addChild(name, 1 + i)
  const [small] = bench.children.all()
  const drains = (child: Child): void =>
    bench.children.reported(child.link, { ...bench.children.subtreeOf(child), isDraining: true })
  drains(small!)
  bench.take()
  bench.asked(asking('x'))
  t.is(sentOf(bench.take(), 'REFUSE').message.redirect?.host, 'big')
  for (const child of bench.children.all()) drains(child)
  bench.asked(asking('y'))
  t.deepEqual(bench.answers(), ['taken in'])
})
