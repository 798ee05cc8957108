/** The root declares an offline device absent once its backlog has expired. */
import test from 'ava'
import {
  asPublisherId,
  timestampAtUnixMs,
  type EntryKind,
  type GoneBody,
  type Timestamp,
} from '@jwp/protocol'
import { AbsentDevices } from '#dist/core/broker/durable/absent-devices.js'
import { HistoryCore } from './support/history-core.js'
import { Ground, platform } from './support/pieces.js'
import { partial } from './support/partial.js'

const me = asPublisherId('me')
const beganMs = Date.UTC(2026, 0, 1)
const at = (ms: number): Timestamp => timestampAtUnixMs(beganMs + ms)

class Bench {
  readonly time = { nowMs: 0 }
  readonly role = { isRoot: true }
  readonly log = { lastTimestamp: at(0) }
  readonly devices: AbsentDevices
  applied: (() => void) | undefined
  #said: GoneBody[] = []

  constructor(limits: { readonly backlogMs: number; readonly retentionMs: number }) {
    const { options } = new Ground({ limits, timing: { decideWithinMs: 100 } })
    this.devices = new AbsentDevices(
      partial({
        ...{ time: this.time, role: this.role, log: this.log, options, platform },
        self: { publisher: me },
        presence: { row: () => undefined },
        ownEntries: {
          publishJson: (_: EntryKind, body: object, applied: () => void) => {
            this.#said.push(body as GoneBody)
            this.applied = applied
          },
        },
      }),
    )
  }

  said(): GoneBody[] {
    this.#said = []
    this.devices.tick()
    return this.#said
  }
}

test('a device is declared absent once it has been offline for longer than the retention', (t) => {
  for (const limits of [
    { backlogMs: 1_000, retentionMs: 10 },
    { backlogMs: 0, retentionMs: 1_000 },
  ]) {
    const bench = new Bench(limits)
    bench.devices.now('ann\nphone', at(5))
    bench.time.nowMs = 5
    bench.devices.now('ann\ndesktop', at(10))
    bench.log.lastTimestamp = at(1_000_000)
    bench.time.nowMs = 1_000
    t.deepEqual(bench.said(), [], 'a jump in log time alone expires no device')
    bench.time.nowMs = 1_001
    bench.log.lastTimestamp = at(1_005)
    t.deepEqual(bench.said(), [], 'local time alone expires no device')
    bench.log.lastTimestamp = at(1_006)
    t.deepEqual(bench.said(), [{ server: me, connections: [], devices: [['ann\nphone', at(5)]] }])
  }
})

test('a device that returns is not declared absent', (t) => {
  const bench = new Bench({ backlogMs: 10, retentionMs: 10 })
  bench.devices.now('ann\nphone', at(0))
  bench.devices.now('ann\nphone', undefined)
  bench.log.lastTimestamp = at(1_000)
  bench.time.nowMs = 1_000
  t.deepEqual(bench.said(), [])
})

test('only the root declares a device absent, and repeats that only if its entry was lost', (t) => {
  const bench = new Bench({ backlogMs: 10, retentionMs: 10 })
  bench.devices.now('ann\nphone', at(0))
  bench.log.lastTimestamp = at(1_000)
  bench.time.nowMs = 1_000
  bench.role.isRoot = false
  t.is(bench.said().length, 0)
  bench.role.isRoot = true
  t.is(bench.said().length, 1)
  t.is(bench.said().length, 0, 'the first entry is still pending')
  bench.time.nowMs = 1_100
  t.is(bench.said().length, 1, 'a lost entry is repeated')
  bench.applied!()
  t.is(bench.said().length, 1, 'the next entry can follow at once')
})

test('one entry lists a bounded number of devices', (t) => {
  const bench = new Bench({ backlogMs: 10, retentionMs: 10 })
  for (let k = 0; k < 2_500; k++) bench.devices.now(`${k}\nphone`, at(0))
  bench.log.lastTimestamp = at(1_000)
  bench.time.nowMs = 1_000
  t.is(bench.said()[0]!.devices!.length, 1_000)
})

test('after a restart, a jump of log time expires no device, and its earlier absence still counts', (t) => {
  const isKnown = ({ lone }: HistoryCore): boolean =>
    JSON.stringify(lone.core.inspect().presence()).includes('phone')
  const first = new HistoryCore({ backlogMs: 60_000, retentionMs: 1_000 })
  first.logIn('ann')({ command: 'LOGOUT' })
  for (let second = 0; second < 40; second++) first.publish('filler', 2)
  const s = first.restarted()
  s.lone.clockSkewMs = 3_600_000
  s.publish('filler', 1)
  t.true(isKnown(s))
  s.lone.pass(30_000)
  t.false(isKnown(s))
})
