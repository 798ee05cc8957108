/** Unit tests of `Login`: preconditions, the success reply and refusals. */
import { createHash } from 'node:crypto'
import test from 'ava'
import type { Lineage, PublisherId, RegisterBody, ServerCommand } from '@jwp/protocol'
import { asPublisherId, asSessionToken, publisherOf, sessionIdOf } from '@jwp/protocol'
import type { Credentials } from '#dist/core/broker/logins/authentication.js'
import { Login } from '#dist/core/broker/logins/login.js'
import { MemberRights } from '#dist/core/broker/accounts/member-rights.js'
import { NumberedSessions } from '#dist/core/broker/logins/numbered-sessions.js'
import { Welcome } from '#dist/core/broker/logins/welcome.js'
import type { ClientState } from '#dist/core/broker/common/client-state.js'
import { InvalidCommand } from '#dist/core/broker/common/invalid-command.js'
import { loginRequestOf } from '#dist/core/protocols/json-lines/login-shape.js'
import { Decisions } from '#dist/core/broker/sessions/decisions.js'
import { Sessions } from '#dist/core/broker/sessions/sessions.js'
import { queueLimitEntries } from '#dist/core/broker/publishing/backpressure.js'
import type { PlaceRequest } from '#dist/core/broker/placement/capacity.js'
import type { User } from '#dist/core/broker/accounts/directory.js'
import type { Backlog } from '#dist/core/broker/durable/backlog.js'
import { emptyHistory } from './support/empty-history.js'
import {
  address,
  clientState,
  effectsOf,
  Ground,
  platform,
  term,
  type GroundOptions,
} from './support/pieces.js'
import { partial } from './support/partial.js'

/** A session id must differ between users without revealing the user, so these tests use a real hash. */
const hashing = { sha256Hex: (text: string): string => createHash('sha256').update(text).digest('hex') }

const unlimited = { whyNot: () => undefined }

