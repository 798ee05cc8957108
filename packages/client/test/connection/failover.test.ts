/** Which server a client tries next after a disconnect, a redirect, a timeout or a protocol error. */
import test from 'ava'
import {
  CoreBench,
  dialledIn,
  eventsIn,
  ids,
  lines,
  linesIn,
  serverAt,
  welcomeLine,
} from '../support/core-bench.js'

test('after a lost connection, the client immediately dials the nearest server that the last one listed', (t) => {
  const bench = new CoreBench()
  bench.logIn()
  bench.give({ type: 'disconnected' })
  t.deepEqual(dialledIn(bench.take()), [11])
  bench.give({ type: 'connect-failed', info: 'refused' })
  t.deepEqual(dialledIn(bench.take()), [12])
  bench.give({ type: 'connect-failed', info: 'refused' })
  t.deepEqual(dialledIn(bench.take()), [2], 'then the seeds; the lost server is the last of the round')
})

test('the client keeps retrying a server that it has discovered, even if the latest server list omits it', (t) => {
  const bench = new CoreBench({ seeds: [serverAt(1)] })
  bench.logIn({ servers: [serverAt(11)] })
  bench.give({ type: 'disconnected' })
  bench.give({ type: 'connected' })
  bench.say(welcomeLine({ servers: [serverAt(12)] }))
  bench.give({ type: 'disconnected' })
  bench.take()
  const tried: number[] = []
  for (let step = 0; step < 40; step++) {
    bench.give({ type: 'connect-failed', info: 'refused' })
    bench.advance(1_000)
    tried.push(...dialledIn(bench.take()))
  }
  t.deepEqual([...new Set(tried)].sort(), [1, 11, 12])
})

test('the backoff grows with each round in which all servers fail', (t) => {
  const bench = new CoreBench({ seeds: [serverAt(1)] })
  bench.give({ type: 'start' })
  const pauses: number[] = []
  for (let round = 0; round < 12; round++) {
    bench.give({ type: 'connect-failed', info: 'refused' })
    t.deepEqual(dialledIn(bench.take()).length, round === 0 ? 1 : 0)
    const beforeMs = bench.nowMs
    pauses.push(bench.core.nextDeadlineMs()! - beforeMs)
    bench.advance(bench.core.nextDeadlineMs()! - beforeMs)
    t.deepEqual(dialledIn(bench.take()), [1])
  }
  t.true(pauses.at(-1)! > 10 * pauses[0]!)
  t.true(pauses.every((pauseMs) => pauseMs > 5 && pauseMs <= 3_000))
})

for (const [what, rejection] of Object.entries({
  'accepts the login and then disconnects': [welcomeLine()],
  'accepts the connection and then disconnects': [],
  'rejects every command as invalid': [{ command: 'INVALID_MESSAGE', info: 'no' }],
})) {
  test(`a server that ${what} is not tried in a tight loop`, (t) => {
    const bench = new CoreBench({ seeds: [serverAt(1)] })
    bench.give({ type: 'start' })
    let dials = 0
    for (let step = 0; step < 200; step++) {
      const effects = bench.take()
      if (effects.some(({ type }) => type === 'stop')) break
      if (dialledIn(effects).length === 0) {
        bench.advance(1)
        continue
      }
      dials++
      bench.give({ type: 'connected' })
      for (const line of rejection) bench.say({ ...line, servers: [] })
      if (!bench.take().some(({ type }) => type === 'disconnect')) bench.give({ type: 'disconnected' })
    }
    t.true(dials <= 12, `${dials} attempts within 200 ms`)
  })
}

test('servers that redirect to each other are not followed for ever', (t) => {
  const bench = new CoreBench({ seeds: [serverAt(1)] })
  bench.give({ type: 'start' })
  let dials = 0
  let at = 1
  for (let step = 0; step < 300; step++) {
    const [port] = dialledIn(bench.take())
    if (port === undefined) {
      bench.advance(1)
      continue
    }
    dials++
    at = port
    bench.give({ type: 'connected' })
    bench.say(welcomeLine({ servers: [] }))
    bench.take()
    bench.say({ command: 'REDIRECT', hostname: 'jwp.test', port: at === 1 ? 2 : 1 })
  }
  t.true(dials <= 25, `${dials} attempts within 300 ms`)
})

