/** Which of several clocks a strict server asks for the cluster record, and when. */
import test from 'ava'
import { defaultTiming, type ServerEffectOf } from '@jwp/server/core'
import type { ClusterRecord, Standing } from '@jwp/protocol/internal'
import { ClockChoice } from '#dist/core/replication/time/clock-choice.js'
import { Arbiter, type ArbiterNeeds } from '#dist/core/replication/strict/arbiter.js'
import { ClusterMode } from '#dist/core/replication/strict/cluster-mode.js'
import { partial } from '../../support/partial.js'

const [first, ...standbys] = ['a', 'b', 'c'].map((host) => ({ host, port: 3779 }))
const root = { id: 'a#1', member: 'a#1', host: 'a', port: 3781 }
const record = {
  cluster: 'key',
  version: 1,
  term: 1,
  root,
  members: ['a#1'],
  promotedTerm: 1,
} as unknown as ClusterRecord

class Fixture {
  readonly time = { nowMs: 0 }
  readonly role: { parentLink?: number } = {}
  readonly asked: (ServerEffectOf<'ask-record'> & { atMs: number })[] = []
  readonly persistence = { strict: { member: 'b#1', key: 'key', version: 1, term: 1 } }
  readonly arbiter = new Arbiter({
    time: this.time,
    role: this.role,
    self: { id: 'b#1' },
    clocks: new ClockChoice({ ...first!, standbys }),
    options: { timing: defaultTiming },
    timers: { attachTimeoutMs: () => 400, clockTimeoutMs: () => 100 },
    platform: { sha256Hex: (text: string) => text },
    persistence: this.persistence,
    clusterMode: new ClusterMode(
      partial({ persistence: this.persistence, self: { id: 'b#1' } }),
      partial({}),
    ),
    outbox: {
      push: (effect: ServerEffectOf<'ask-record'>) => this.asked.push({ ...effect, atMs: this.time.nowMs }),
    },
  } as unknown as ArbiterNeeds)

  get story(): string {
    return this.asked.map(({ clock, atMs }) => `${clock!.host}@${atMs}`).join(' ')
  }

  advanceTo(untilMs: number): void {
    while ((this.arbiter.nextDeadlineMs() ?? Infinity) <= untilMs) {
      this.time.nowMs = this.arbiter.nextDeadlineMs()!
      this.arbiter.tick()
    }
    this.time.nowMs = untilMs
  }

  answer(host: string, info?: string): void {
    const { nonce } = this.asked.findLast(({ clock }) => clock!.host === host)!
    this.arbiter.answered({ type: 'record-answered', nonce, ...(info === undefined ? { record } : { info }) })
  }
}

test('a clock that answers promptly is the only one that is asked for the record', (t) => {
  const fixture = new Fixture()
  fixture.arbiter.refresh(0)
  fixture.advanceTo(99)
  fixture.answer('a')
  fixture.advanceTo(5_000)
  t.is(fixture.story, 'a@0')
})

test('all clocks are asked for the record if one is slow, and the one that answers is asked first next time', (t) => {
  const fixture = new Fixture()
  fixture.arbiter.refresh(0)
  fixture.advanceTo(110)
  fixture.answer('c')
  fixture.arbiter.refresh(0)
  t.is(fixture.story, 'a@0 b@100 c@100 c@110')
  t.is(fixture.arbiter.fault, undefined)
})

test('a clock that has failed is asked again while another is silent, and its report becomes the trouble', (t) => {
  const fixture = new Fixture()
  fixture.arbiter.refresh(0)
  fixture.answer('a', 'no leader')
  fixture.advanceTo(399)
  t.is(fixture.story, 'a@0 b@0 c@0 a@250')
  t.is(fixture.arbiter.fault, undefined)
  fixture.advanceTo(400)
  t.is(fixture.arbiter.fault, 'cannot use the record at the clock a:3779: no leader')
})

test('a server that has found a parent does not repeat its write of the record', (t) => {
  const fixture = new Fixture()
  fixture.arbiter.write(1, { ...record, version: 2 })
  fixture.answer('a', 'no leader')
  fixture.advanceTo(1)
  fixture.role.parentLink = 1
  fixture.advanceTo(5_000)
  t.is(fixture.story, 'a@0 b@0 c@0')
})

for (const end of ['a clock answers', 'the server joins a root'])
  test(`timeouts for the record double during an outage, and are reset when ${end}`, (t) => {
    const fixture = new Fixture()
    const { arbiter, time } = fixture
    const failsAfterMs = (): number => {
      const startMs = time.nowMs
      arbiter.refresh(0)
      while (arbiter.nextDeadlineMs() !== undefined) fixture.advanceTo(arbiter.nextDeadlineMs()!)
      return time.nowMs - startMs
    }
    t.deepEqual([failsAfterMs(), failsAfterMs(), failsAfterMs()], [500, 900, 1_700])
    if (end === 'a clock answers') {
      arbiter.refresh(0)
      fixture.answer('a')
    } else arbiter.adopt({ key: 'key', record } as Standing)
    t.is(failsAfterMs(), 500)
  })
