/** The fault schedule that `jwp chaos` generates from a seed is deterministic and respects the options. */
import test from 'ava'
import * as fc from 'fast-check'
import { drawSchedule, type ScheduleOptions } from '#dist/actions/chaos/schedule/draw-schedule.js'
import { describeFault } from '#dist/actions/chaos/schedule/describe-fault.js'
import {
  durationOf,
  endsServers,
  faultFamilies,
  isPartition,
  type Fault,
} from '#dist/actions/chaos/schedule/fault.js'

const options: ScheduleOptions = {
  seed: 1,
  seconds: 300,
  servers: 6,
  families: faultFamilies,
  data: false,
  hasSeveralClocks: false,
}

const faultsOf = (changed: Partial<ScheduleOptions>): Fault[] =>
  drawSchedule({ ...options, ...changed }).rounds.flatMap(({ strikes }) => strikes.map(({ fault }) => fault))

test('the same seed gives the same fault schedule, and another seed a different one', (t) => {
  t.deepEqual(drawSchedule(options), drawSchedule(options))
  t.notDeepEqual(drawSchedule(options), drawSchedule({ ...options, seed: 2 }))
})

test('every schedule has a connected tree, and non-overlapping rounds that start within the run', async (t) => {
  await fc.assert(
    fc.property(fc.integer({ min: 1 }), fc.integer({ min: 2, max: 60 }), (seed, servers) => {
      const { names, parents, rounds } = drawSchedule({ ...options, seed, servers, seconds: 60 })
      if (new Set(names).size !== servers || parents.length !== servers) return false
      if (!parents.every((parent, at) => (at === 0 ? parent === undefined : parent! < at))) return false
      let endMs = 0
      return rounds.every(({ atMs, strikes }) => {
        const isAfter = atMs >= endMs && atMs < 60_000 && strikes.length > 0
        endMs = Math.max(...strikes.map(({ afterMs, fault }) => atMs + afterMs + durationOf(fault)))
        return isAfter
      })
    }),
  )
  t.pass()
})

test('a strict cluster has servers stopped during long partitions, but without disks never two beside a third fault', (t) => {
  const roundsOf = (data: boolean): Fault[][] =>
    drawSchedule({ ...options, seconds: 5_000, data }).rounds.map(({ strikes }) =>
      strikes.map(({ fault }) => fault),
    )
  const isLongPartition = (fault: Fault): boolean => isPartition(fault) && durationOf(fault) > 1_500
  const mayEndAllMembers = (faults: Fault[]): boolean =>
    faults.length > 2 && faults.filter(endsServers).length > 1
  t.true(roundsOf(false).some((faults) => faults.some(endsServers) && faults.some(isLongPartition)))
  t.false(roundsOf(false).some(mayEndAllMembers))
  t.true(roundsOf(true).some(mayEndAllMembers))
})

test('in the available mode, no server is killed or restarted in a round with a long partition', (t) => {
  for (let seed = 1; seed <= 200; seed++) {
    for (const { strikes } of drawSchedule({ ...options, seed, strict: false }).rounds) {
      const faults = strikes.map(({ fault }) => fault)
      const partedMs = faults.filter(isPartition).reduce((sum, fault) => sum + durationOf(fault), 0)
      if (faults.some(endsServers)) t.true(partedMs <= 1_500, JSON.stringify(faults))
    }
  }
})

test('a schedule uses only the requested fault families, and every kind of fault occurs', (t) => {
  const pauses = faultsOf({ families: ['pause'] })
  t.true(pauses.length > 20)
  t.true(pauses.every(({ kind }) => kind === 'pause'))
  const kinds = new Set([1, 2, 3].flatMap((seed) => faultsOf({ seed, data: true })).map(({ kind }) => kind))
  t.deepEqual([...kinds].sort(), [
    'blackout',
    'clock',
    'cut-apart',
    'cut-clients',
    'cut-off',
    'cut-pair',
    'hang-up',
    'kill',
    'pause',
    'restart',
  ])
})

test('a fault schedule without --data never kills all servers at once', (t) => {
  for (let seed = 1; seed <= 50; seed++) t.false(faultsOf({ seed }).some(({ kind }) => kind === 'blackout'))
})

test('with replicated clocks, clock faults target the leader, other clocks and etcd, and other faults are unchanged', (t) => {
  const clocks = faultsOf({ families: ['clock'], hasSeveralClocks: true }).flatMap((fault) =>
    fault.kind === 'clock' ? [fault.whom] : [],
  )
  t.true(
    clocks.includes('leader') && clocks.includes('etcd') && clocks.some((whom) => typeof whom === 'number'),
  )
  t.true(faultsOf({}).every((fault) => !('whom' in fault)))
  const others = faultsOf({ families: ['kill', 'cut'] })
  t.deepEqual(faultsOf({ families: ['kill', 'cut'], hasSeveralClocks: true }), others)
})

test("describeFault names a fault's action, target and duration", (t) => {
  t.is(
    describeFault({ kind: 'kill', target: { role: 'root' }, backAfterMs: 730 }, 'a'),
    'kill -9 the root (a), back after 0.73 s',
  )
  t.is(
    describeFault({ kind: 'cut-off', target: { server: 'b' }, way: 'mute', forMs: 5_420 }),
    'isolate b (outbound only) for 5.42 s',
  )
  t.is(
    describeFault({ kind: 'clock', how: 'kill', whom: 'leader', forMs: 900 }),
    'kill -9 the clock leader for 0.90 s',
  )
  t.is(describeFault({ kind: 'clock', how: 'cut', whom: 1, forMs: 900 }), 'cut clock 2 for 0.90 s')
})

test('every scripted fault scenario runs once before any repeats, and its last fault outlasts its recovery limit', (t) => {
  const rounds = drawSchedule({ ...options, families: ['failover', 'disk'] }).rounds.slice(0, 10)
  t.is(new Set(rounds.map(({ drill }) => drill!.name)).size, 10)
  for (const { drill, strikes } of rounds) t.true(durationOf(strikes.at(-1)!.fault) > drill!.limitMs)
})

test('scripted fault scenarios alternate with rounds of random faults', (t) => {
  const rounds = drawSchedule({ ...options, families: ['kill', 'failover'] }).rounds.slice(0, 4)
  t.deepEqual(
    rounds.map(({ strikes }) => strikes[0]!.fault.kind),
    ['kill', 'pause', 'kill', 'cut-off'],
  )
})
