/** Look-ups of host names with a slow or failing name server, on simulated time. */
import test from 'ava'
import { HostNames, type Resolution } from '#dist/host-names.js'

const failure = (code: string): Error => Object.assign(new Error(code), { code })

class Fixture {
  nowMs = 0
  readonly lookups: ((resolution: Resolution) => void)[] = []
  readonly warnings: string[] = []
  readonly #timers = new Map<() => void, number>()
  readonly names = new HostNames({
    lookUp: (_host, done) => this.lookups.push(done),
    nowMs: () => this.nowMs,
    after: (ms, call) => {
      this.#timers.set(call, this.nowMs + ms)
      return () => this.#timers.delete(call)
    },
  })

  /** @param known the address that a first, fast look-up has found */
  constructor(known?: string) {
    this.names.onSlow((warning) => this.warnings.push(warning))
    if (known === undefined) return
    void this.names.prepare(['alpha'])
    this.answer(known)
  }

  /** @returns the results so far: addresses or error codes */
  resolve(host = 'alpha'): string[] {
    const results: string[] = []
    const found = (resolution: Resolution): void =>
      void results.push(resolution instanceof Error ? resolution.message : resolution[0]!.address)
    this.names.resolve(host, found, 50)
    return results
  }

  answer(result: string | Error): void {
    this.lookups.shift()!(typeof result === 'string' ? [{ address: result, family: 4 }] : result)
  }

  advance(ms: number): void {
    this.nowMs += ms
    for (const [call, atMs] of this.#timers) if (atMs <= this.nowMs) call()
  }
}

test('addresses and localhost need no look-up', (t) => {
  const fixture = new Fixture()
  const found = ['10.0.0.1', '[::1]', 'localhost'].flatMap((host) => fixture.resolve(host))
  t.deepEqual(found, ['10.0.0.1', '::1', '127.0.0.1'])
  t.is(fixture.lookups.length, 0)
})

test('with a working name server, the first connection to a host that has moved gets its new address', (t) => {
  const fixture = new Fixture('10.0.0.1')
  const found = fixture.resolve()
  fixture.advance(49)
  fixture.answer('10.0.0.2')
  fixture.advance(1_000)
  t.deepEqual(found, ['10.0.0.2'])
  t.deepEqual(fixture.warnings, [])
})

test('connections to a new name share one look-up, and wait for it however long it takes', (t) => {
  const fixture = new Fixture()
  const found = [fixture.resolve(), fixture.resolve()]
  fixture.advance(5_010)
  t.deepEqual(found, [[], []])
  t.is(fixture.lookups.length, 1)
  fixture.answer('10.0.0.1')
  t.deepEqual(found, [['10.0.0.1'], ['10.0.0.1']])
  t.deepEqual(fixture.warnings, ['the look-up of alpha took 5.0 s: check the name servers'])
})

test('during a slow look-up the last address is used, and afterwards the new one', (t) => {
  const fixture = new Fixture('10.0.0.1')
  const first = fixture.resolve()
  fixture.advance(50)
  t.deepEqual([first, fixture.resolve()], [['10.0.0.1'], ['10.0.0.1']])
  fixture.advance(5_000)
  fixture.answer('10.0.0.2')
  t.deepEqual([first, fixture.resolve()], [['10.0.0.1'], ['10.0.0.2']])
})

test('a slow name is looked up again after 10 s, and reported once a minute', (t) => {
  const fixture = new Fixture('10.0.0.1')
  for (let round = 0; round < 5; round++) {
    fixture.resolve()
    fixture.advance(5_000)
    fixture.answer('10.0.0.1')
    fixture.advance(9_999)
    fixture.resolve()
    t.is(fixture.lookups.length, 0)
    fixture.advance(1)
  }
  t.is(fixture.warnings.length, 2)
})

test('the last address outlasts a failure of the name servers, but not the removal of its name', (t) => {
  const fixture = new Fixture('10.0.0.1')
  const found = ['EAI_AGAIN', 'ENOTFOUND', 'EAI_AGAIN'].flatMap((code) => {
    const results = fixture.resolve()
    fixture.answer(failure(code))
    return results
  })
  t.deepEqual(found, ['10.0.0.1', 'ENOTFOUND', 'EAI_AGAIN'])
})

test('an answer that has waited for a stalled process is not reported as slow', (t) => {
  const fixture = new Fixture()
  fixture.resolve()
  fixture.nowMs += 3_000
  fixture.answer('10.0.0.1')
  t.deepEqual(fixture.warnings, [])
})