test('a redirect resumes the session, and accepts a port given as a string', (t) => {
  const bench = new CoreBench()
  bench.logIn()
  bench.say({ command: 'REDIRECT', hostname: 'jwp.test', port: '77' })
  const effects = bench.take()
  t.true(effects.some(({ type }) => type === 'disconnect'))
  t.deepEqual(dialledIn(effects), [77])
  bench.give({ type: 'connected' })
  t.like(lines(bench)[0], { command: 'LOGIN', resume: { publisher: 'me' } })
})

test("when the redirecting server closes its connection, the client still logs in at the redirect's target", (t) => {
  const bench = new CoreBench()
  bench.logIn()
  bench.say({ command: 'REDIRECT', hostname: 'jwp.test', port: 77 })
  bench.give({ type: 'disconnected' })
  t.deepEqual(dialledIn(bench.take()), [77])
  bench.give({ type: 'connected' })
  t.like(lines(bench)[0], { command: 'LOGIN' })
})

test('the client leaves a server that commits nothing, and resends its messages to the next', (t) => {
  const bench = new CoreBench({ limits: { ackWaitMs: 5_000, pingEveryMs: 1_000 } })
  bench.logIn()
  bench.publish({})
  bench.take()
  for (let second = 0; second < 6; second++) {
    bench.advance(999)
    bench.say({ command: 'PONG' })
  }
  const effects = bench.take()
  t.true(effects.some(({ type }) => type === 'disconnect'))
  t.deepEqual(dialledIn(effects), [11])
  bench.give({ type: 'connected' })
  bench.say(welcomeLine())
  t.deepEqual(ids(bench), [1])
})

test('the client pings a silent server, and leaves it if there is no answer', (t) => {
  const bench = new CoreBench()
  bench.logIn()
  bench.advance(1_000)
  t.deepEqual(lines(bench), [{ command: 'PING' }])
  bench.say({ command: 'PONG' })
  bench.advance(2_500)
  t.false(bench.take().some(({ type }) => type === 'disconnect'))
  bench.advance(2_500)
  t.true(bench.take().some(({ type }) => type === 'disconnect'))
})

test('on a high-latency link a PING is given four round trips', (t) => {
  const bench = new CoreBench()
  bench.give({ type: 'start' })
  bench.advance(900)
  bench.give({ type: 'connected' })
  bench.say(welcomeLine())
  bench.take()
  bench.advance(1_000)
  t.deepEqual(lines(bench), [{ command: 'PING' }])
  bench.advance(3_599)
  t.false(bench.take().some(({ type }) => type === 'disconnect'))
  bench.advance(1)
  t.true(bench.take().some(({ type }) => type === 'disconnect'))
})

test('a client whose process was suspended does not time out its server', (t) => {
  const bench = new CoreBench()
  bench.logIn()
  bench.publish({})
  bench.take()
  // As after a laptop's sleep: one late tick, with the server's answers still in the socket.
  bench.nowMs += 3_600_000
  bench.give({ type: 'tick' })
  t.false(bench.take().some(({ type }) => type === 'disconnect'))
  bench.say({ command: 'ACTIVITY_ACK', id: 1, level: 'logged' })
  bench.advance(400)
  t.false(bench.take().some(({ type }) => type === 'disconnect'))
})

for (const [what, line] of Object.entries({
  'a number': 7,
  null: null,
  'a list': [],
  'an object without a command': { activity: {} },
  'a broadcast without a log index': { command: 'ACTIVITY_BROADCAST', activity: {} },
  'a redirect without a valid address': { command: 'REDIRECT', hostname: 'jwp.test', port: 70_000 },
})) {
  test(`the client fails over when the server sends ${what}`, (t) => {
    const bench = new CoreBench()
    bench.logIn()
    bench.give({ type: 'command', value: line })
    const effects = bench.take()
    t.true(effects.some(({ type }) => type === 'disconnect'))
    t.deepEqual(dialledIn(effects), [11])
    t.false(effects.some(({ type }) => type === 'deliver'))
  })
}

