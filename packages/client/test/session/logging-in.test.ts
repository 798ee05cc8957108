/** How a client logs in, and what it sends to resume a session. */
import { features } from '@jwp/protocol'
import test from 'ava'
import {
  broadcastLine,
  CoreBench,
  dialledIn,
  lines,
  linesIn,
  failOver,
  welcomeLine,
} from '../support/core-bench.js'

const olderWelcome = {
  features: features.filter((feature) => feature !== 'progress'),
  silenceLimitMs: undefined,
}

test("the first login requests the client's features and names no session", (t) => {
  const bench = new CoreBench({ username: 'aaron', secret: 'horse', ackLevel: 'held' })
  bench.give({ type: 'start' })
  t.deepEqual(dialledIn(bench.take()), [1])
  bench.give({ type: 'connected' })
  t.deepEqual(lines(bench), [
    {
      command: 'LOGIN',
      username: 'aaron',
      secret: 'horse',
      features: [
        'ack',
        'resume',
        'servers',
        'topics',
        'places',
        'refusals',
        'tickets',
        'renewal',
        'history',
        'raw',
        'groups',
        'logout',
        'rooms',
        'properties',
        'retained',
        'progress',
      ],
      versions: [1, 1],
      ackLevel: 'held',
      holder: 'bench',
    },
  ])
})

test('a reconnecting client sends its session and the last log index of each term, counting entries that were not delivered to it', (t) => {
  const bench = new CoreBench()
  bench.logIn({ at: 3, lineage: [['1.a#1', 3]] })
  bench.say(broadcastLine({ epoch: '1.a#1', index: 5, n: 1 }))
  bench.say({ command: 'EPOCH', epoch: '2.b#1', index: 9 })
  bench.say(broadcastLine({ epoch: '2.b#1', index: 12, n: 2 }))
  const login = failOver(bench, { at: 12 })
  t.deepEqual(login['resume'], {
    session: 'ab'.repeat(16),
    publisher: 'me',
    lineage: [
      ['1.a#1', 8],
      ['2.b#1', 12],
    ],
  })
})

test('when the server announces a log truncation (EPOCH), the client resumes from the truncated position at its next login', (t) => {
  const bench = new CoreBench()
  bench.logIn()
  for (let n = 1; n <= 5; n++) bench.say(broadcastLine({ epoch: '1.a#1', index: n, n }))
  bench.say({ command: 'EPOCH', epoch: '1.a#1', index: 3 })
  bench.say({ command: 'EPOCH', epoch: '2.b#1', index: 4 })
  const login = failOver(bench, {})
  t.deepEqual((login['resume'] as { lineage: unknown }).lineage, [
    ['1.a#1', 3],
    ['2.b#1', 4],
  ])
})

test('when the server announces a truncation into the previous term (EPOCH), the client forgets the later term', (t) => {
  const bench = new CoreBench()
  bench.logIn()
  for (const index of [1, 2, 3]) bench.say(broadcastLine({ epoch: '1.a#1', index, n: index }))
  bench.say({ command: 'EPOCH', epoch: '2.b#1', index: 4 })
  bench.say(broadcastLine({ epoch: '2.b#1', index: 5, n: 4 }))
  bench.say({ command: 'EPOCH', epoch: '1.a#1', index: 2 })
  const login = failOver(bench, {})
  t.deepEqual((login['resume'] as { lineage: unknown }).lineage, [['1.a#1', 2]])
})

test('a client that must replace its lost session keeps reading from its old log position, even if that is the start of the log', (t) => {
  const bench = new CoreBench({ limits: { keptAfterLogged: 0 } })
  bench.logIn()
  for (let i = 0; i < 3; i++) bench.publish({ i })
  bench.say({ command: 'ACTIVITY_ACK', id: 3, level: 'logged' })
  bench.take()
  bench.give({ type: 'disconnected' })
  const nextLogin = (): Record<string, unknown> => {
    bench.advance(2_500)
    bench.give({ type: 'connected' })
    return linesIn(bench.take()).find(({ command }) => command === 'LOGIN')!
  }
  // Server after server says that it knows nothing of this client.
  let attempts = 0
  while (nextLogin()['resume'] !== undefined && attempts++ < 20) bench.say(welcomeLine())
  t.true(attempts > 1 && attempts < 20, 'at last it asks for a new session')
  bench.say(welcomeLine({ publisher: 'me again', at: 9, lineage: [['1.root#1', 9]] }))
  t.like(nextLogin(), { resume: { publisher: 'me again', lineage: [] } })
})