class Bench extends Ground {
  /** Calls to the mocked collaborators, in order. */
  readonly told: string[] = []
  readonly commit = { applied: 0 }
  readonly fullQueue = { size: 0 }
  isBlocked = false
  guardSays: string | undefined
  owner: RegisterBody | undefined
  heard: RegisterBody | undefined
  /** Pending requests to the mocks, which the test answers. */
  credentials: Credentials | undefined
  place: PlaceRequest | undefined
  whenLogged: ((backlog: Backlog) => void) | undefined
  caughtUp: (() => void) | undefined
  waitsFor: Lineage | undefined
  hasPlace = true
  hasRoomForDevice = true
  /** The local client that holds the requested session. */
  holder: ClientState | undefined
  /** Each client's confirmed log index, as stored on this server's disk. */
  readonly cursors = new Map<PublisherId, number>()
  /** Last logged sequence number per publisher. The default is 4. */
  readonly numbers = new Map<PublisherId, number>()
  readonly decisions = new Decisions({
    time: this.time,
    readFlow: { pause: () => undefined, resume: () => undefined },
  })
  readonly numbered = new NumberedSessions(
    partial({
      platform: hashing,
      sessions: {
        appliedNumber: (publisher) => this.numbers.get(publisher) ?? 4,
        bind: () => this.told.push('bind the session'),
        holderOf: () => this.holder,
      },
      log: { has: () => true },
      expiredPublishers: { lastNumberOf: () => 0, mayLackAfter: () => false },
      takeovers: { end: ({ id }) => this.told.push(`end ${id}`), resumed: () => 9 },
      acknowledgements: { begin: (_, expect) => this.told.push(`expect ${expect}`) },
    }),
  )
  readonly directory = {
    heldSince: () => 0,
    banOf: () => undefined,
    find: (): User | undefined =>
      this.owner && { ...this.owner, account: this.owner.salt, ban: undefined, index: 1 },
  }
  readonly welcome = new Welcome(
    partial({
      ...emptyHistory(this.log),
      directory: this.directory,
      ...{
        self: this.self,
        log: this.log,
        commit: this.commit,
        numbered: this.numbered,
        outbox: this.outbox,
      },
      options: this.options,
      decisions: this.decisions,
      cursors: { of: (publisher) => this.cursors.get(publisher) },
      presence: { at: 0, online: function* () {}, row: () => undefined },
      acknowledgements: { positionsOf: () => [] },
      tracker: { begins: (_, at) => this.told.push(`begins at ${at}`) },
      subscribing: { begin: (_, filters) => this.told.push(`subscribe to ${filters.join(' ')}`) },
      durableSubscriptions: { of: () => [] },
      forgottenDevices: { missedBy: () => 0 },
      clientWindows: { begin: () => undefined },
      connectionLog: { describe: ({ member }: ClientState) => ({ username: member!.username }) },
      ownRules: { begin: () => undefined },
      presenceRights: { begin: () => true },
      loginEnds: { begin: () => undefined, expiryOf: () => ({}) },
      streams: {
        position: () => undefined,
        join: (_, { after, format }) => this.told.push(`deliver ${format} after ${after}`),
      },
      serverList: { current: () => [] },
      balance: { arrived: (_, { goesOn }) => this.told.push(goesOn ? 'goes on' : 'is new') },
    }),
  )
  readonly login = new Login(
    partial({
      ...{ time: this.time, options: this.options, decisions: this.decisions, queue: this.fullQueue },
      ...{ numbered: this.numbered, welcome: this.welcome, log: this.log, outbox: this.outbox },
      streams: { isBlocked: () => this.isBlocked },
      loginGuard: {
        whyNot: () => this.guardSays,
        succeeded: () => undefined,
        failed: (_, username, isThere) =>
          this.told.push(`failed at ${isThere ? 'a known' : 'an unknown'} name, ${username}`),
      },
      authentication: {
        whyNot: () => undefined,
        isProven: () => false,
        check: (credentials) => (this.credentials = credentials),
      },
      outsideAccounts: { decide: () => false, check: () => undefined, admit: () => undefined },
      tickets: { announce: () => undefined, rowOf: (ticket, { username }) => [username, ticket] },
      loads: { hasCaughtUp: () => true },
      presence: { row: () => undefined, hasRoomFor: () => this.hasRoomForDevice },
      quotas: { connections: unlimited, connectionMemory: unlimited, devices: unlimited },
      connectionUsage: { replacedBy: () => undefined, loggedIn: () => undefined },
      capacity: {
        ask: (request) => {
          this.place = request
          if (this.hasPlace) request.admit()
        },
      },
      sessions: Object.assign(new Sessions({ outbox: this.outbox, platform, listeners: [] }), {
        close: ({ id }: ClientState) => this.told.push(`close ${id}`),
      }),
      tracker: {
        arrive: (_, username, { again, whenLogged } = {}) => {
          this.told.push(`${username} comes${again === true ? ' again' : ''}`)
          this.whenLogged = whenLogged
        },
        leave: () => undefined,
      },
      catchingUp: {
        wait: (_client, lineage, _decide, go) => {
          this.waitsFor = lineage
          this.caughtUp = go
        },
      },
      registration: { enterAgain: ({ username }) => this.told.push(`enter ${username} again`) },
      directory: this.directory,
      memberRights: new MemberRights({
        directory: this.directory,
        amendments: { rowOf: () => undefined },
      }),
      provisional: { find: () => this.heard },
    }),
  )

  /** Starts a login with these fields. */
  begin(fields: Readonly<Record<string, unknown>>, client: ClientState = clientState(1)): ClientState {
    this.login.begin(client, loginRequestOf(fields))
    return client
  }

  answers(): ServerCommand[] {
    return effectsOf(this.take(), 'send-to-client').map(({ command }) => command)
  }
}

const account = (verifier: string): RegisterBody => ({ username: 'ann', salt: '00', verifier })
const ann = { username: 'ann', secret: 'pw' }
/** Proof that the credentials are correct. */
const proof = { verifier: 'v', account: '00' }

test('an anonymous login succeeds at once, without a secret check', (t) => {
  const bench = new Bench()
  bench.commit.applied = 7
  const client = bench.begin({ username: 'anonymous', secret: 'whatever' })
  bench.caughtUp!()
  t.is(bench.credentials, undefined)
  t.like(bench.answers()[0], { command: 'LOGIN_SUCCESS', info: 'logged in as user anonymous' })
  t.is(client.member?.secret, undefined)
  t.deepEqual(bench.told, ['deliver plain after 7', 'begins at 7', 'is new'])
})

test('a named login succeeds only once its secret is verified, it is admitted and its entry is in the log', (t) => {
  const bench = new Bench()
  bench.hasPlace = false
  const client = bench.begin(ann)
  t.is(bench.place, undefined, 'no slot is requested before the secret is verified')
  bench.owner = account('v')
  bench.credentials!.right(proof)
  t.deepEqual(bench.told, [], 'the login waits for a slot')
  bench.place!.admit()
  t.deepEqual(bench.told.splice(0), ['ann comes'])
  t.deepEqual([bench.answers(), client.member], [[], undefined], 'the login entry must be logged first')
  bench.whenLogged!({ after: 3, skippedRanges: [] })
  t.like(bench.answers()[0], { command: 'LOGIN_SUCCESS', info: 'logged in as user ann' })
  t.deepEqual(client.member, { username: 'ann', secret: 'pw', ...proof })
  t.deepEqual(bench.told, ['deliver plain after 3', 'begins at 3', 'is new'])
  t.is(bench.decisions.of(client), undefined, 'later commands are no longer held back')
})

