/** Unit tests of `ParentSearch`: which servers an orphan polls, which it joins, and when it becomes root itself. */
import test from 'ava'
import { notAnHeir, type Address, type LinkId, type Position, type ServerMessageOf } from '@jwp/protocol'
import { JoinRequestBuilder } from '#dist/core/replication/tree/join-request-builder.js'
import { NamedParent } from '#dist/core/replication/tree/named-parent.js'
import { ParentSearch } from '#dist/core/replication/tree/parent-search.js'
import { PollWindows } from '#dist/core/replication/tree/poll-windows.js'
import type { BecameRoot } from '#dist/core/replication/tree/tree-listener.js'
import { address, ancestor, clock, Ground, idOf, type GroundOptions } from './support/pieces.js'
import { partial } from './support/partial.js'

/** How a fake server responds to a poll. */
type Reply =
  /** The connection is refused, or the host is unreachable. */
  | { readonly is: 'gone' | 'unreachable' }
  /** The connection does not open; or it does, and no answer comes. */
  | { readonly is: 'dialling' | 'silent' }
  /** Accepts both the probe and the join request. */
  | { readonly is: 'takes us' }
  /** Accepts the probe, but never answers the join request. */
  | { readonly is: 'hangs' }
  | { readonly is: 'denies' }
  | { readonly is: 'refuses'; readonly refusal: Omit<ServerMessageOf<'REFUSE'>, 'type'> }
  /** Accepts the probe, but redirects the join request. */
  | { readonly is: 'redirects'; readonly to: Address }

const gone: Reply = { is: 'gone' }
const dialling: Reply = { is: 'dialling' }
const silent: Reply = { is: 'silent' }
const takesUs: Reply = { is: 'takes us' }

const orphan = (position: Partial<Position>): Reply => ({
  is: 'refuses',
  refusal: {
    why: 'orphan',
    position: { epochNumber: 0, index: 0, rank: notAnHeir, id: idOf('zzz'), ...position },
  },
})

class Bench extends Ground {
  readonly replies = new Map<string, Reply>()
  /** The servers dialled, in order. In `asked`, a trailing `!` marks a join request rather than a probe. */
  readonly dialled: string[] = []
  readonly asked: string[] = []
  readonly closed: LinkId[] = []
  readonly events: { readonly event: string; readonly info?: string }[] = []
  readonly stops: { readonly exitCode: number; readonly info: string }[] = []
  readonly founded: BecameRoot[] = []
  readonly takenBy: string[] = []
  readonly named = new NamedParent({
    ...{ time: this.time, options: this.options, timers: this.timers, deadpool: this.deadpool },
    outbox: this.outbox,
  })
  readonly search = new ParentSearch(
    partial({
      quarantine: { isOn: false },
      peers: { judge: () => undefined },
      ...{
        self: this.self,
        time: this.time,
        random: this.random,
        options: this.options,
        timers: this.timers,
      },
      ...{ retry: this.retry, role: this.role, position: this.position, log: this.log, links: this.links },
      ...{ deadpool: this.deadpool, named: this.named, outbox: this.outbox },
      windows: new PollWindows({
        time: this.time,
        timers: this.timers,
        retry: this.retry,
        links: this.links,
      }),
      question: new JoinRequestBuilder(
        partial({
          options: {},
          origins: { own: () => undefined },
          ...{ self: this.self, log: this.log, children: this.children, role: this.role },
          supportedLevels: this.supportedLevels,
        }),
      ),
      supportedLevels: this.supportedLevels,
      founding: {
        found: (how) => {
          this.founded.push(how)
          this.becomeRoot()
        },
      },
      onAccepted: (link) => {
        this.takenBy.push(this.links.get(link)!.dialled!.name)
        this.search.end(link)
        this.role.attach(link, idOf('parent'))
      },
    }),
  )

  constructor(options: GroundOptions = {}) {
    super(options)
    this.write(['a'])
  }

  /** Starts a search after losing the parent on `path`. Each server responds as given in `replies`. */
  begin(path: readonly string[], heirs: readonly string[], replies: Readonly<Record<string, Reply>>): void {
    const me = { id: this.self.id, address: this.self.address }
    this.deadpool.pathChanged(
      path.map(ancestor),
      heirs.map((name) => (name === 'me' ? me : ancestor(name))),
    )
    for (const [name, reply] of Object.entries(replies)) this.replies.set(name, reply)
    this.take()
    this.search.begin({ left: undefined })
    this.settle()
  }

