/** The summary of `jwp sim` must name the guarantees that the runs did not check. */
import test from 'ava'
import { linesOfSummary } from '#dist/run/simulation-lines.js'
import type { SimulationSummary } from '#dist/run/tally.js'

const summary: SimulationSummary = {
  seeds: 3,
  faults: 'all',
  failures: [],
  seedsPerSecond: 1,
  deliveries: 9,
  acknowledgedChecked: 3,
  order: {
    holds: 2,
    'in-sync children died': 1,
    'crash inside an election': 0,
    'partitioned too long': 0,
    'two trees founded': 0,
  },
  orderBrokenUnpromised: 0,
  healedInMs: { median: 1, most: 2 },
  coverage: [
    { guarantee: 'users stay online', unit: 'moves', checked: 0, excused: { 'a server crashed': 7 } },
    { guarantee: 'wills come once', unit: 'wills', checked: 1, excused: { 'the log forked': 1 } },
  ],
}

test('the summary names the unchecked guarantees before its verdict', (t) => {
  const lines = linesOfSummary(summary)
  t.deepEqual(
    lines.filter((line) => line.startsWith('not checked')),
    [
      'not checked, because every case was excused: users stay online',
      'not checked: liveness during faults, which only the outages mixes check',
    ],
  )
  t.is(lines.at(-1), 'all guarantees held')
  for (const faults of ['outages', 'strict-outages'] as const)
    t.notRegex(linesOfSummary({ ...summary, faults }).join(), /liveness/)
})

test('the summary keeps the line about total order that earlier releases print, and explains it', (t) => {
  t.regex(
    linesOfSummary(summary).join(),
    /total order guaranteed and checked in 2; not guaranteed in 1 .*order was still checked/,
  )
})