test("a refused login stops the client with the server's message", (t) => {
  const bench = new CoreBench({ username: 'aaron', secret: 'wrong' })
  const ticket = bench.publish({})
  bench.give({ type: 'start' })
  bench.give({ type: 'connected' })
  bench.say({ command: 'LOGIN_FAILED', info: 'wrong secret for aaron' })
  const effects = bench.take()
  t.like(effects.at(-1), {
    type: 'stop',
    error: { kind: 'login-failed', info: 'wrong secret for aaron' },
  })
  t.like(
    effects.find(({ type }) => type === 'failed'),
    { ticket, mayHaveHappened: false },
  )
  t.is(bench.core.nextDeadlineMs(), undefined)
})

test('the client decides whether to retry a refused login by the error code, not by the error text', (t) => {
  const stopsAfter = (code: string, info: string): unknown[] => {
    const bench = new CoreBench()
    bench.give({ type: 'start' })
    bench.give({ type: 'connected' })
    bench.say({ command: 'LOGIN_FAILED', info, code })
    return bench.takeAll('stop').map(({ error }) => error?.code)
  }
  t.deepEqual(stopsAfter('unavailable', 'busy'), [])
  t.deepEqual(stopsAfter('banned', 'not decided is banned'), ['banned'])
})

test('a login that the server could not decide is retried at the next server', (t) => {
  const bench = new CoreBench()
  bench.give({ type: 'start' })
  bench.give({ type: 'connected' })
  bench.take()
  bench.say({
    command: 'LOGIN_FAILED',
    code: 'unavailable',
    info: 'not decided: the cluster did not answer, try again',
  })
  t.deepEqual(dialledIn(bench.take()), [2])
})

test('the first login stops with an explanation if the server is too old, or has another protocol version', (t) => {
  const tooOld =
    'the server at jwp.test:1 is too old for this client (it lacks progress): upgrade it to JWP 0.4.0 or later'
  for (const [welcome, info] of [
    [olderWelcome, tooOld],
    [{ version: 2 }, 'no protocol version in common: this client speaks version 1, the server version 2'],
  ] as const) {
    const bench = new CoreBench()
    bench.give({ type: 'start' })
    bench.give({ type: 'connected' })
    bench.say(welcomeLine(welcome))
    const [stop] = bench.takeAll('stop')
    t.deepEqual(stop?.error, { kind: 'login-failed', info, code: 'unsupported-version' })
  }
})

test('a failover skips a server that is too old, and sends it no message', (t) => {
  const bench = new CoreBench()
  bench.logIn()
  bench.publish({})
  failOver(bench, olderWelcome)
  const effects = bench.take()
  t.false(bench.core.isOnline)
  t.deepEqual(linesIn(effects), [])
  t.is(dialledIn(effects).length, 1)
})

test('a session that another program has taken over is not taken back', (t) => {
  const bench = new CoreBench()
  bench.logIn()
  bench.publish({ text: 'not acknowledged yet' })
  bench.say({
    command: 'AUTHENTICATION_FAIL',
    code: 'session-taken-over',
    info: 'this session was taken over',
  })
  const effects = bench.take()
  t.deepEqual(dialledIn(effects), [], 'it does not come back')
  t.like(
    effects.find(({ type }) => type === 'failed'),
    { mayHaveHappened: true },
  )
  t.like(
    effects.find(({ type }) => type === 'stop'),
    { error: { kind: 'taken-over' } },
  )
})