  /** Advances time, ticking the search at each of its deadlines. */
  pass(ms: number): void {
    const untilMs = this.time.nowMs + ms
    for (;;) {
      const nextMs = this.search.nextDeadlineMs()
      if (nextMs === undefined || nextMs > untilMs) break
      this.time.nowMs = Math.max(this.time.nowMs + 1, nextMs)
      this.search.tick()
      this.settle()
    }
    this.time.nowMs = Math.max(this.time.nowMs, untilMs)
  }

  /** Answers the search's messages until it sends no more. */
  settle(): void {
    for (let effects = this.take(); effects.length > 0; effects = this.take())
      for (const effect of effects) {
        if (effect.type === 'dial') this.#meet(effect.link, effect.address)
        else if (effect.type === 'close') this.closed.push(effect.link)
        else if (effect.type === 'report') this.events.push(effect.event)
        else if (effect.type === 'stop') this.stops.push(effect)
        else if (effect.type === 'send' && effect.message.type === 'AUTHENTICATE')
          this.#answer(effect.link, effect.message)
      }
  }

  linkTo(name: string): LinkId | undefined {
    for (const { link, dialled } of this.links.all()) if (dialled?.name === name) return link
    return undefined
  }

  #meet(link: LinkId, { name }: Address): void {
    this.dialled.push(name)
    const reply = this.replies.get(name) ?? gone
    const peer = this.links.get(link)
    if (peer === undefined || reply.is === 'dialling') return
    if (reply.is === 'gone' || reply.is === 'unreachable') {
      this.links.forget(link)
      this.search.lost(link, reply.is, `${name} is ${reply.is}`)
    } else {
      peer.open = true
      this.search.opened(link)
    }
  }

  #answer(link: LinkId, { dry }: ServerMessageOf<'AUTHENTICATE'>): void {
    const peer = this.links.get(link)
    if (peer?.dialled === undefined) return
    const { name } = peer.dialled
    this.asked.push(dry ? name : `${name}!`)
    const reply = this.replies.get(name) ?? gone
    if (reply.is === 'denies') this.search.message(peer, { type: 'AUTHENTICATION_FAIL', info: 'no' })
    else if (reply.is === 'refuses') this.search.message(peer, { type: 'REFUSE', ...reply.refusal })
    else if (reply.is === 'takes us' || reply.is === 'hangs' || reply.is === 'redirects') {
      if (dry) this.search.message(peer, { type: 'REFUSE', why: 'rooted' })
      else if (reply.is === 'takes us') this.search.message(peer, success)
      else if (reply.is === 'redirects')
        this.search.message(peer, { type: 'REFUSE', why: 'full', redirect: reply.to })
    }
  }
}

const success: ServerMessageOf<'AUTHENTICATION_SUCCESS'> = {
  ...{ type: 'AUTHENTICATION_SUCCESS', id: idOf('parent'), path: [], succession: [], rootLineage: [] },
  ...{ epochNumber: 1, everywhere: 0, contacts: [], clock, you: address('me') },
}

test('an orphan probes all known servers at once: ancestors, heirs and contacts', (t) => {
  const bench = new Bench({ contacts: [address('far')], disk: {} })
  const all = ['parent', 'root', 'heir', 'far']
  bench.begin(['parent', 'root'], ['heir'], Object.fromEntries(all.map((name) => [name, silent])))
  t.deepEqual(bench.dialled, all)
  t.deepEqual(bench.asked, all, 'each server gets only a probe')
})

test('an orphan joins the server that accepts its probe, and closes its other links', (t) => {
  const bench = new Bench()
  bench.begin(['root'], ['me', 'h'], { root: gone, h: takesUs })
  t.deepEqual(bench.asked, ['h', 'h!'])
  t.deepEqual(bench.takenBy, ['h'])
  t.not(bench.linkTo('h'), undefined)
  t.is([...bench.links.all()].length, 1)
  t.is(bench.search.nextDeadlineMs(), undefined, 'the search is over')
})

test('an heir joins the first willing server, while a deeper orphan waits briefly for nearer ancestors', (t) => {
  const heir = new Bench()
  heir.begin(['root'], ['me', 'h'], { root: silent, h: takesUs })
  t.deepEqual(heir.takenBy, ['h'])

  const below = new Bench({ timing: { nearerAncestorMs: 100 } })
  below.begin(['parent', 'grandparent', 'root'], [], { parent: gone, grandparent: dialling, root: takesUs })
  t.deepEqual(below.takenBy, [], 'the grandparent may still answer')
  below.pass(99)
  t.deepEqual(below.takenBy, [])
  below.pass(1)
  t.deepEqual(below.takenBy, ['root'])
})