test('the client ignores commands that it does not expect, as from a newer server', (t) => {
  const bench = new CoreBench()
  bench.logIn()
  bench.say({ command: 'PRESENCE', username: 'aaron', online: true })
  t.deepEqual(bench.take(), [])
})

test('after a redirect to a dead server, the client tries the others without a backoff', (t) => {
  const bench = new CoreBench({ seeds: [serverAt(1), serverAt(2)] })
  bench.logIn()
  bench.advance(2_000)
  bench.take()
  bench.say({ command: 'REDIRECT', hostname: 'jwp.test', port: 77 })
  t.deepEqual(dialledIn(bench.take()), [77])
  bench.give({ type: 'connect-failed', info: 'refused' })
  const [next] = dialledIn(bench.take())
  t.true(next !== undefined && next !== 77, 'without a pause')
  bench.give({ type: 'connected' })
  t.like(lines(bench)[0], { command: 'LOGIN', resume: { publisher: 'me' } })
})

test('a redirect is not reported as going offline, but an unreachable redirect target is', (t) => {
  const bench = new CoreBench()
  bench.give({ type: 'start' })
  bench.give({ type: 'connected' })
  bench.say({ command: 'REDIRECT', hostname: 'jwp.test', port: 2 })
  bench.give({ type: 'connected' })
  bench.say(welcomeLine())
  bench.say({ command: 'REDIRECT', hostname: 'jwp.test', port: 3 })
  const events = eventsIn(bench.take()).map(({ event }) => event)
  t.deepEqual(events, ['redirected', 'online', 'redirected'])
  bench.give({ type: 'connect-failed', info: 'no server there' })
  t.deepEqual(
    eventsIn(bench.take()).map(({ event }) => event),
    ['offline'],
  )
})

test("the client answers the server's PING, and sends its own while reading is paused", (t) => {
  const bench = new CoreBench()
  bench.logIn()
  bench.say({ command: 'PING', nonce: 7 })
  t.deepEqual(linesIn(bench.take()), [{ command: 'PONG', nonce: 7 }])
  bench.give({ type: 'reading', paused: true })
  bench.advance(30_000)
  const said = linesIn(bench.take())
  t.is(said.length, 6)
  t.deepEqual(said[0], { command: 'PING' })
})

test('a hint that the network is back ends the reconnect backoff', (t) => {
  const bench = new CoreBench({ seeds: [serverAt(1)] })
  bench.give({ type: 'start' })
  for (let round = 0; round < 8; round++) {
    bench.give({ type: 'connect-failed', info: 'refused' })
    bench.advance(bench.core.nextDeadlineMs()! - bench.nowMs)
  }
  bench.give({ type: 'connect-failed', info: 'refused' })
  bench.take()
  bench.give({ type: 'way-back' })
  t.deepEqual(dialledIn(bench.take()), [1])
  bench.give({ type: 'way-back' })
  t.deepEqual(bench.take(), [], 'it is dialling already')
})

test('a hint that the network is back makes an online client ping its server once', (t) => {
  const bench = new CoreBench()
  bench.logIn()
  bench.take()
  bench.give({ type: 'way-back' })
  t.deepEqual(linesIn(bench.take()), [{ command: 'PING' }])
  bench.give({ type: 'way-back' })
  t.deepEqual(bench.take(), [])
})

test('the reconnect backoff resets after ten seconds online, and not earlier', (t) => {
  for (const [onlineMs, isShort] of [
    [2_000, false],
    [10_000, true],
  ] as const) {
    const bench = new CoreBench({ seeds: [serverAt(1)] })
    bench.give({ type: 'start' })
    for (let round = 0; round < 10; round++) {
      bench.give({ type: 'connect-failed', info: 'refused' })
      bench.advance(bench.core.nextDeadlineMs()! - bench.nowMs)
    }
    bench.give({ type: 'connected' })
    bench.say(welcomeLine({ servers: [] }))
    for (let waitedMs = 0; waitedMs < onlineMs; waitedMs += 500) {
      bench.advance(500)
      bench.say({ command: 'PONG' })
    }
    bench.give({ type: 'disconnected' })
    bench.give({ type: 'connect-failed', info: 'refused' })
    t.is(bench.core.nextDeadlineMs()! - bench.nowMs < 100, isShort, `${onlineMs} ms online`)
  }
})