test('a wrong secret gets an error, counts as a failed attempt and closes the connection', (t) => {
  const bench = new Bench()
  const client = bench.begin(ann)
  bench.credentials!.failed(true)
  bench.credentials!.refused({ code: 'bad-credentials', info: 'wrong secret' })
  t.deepEqual(bench.answers(), [{ command: 'LOGIN_FAILED', info: 'wrong secret', code: 'bad-credentials' }])
  t.deepEqual(bench.told, ['failed at a known name, ann', 'close 1'])
  t.is(client.member, undefined)
})

test('an undecidable login gets an error and does not count as a failed attempt', (t) => {
  const bench = new Bench()
  bench.begin(ann)
  bench.credentials!.undecided('the cluster is recovering from a failure')
  t.deepEqual(bench.answers(), [
    {
      command: 'LOGIN_FAILED',
      info: 'not decided: the cluster is recovering from a failure, try again',
      code: 'unavailable',
    },
  ])
  t.deepEqual(bench.told, ['close 1'])
})

test('a login that the cluster does not decide in time fails, and a late answer is ignored', (t) => {
  const bench = new Bench({ timing: { decideWithinMs: 10_000 } })
  const client = bench.begin(ann)
  t.true(bench.credentials!.isAlive())
  bench.time.nowMs = 10_000
  bench.decisions.tick()
  const [answer] = bench.answers()
  t.deepEqual(answer, {
    command: 'LOGIN_FAILED',
    info: 'not decided: the cluster did not answer within 10000 ms, try again',
    code: 'unavailable',
  })
  // Closing the connection cancels its pending login.
  bench.decisions.clientLeft(client)
  t.false(bench.credentials!.isAlive())
})

test('a login without a secret, or for a throttled name, causes no secret check', (t) => {
  const bench = new Bench()
  bench.begin({ username: 'ann' })
  bench.guardSays = 'too many failed logins'
  bench.begin(ann)
  t.is(bench.credentials, undefined)
  t.deepEqual(bench.answers(), [
    { command: 'LOGIN_FAILED', info: 'ann needs a secret to log in', code: 'bad-credentials' },
    { command: 'LOGIN_FAILED', info: 'not decided: too many failed logins', code: 'unavailable' },
  ])
})

test('a malformed login causes no secret check', (t) => {
  const bench = new Bench()
  for (const wrong of [{ resume: 7 }, { ackLevel: 'soon' }, { features: 'resume' }])
    t.throws(() => bench.begin({ ...ann, ...wrong }), { instanceOf: InvalidCommand })
  bench.isBlocked = true
  t.throws(() => bench.begin(ann), { message: 'too many pending requests: read the responses first' })
  t.is(bench.credentials, undefined)
})

test('a login fails if no server has capacity', (t) => {
  const bench = new Bench()
  bench.hasPlace = false
  const client = bench.begin(ann)
  bench.credentials!.right(proof)
  bench.place!.refuse('all servers are full')
  t.deepEqual(bench.answers(), [
    { command: 'LOGIN_FAILED', info: 'not decided: all servers are full', code: 'unavailable' },
  ])
  t.is(client.member, undefined)
})

test('a redirected plain client first gets a login success; a client that asked for features does not', (t) => {
  for (const [fields, told] of [
    [{}, ['LOGIN_SUCCESS']],
    [{ features: ['resume'] }, []],
  ] as const) {
    const bench = new Bench()
    bench.hasPlace = false
    bench.begin({ username: 'anonymous', ...fields })
    bench.place!.sendOn()
    t.deepEqual(
      bench.answers().map(({ command }) => command),
      told,
    )
  }
})

test('a cluster that is too slow admits no client', (t) => {
  const bench = new Bench()
  bench.fullQueue.size = queueLimitEntries
  bench.begin(ann)
  bench.credentials!.right(proof)
  t.deepEqual(bench.answers(), [
    {
      command: 'LOGIN_FAILED',
      info: 'not decided: the cluster is overloaded, try again',
      code: 'unavailable',
    },
  ])
})

test('a login is refused if the log gives its name to another account before ordering it', (t) => {
  const bench = new Bench()
  bench.begin(ann)
  bench.credentials!.right(proof)
  bench.owner = account('of another')
  bench.whenLogged!({ after: 3, skippedRanges: [] })
  t.deepEqual(bench.answers(), [
    {
      command: 'LOGIN_FAILED',
      info: 'not decided: the account ann has just changed, try again',
      code: 'unavailable',
    },
  ])
})