test('in strict mode, an overestimated latency does not keep an heir from its new root for a whole poll', (t) => {
  const bench = new Bench({ timing: { attachTimeoutMs: 400 } })
  bench.links.slowestLatencyMs = () => 50
  Object.assign(bench.search['needs'], {
    strict: {
      availability: { serverReached: () => undefined },
      blockedRoot: { mayResume: () => false },
      takeover: { judge: () => undefined },
    },
  })
  bench.begin(['root'], ['h', 'me'], { root: silent, h: orphan({ epochNumber: 9 }) })
  bench.replies.set('h', takesUs)
  t.is(bench.timers.attachTimeoutMs(), 1_200)
  bench.pass(950)
  t.deepEqual(bench.takenBy, ['h'])
})

test('a join request may take as long as the poll of a near server with a distant root did', (t) => {
  const bench = new Bench({ timing: { attachTimeoutMs: 400 } })
  bench.begin(['near', 'root'], [], { near: silent })
  bench.retry.ranOut(address('near'))
  const peer = bench.links.get(bench.linkTo('near')!)!
  bench.pass(700)
  bench.retry.answered(address('near'))
  bench.search.message(peer, { type: 'REFUSE', why: 'rooted' })
  bench.settle()
  bench.pass(700)
  bench.search.message(peer, success)
  t.deepEqual(bench.takenBy, ['near'])
})

test('an ancestor that accepts the connection has the whole poll to answer, but the lost parent does not', (t) => {
  const timing = { nearerAncestorMs: 100, attachTimeoutMs: 400 }
  const busy = new Bench({ timing })
  busy.begin(['parent', 'root'], ['h'], { parent: gone, root: silent, h: takesUs })
  busy.pass(399)
  t.deepEqual(busy.takenBy, [])
  busy.pass(1)
  t.deepEqual(busy.takenBy, ['h'])

  const stalled = new Bench({ timing })
  stalled.begin(['parent', 'root'], [], { parent: silent, root: takesUs })
  stalled.pass(100)
  t.deepEqual(stalled.takenBy, ['root'])
})

test('an orphan joins a nearer ancestor that answers in time', (t) => {
  const bench = new Bench({ timing: { nearerAncestorMs: 100 } })
  bench.begin(['parent', 'grandparent', 'root'], [], { parent: gone, grandparent: silent, root: takesUs })
  bench.pass(50)
  bench.replies.set('grandparent', takesUs)
  const link = bench.linkTo('grandparent')!
  bench.search.message(bench.links.get(link)!, { type: 'REFUSE', why: 'rooted' })
  bench.settle()
  t.deepEqual(bench.takenBy, ['grandparent'])
})

test('an heir takes over only after two polls with the same result', (t) => {
  const bench = new Bench()
  bench.begin(['root'], ['me', 'h'], { root: silent, h: gone })
  t.deepEqual(bench.founded, [], 'the root is connected, and not yet given up')
  const link = bench.linkTo('root')!
  bench.replies.set('root', silent)
  bench.links.forget(link)
  bench.search.lost(link, 'gone', 'it broke')
  bench.settle()
  t.deepEqual(bench.dialled, ['root', 'h', 'root', 'h'], 'a favourable poll is repeated at once')
  t.deepEqual(bench.founded, [])
  const again = bench.linkTo('root')!
  bench.links.forget(again)
  bench.search.lost(again, 'gone', 'it broke')
  bench.settle()
  t.deepEqual(bench.founded, [{ isCertainlyAlone: true }])
  t.is(bench.search.nextDeadlineMs(), undefined)
})

test('a different result in the second poll causes a third poll', (t) => {
  const bench = new Bench()
  bench.begin(['root'], ['me', 'h'], { root: gone, h: silent })
  t.deepEqual(bench.founded, [], 'h is connected but silent')
  const answer = {
    type: 'REFUSE',
    why: 'orphan',
    position: { ...bench.position.now(), rank: 1, id: idOf('h') },
  } as const
  bench.search.message(bench.links.get(bench.linkTo('h')!)!, answer)
  bench.replies.set('h', gone)
  bench.settle()
  t.deepEqual(bench.founded, [{ isCertainlyAlone: true }])
  t.deepEqual(
    bench.dialled.filter((name) => name === 'h'),
    ['h', 'h', 'h'],
    'an orphan, then gone, then gone again',
  )
})

test('an heir never takes over while a better-ranked orphan exists', (t) => {
  const bench = new Bench()
  bench.begin(['root'], ['h', 'me'], { root: gone, h: orphan({ epochNumber: 1, index: 5, rank: 0 }) })
  bench.pass(60_000)
  t.deepEqual(bench.founded, [])
  t.true(bench.dialled.length > 100, 'it goes on asking')
})

