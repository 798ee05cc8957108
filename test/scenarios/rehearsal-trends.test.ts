/** The rehearsal's check that memory and disk use stay flat. */
import { pathToFileURL } from 'node:url'
import test from 'ava'
import { inCheckout } from '../support/reference/paths.js'

// The benchmarks are compiled after the tests.
const { trendsOf } = (await import(pathToFileURL(inCheckout('bench/dist/rehearsal/samples.js')).href)) as {
  trendsOf: (run: object) => { server: string; isFlat: boolean }[]
}

/** The servers that grow in an hour in which gamma's disk has these sizes in the third and the fourth quarter. */
function growing(third: number, fourth: number, fault: { kind: string; strikes: string; minute: number }) {
  const samples = [
    { server: 'beta', minute: 35, diskMiB: 41, residentMiB: 470 },
    { server: 'beta', minute: 50, diskMiB: 44, residentMiB: 480 },
    { server: 'gamma', minute: 35, diskMiB: third },
    { server: 'gamma', minute: 50, diskMiB: fourth },
  ]
  const faults = [{ ...fault, toMs: fault.minute * 60_000 }]
  return trendsOf({ samples, faults, survivor: 'beta', startMs: 0, minutes: 60 })
    .filter(({ isFlat }) => !isFlat)
    .map(({ server }) => server)
}

test('an emptied data folder may grow to the size of the others, and no further', (t) => {
  for (const kind of ['replace-host', 'restart-empty']) {
    t.deepEqual(growing(22, 36, { kind, strikes: 'gamma', minute: 33 }), [])
    t.deepEqual(growing(22, 50, { kind, strikes: 'gamma', minute: 33 }), ['gamma'])
  }
})

test('any other data folder is compared with its own earlier size', (t) => {
  t.deepEqual(growing(22, 36, { kind: 'kill', strikes: 'gamma', minute: 33 }), ['gamma'])
  t.deepEqual(growing(22, 36, { kind: 'replace-host', strikes: 'alpha', minute: 33 }), ['gamma'])
  t.deepEqual(growing(22, 36, { kind: 'replace-host', strikes: 'gamma', minute: 10 }), ['gamma'])
})