test('an account that other servers verified but the log lacks is appended again', (t) => {
  const bench = new Bench()
  bench.heard = account('v')
  bench.begin(ann)
  bench.credentials!.right(proof)
  bench.told.splice(0)
  bench.whenLogged!({ after: 0, skippedRanges: [] })
  t.is(bench.told[0], 'enter ann again')
})

test('a client that asks for a session gets one, with the next expected message id', (t) => {
  const bench = new Bench()
  const client = bench.begin({ ...ann, features: ['ack', 'resume'], ackLevel: 'logged' })
  bench.owner = account('v')
  bench.credentials!.right(proof)
  bench.whenLogged!({ after: 0, skippedRanges: [] })
  t.like(bench.answers()[0], {
    ...{ command: 'LOGIN_SUCCESS', session: client.freshToken, expect: 5, features: ['ack', 'resume'] },
  })
  t.is(client.session?.ackLevel, 'logged')
  t.true(bench.told.includes('bind the session') && bench.told.includes('expect 5'))
})

test('backlog messages that the retention dropped are counted and reported at login', (t) => {
  const bench = new Bench()
  bench.write(['a', 'a', 'a', 'a', 'a'])
  bench.log.dropTo(4)
  bench.begin(ann)
  bench.owner = account('v')
  bench.credentials!.right(proof)
  bench.whenLogged!({ after: 1, skippedRanges: [] })
  t.like(bench.answers()[0], {
    info: 'logged in as user ann, missed 3 activities that are past retention',
    missed: 3,
  })
  t.true(bench.told.includes('deliver plain after 4'))
})

const token = asSessionToken('ab'.repeat(16))
/** The `resume` field for a session that belongs to this user. */
const resume = (username: string, lineage?: Lineage) => ({
  session: token,
  publisher: publisherOf(sessionIdOf(token, username, hashing), undefined),
  ...(lineage === undefined ? {} : { lineage }),
})

/** A cluster whose log is `a a a`, applied up to the second entry. */
function withLog(options: GroundOptions = {}): Bench {
  const bench = new Bench(options)
  bench.write(['a', 'a', 'a'])
  bench.commit.applied = 2
  bench.owner = account('v')
  return bench
}

test('a client that presents a position resumes after it, once this server has reached it', (t) => {
  const bench = withLog()
  const seen = resume('ann', [[term(1), 1]])
  bench.numbers.set(seen.publisher, 6)
  const client = bench.begin({ ...ann, features: ['ack', 'resume'], resume: seen })
  bench.credentials!.right(proof)
  t.deepEqual(bench.waitsFor, [[term(1), 1]])
  t.deepEqual(bench.answers(), [], 'perhaps this server knows less of the log than the client')
  bench.caughtUp!()
  t.like(bench.answers()[0], {
    ...{ command: 'LOGIN_SUCCESS', session: token, publisher: seen.publisher, expect: 7, at: 1 },
    lineage: [[term(1), 1]],
  })
  t.is(client.session?.stamp, 9, 'the resume stamp decides between two holders')
  // The client states its own position, so no backlog is started for it.
  t.deepEqual(bench.told, [
    'ann comes again',
    'bind the session',
    'expect 7',
    'deliver positioned after 1',
    'goes on',
  ])
})

test('a client whose history diverges from the log resumes at the point of divergence', (t) => {
  const bench = withLog()
  bench.write(['a'], 2)
  bench.commit.applied = 4
  const seen: Lineage = [
    [term(1), 2],
    [term(2, 'other'), 9],
  ]
  bench.begin({ username: 'anonymous', features: ['resume'], resume: resume('anonymous', seen) })
  bench.caughtUp!()
  t.like(bench.answers()[0], { at: 2, lineage: [[term(1), 2]] })
  t.true(bench.told.includes('deliver positioned after 2'))
})

test('a client with a session but no position resumes after its last confirmation here', (t) => {
  const bench = withLog()
  const seen = resume('ann')
  bench.cursors.set(seen.publisher, 2)
  bench.begin({ ...ann, features: ['ack', 'resume'], resume: seen })
  bench.credentials!.right(proof)
  t.is(bench.caughtUp, undefined, 'the client is announced as a new login')
  bench.told.splice(0)
  bench.whenLogged!({ after: 1, skippedRanges: [] })
  t.like(bench.answers()[0], { session: token, at: 2 })
  t.deepEqual(bench.told, [
    'bind the session',
    'expect 5',
    'deliver positioned after 2',
    'begins at 2',
    'goes on',
  ])
})