test('an heir waits for another heir that is connected and silent', (t) => {
  const bench = new Bench({ timing: { graceMs: 2_000 } })
  bench.begin(['root'], ['me', 'h'], { root: gone, h: silent })
  bench.pass(5_900)
  t.deepEqual(bench.founded, [], 'it may be about to found the next tree')
  bench.pass(2_000)
  t.deepEqual(bench.founded, [{ isCertainlyAlone: false }], 'but not for ever')
})

test('an heir does not wait for far contacts whose connection does not open', (t) => {
  const bench = new Bench({ contacts: [address('far')], disk: {}, timing: { pollMinMs: 50 } })
  bench.begin(['root'], ['me', 'h'], { root: gone, h: gone, far: dialling })
  bench.pass(49)
  t.is(bench.dialled.filter((name) => name === 'root').length, 1)
  bench.pass(150)
  t.deepEqual(bench.founded, [{ isCertainlyAlone: false }], 'the far contact may still be alive')
})

test('an orphan that was not an heir becomes root only after the grace period, if no heir is left', (t) => {
  const bench = new Bench({ timing: { graceMs: 2_000 } })
  bench.begin(['parent', 'root'], ['h'], { parent: gone, root: gone, h: gone })
  bench.pass(1_999)
  t.deepEqual(bench.founded, [])
  bench.pass(500)
  t.deepEqual(bench.founded, [{ isCertainlyAlone: true }])
})

test('an orphan with an empty log waits beyond the grace period before becoming root', (t) => {
  const bench = new Bench({ timing: { graceMs: 2_000, freshAloneMs: 10_000 } })
  bench.log.truncateTo(0)
  bench.begin(['parent', 'root'], [], { parent: gone, root: gone })
  bench.pass(11_900)
  t.deepEqual(bench.founded, [])
  bench.pass(500)
  t.is(bench.founded.length, 1)
})

test('a leaving server never becomes root, but keeps searching for a parent', (t) => {
  const bench = new Bench()
  bench.role.leave()
  bench.begin(['root'], ['me', 'h'], { root: gone, h: gone })
  bench.pass(10_000)
  t.deepEqual(bench.founded, [])
  bench.replies.set('h', takesUs)
  bench.pass(100)
  t.deepEqual(bench.takenBy, ['h'])
})

test('a parent that left gracefully is not polled', (t) => {
  const bench = new Bench()
  bench.deadpool.pathChanged([ancestor('parent'), ancestor('root')], [])
  bench.take()
  bench.search.begin({ left: address('parent') })
  bench.settle()
  t.deepEqual(bench.dialled, ['root'])
})

test('an orphan follows the redirect of a full server', (t) => {
  const bench = new Bench()
  bench.begin(['root'], [], {
    root: { is: 'redirects', to: address('x') },
    x: { is: 'redirects', to: address('y') },
    y: takesUs,
  })
  t.deepEqual(bench.asked, ['root', 'root!', 'x!', 'y!'])
  t.deepEqual(bench.takenBy, ['y'])
})

test('an orphan gives up on a redirect loop', (t) => {
  const bench = new Bench()
  const there: Reply = { is: 'redirects', to: address('root') }
  bench.begin(['root'], [], { root: there })
  t.is(bench.asked.filter((name) => name === 'root!').length, 17, 'the first, and 16 redirects')
  t.deepEqual(
    bench.events.map(({ event }) => event).filter((event) => event === 'refused'),
    ['refused'],
  )
})

test('an unanswered join request times out, and all servers are polled again', (t) => {
  const bench = new Bench({ timing: { attachTimeoutMs: 400 } })
  bench.begin(['root'], ['me', 'h'], { root: gone, h: { is: 'hangs' } })
  const link = bench.linkTo('h')!
  bench.pass(399)
  t.deepEqual(bench.asked, ['h', 'h!'])
  bench.pass(1)
  t.true(bench.closed.includes(link))
  bench.replies.set('h', takesUs)
  bench.pass(100)
  t.deepEqual(bench.asked, ['h', 'h!', 'h', 'h!'])
  t.deepEqual(bench.takenBy, ['h'])
})

test('an unexpected AUTHENTICATION_SUCCESS does not attach the orphan', (t) => {
  const bench = new Bench()
  bench.begin(['root'], ['me', 'h'], { root: silent, h: silent })
  const peer = bench.links.get(bench.linkTo('root')!)!
  t.is(bench.search.message(peer, success), 'unexpected AUTHENTICATION_SUCCESS')
  t.deepEqual(bench.takenBy, [])
})

test('a connection that has not opened when the poll ends is kept for the next one', (t) => {
  const bench = new Bench({ timing: { attachTimeoutMs: 400 } })
  bench.begin(['parent', 'root'], [], { parent: gone, root: dialling })
  // After a timeout, the next connection attempt may outlast a poll.
  bench.retry.ranOut(address('root'))
  bench.pass(500)
  t.true(bench.dialled.filter((name) => name === 'parent').length > 1, 'polls have ended meanwhile')
  t.is(bench.dialled.filter((name) => name === 'root').length, 1)
})

test('an answer that arrives after its poll has ended counts in the next poll', (t) => {
  const bench = new Bench({ timing: { attachTimeoutMs: 400 } })
  bench.begin(['parent', 'root'], [], { parent: gone, root: silent })
  bench.retry.ranOut(address('root'))
  bench.pass(400)
  bench.replies.set('root', takesUs)
  bench.search.message(bench.links.get(bench.linkTo('root')!)!, { type: 'REFUSE', why: 'rooted' })
  bench.pass(100)
  t.deepEqual(bench.takenBy, ['root'])
  t.is(bench.dialled.filter((name) => name === 'root').length, 1)
})

test('repeatedly losing parents at once increases the search delay, and a long attachment does not', (t) => {
  const bench = new Bench({ timing: { retryMs: 20 } })
  const waits = [10, 10, 10, 10, 1_000].map((stayedMs) => {
    bench.search.stayed(stayedMs)
    bench.search.begin({ left: undefined })
    const waitMs = bench.search.nextDeadlineMs()! - bench.time.nowMs
    bench.search.end(undefined)
    bench.take()
    bench.time.nowMs += 10_000
    return waitMs - bench.options.timing.timeBeforeReconnectMs
  })
  const [, first, second, third] = waits
  t.true(first! < second! && second! < third!, String(waits))
})

test('after a cycle in its path, an orphan waits three retry intervals before searching', (t) => {
  const bench = new Bench({ timing: { retryMs: 20 } })
  bench.deadpool.pathChanged([ancestor('root')], [])
  bench.search.backOff()
  bench.search.begin({ left: undefined })
  bench.settle()
  t.deepEqual(bench.dialled, [])
  t.is(bench.search.nextDeadlineMs(), 60)
  bench.pass(60)
  t.deepEqual(bench.dialled, ['root'])
})

test('a server exits if its configured parent rejects its secret, but only skips other servers that do', (t) => {
  const told = new Bench({ remote: address('r') })
  told.begin([], [], { r: { is: 'denies' } })
  t.deepEqual(
    told.stops.map(({ exitCode, info }) => [exitCode, info]),
    [[4, 'r:1 refused this server: no']],
  )
  const other = new Bench()
  other.begin(['root'], ['me', 'h'], { root: gone, h: { is: 'denies' } })
  t.deepEqual(other.stops, [])
  t.is(other.founded.length, 1)
})

test('a server whose name is in use waits for its previous process to time out, and then exits with an error', (t) => {
  const timing = { silenceLimitMs: 1_000, attachTimeoutMs: 400 }
  const bench = new Bench({ remote: address('r'), timing })
  bench.begin([], [], { r: { is: 'refuses', refusal: { why: 'taken' } } })
  bench.pass(1_300)
  t.deepEqual(bench.stops, [])
  t.deepEqual(
    bench.events.filter(({ event }) => event === 'parent-unreachable').map(({ info }) => info),
    ['the name me is in use in that cluster'],
    'reported once',
  )
  bench.pass(300)
  t.is(bench.stops[0]?.exitCode, 4)
})

test('a server whose name is in use founds no cluster of its own while a long heartbeat timeout runs', (t) => {
  const bench = new Bench({ remote: address('r'), timing: { silenceLimitMs: 30_000 } })
  bench.begin([], [], { r: { is: 'refuses', refusal: { why: 'taken' } } })
  bench.pass(31_000)
  t.deepEqual(bench.founded, [])
  t.is(bench.stops[0]?.exitCode, 4)
})

test('the configured parent is preferred to other willing servers', (t) => {
  const bench = new Bench({ remote: address('r'), contacts: [address('x')], disk: {} })
  bench.begin([], [], { r: silent, x: takesUs })
  t.deepEqual(bench.takenBy, [])
  bench.replies.set('r', takesUs)
  bench.search.message(bench.links.get(bench.linkTo('r')!)!, { type: 'REFUSE', why: 'rooted' })
  bench.settle()
  t.deepEqual(bench.takenBy, ['r'])
})