test('a confirmation is capped at the index that this server has applied', (t) => {
  const bench = withLog()
  const seen = resume('anonymous')
  bench.cursors.set(seen.publisher, 3)
  bench.begin({ username: 'anonymous', features: ['resume'], resume: seen })
  bench.caughtUp!()
  t.like(bench.answers()[0], { at: 2 })
})

test('a session that was given to another user is refused', (t) => {
  for (const publisher of [resume('bob').publisher, asPublisherId('somebody')]) {
    const bench = withLog()
    const client = bench.begin({ ...ann, features: ['resume'], resume: { ...resume('ann'), publisher } })
    bench.credentials!.right(proof)
    t.deepEqual(bench.answers(), [
      { command: 'LOGIN_FAILED', info: 'that session belongs to another client', code: 'bad-session' },
    ])
    t.deepEqual(bench.told, ['close 1'], 'the login is not announced')
    t.deepEqual([client.member, client.session], [undefined, undefined])
  }
})

test('a session is taken from another local connection before the new client is announced', (t) => {
  const bench = withLog()
  bench.holder = clientState(7)
  bench.hasPlace = false
  bench.begin({ ...ann, features: ['ack'], resume: resume('ann') })
  bench.credentials!.right(proof)
  t.is(bench.place!.replaces, bench.holder, 'the client reuses the slot of the connection that it replaces')
  bench.told.splice(0)
  bench.place!.admit()
  t.deepEqual(bench.told, ['end 7', 'ann comes'])
})

test('a connection that takes the session while the login waits for the log is closed too', (t) => {
  const bench = withLog()
  bench.begin({ username: 'anonymous', features: ['resume'], resume: resume('anonymous', [[term(1), 1]]) })
  t.deepEqual(bench.told, [])
  bench.holder = clientState(7)
  bench.caughtUp!()
  t.deepEqual(bench.told.slice(0, 2), ['end 7', 'bind the session'])
})

test('a session held at another server is resumed with its message ids while that holder still publishes', (t) => {
  const bench = withLog()
  const seen = resume('ann', [[term(1), 2]])
  const client = bench.begin({ ...ann, features: ['ack', 'resume'], resume: seen, holder: 'laptop' })
  bench.credentials!.right(proof)
  bench.caughtUp!()
  const [answer] = bench.answers()
  const { session } = client
  t.is(session?.token, token)
  // A named holder gets its own publisher id, so the other holder's messages are never mistaken for its own.
  t.not(session?.publisher, seen.publisher)
  t.is(session?.publisher, publisherOf(session!.id, session!.mark))
  t.like(answer, { session: token, publisher: session?.publisher, expect: 5 })
  t.is(session?.stamp, 9)
})

test('a client with a session cannot become another user', (t) => {
  const bench = withLog()
  const client = bench.begin({ username: 'anonymous', features: ['ack'] })
  bench.caughtUp!()
  t.throws(() => bench.begin(ann, client), {
    instanceOf: InvalidCommand,
    message: 'a session with message ids belongs to one user: log out first',
  })
  t.is(client.member?.username, 'anonymous')
})

test('a repeated login as the same user keeps its position and is not announced', (t) => {
  const bench = withLog()
  const client = bench.begin({ username: 'anonymous', features: ['ack'] })
  bench.caughtUp!()
  bench.told.splice(0)
  bench.take()
  bench.begin({ username: 'anonymous' }, client)
  t.like(bench.answers()[0], { command: 'LOGIN_SUCCESS', features: ['ack'], expect: 5 })
  t.deepEqual(bench.told, [])
})

test('a client from another machine makes a server with a loopback name warn, once', (t) => {
  const fromElsewhere = (id: number): ClientState => ({ ...clientState(id), reachedAt: 'jwp.lan' })
  const warnings = (host: string, ...clients: ClientState[]): string[] => {
    const bench = new Bench({ self: { ...address('me'), host } })
    for (const client of clients) {
      bench.begin({ username: 'anonymous' }, client)
      bench.caughtUp!()
    }
    return effectsOf(bench.take(), 'report')
      .map(({ event }) => event.event)
      .filter((name) => name !== 'login')
  }
  t.deepEqual(warnings('localhost', clientState(1), fromElsewhere(2), fromElsewhere(3)), ['warning'])
  t.deepEqual(warnings('localhost', clientState(1)), [], 'a client of this machine finds every server')
  t.deepEqual(warnings('jwp.lan', fromElsewhere(1)), [], 'others can use this name')
})
