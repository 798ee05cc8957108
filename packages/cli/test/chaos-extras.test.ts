/** The optional features of a chaos run, which are chosen deterministically from the seed. */
import test from 'ava'
import * as fc from 'fast-check'
import { chooseExtras } from '#dist/actions/chaos/choose-extras.js'
import { drawExtras, extras, withDependencies } from '#dist/actions/chaos/schedule/extra.js'
import { drawRegions, longestRoundTripMs, oneWayMs } from '#dist/actions/chaos/fleet/regions.js'

test('a seed always selects the same optional chaos features, and each is on for some seeds and off for others', (t) => {
  const drawn = Array.from({ length: 40 }, (_, seed) => drawExtras(seed))
  t.deepEqual(
    drawn,
    Array.from({ length: 40 }, (_, seed) => drawExtras(seed)),
  )
  for (const extra of extras) {
    t.true(drawn.some((chosen) => chosen.includes(extra)))
    t.true(drawn.some((chosen) => !chosen.includes(extra)))
  }
})

test('selecting an optional chaos feature also selects those that it depends on', async (t) => {
  t.deepEqual(withDependencies(['devices']), ['topics', 'devices'])
  t.deepEqual(withDependencies(['tokens']), ['users', 'tokens'])
  t.deepEqual(withDependencies(['web']), ['web'])
  t.deepEqual(await chooseExtras(1, ['web', 'topics']), { extras: ['topics', 'web'], leftOut: [] })
})

test('every server is in exactly one region, no region is empty, and latency is symmetric', async (t) => {
  await fc.assert(
    fc.property(fc.integer(), fc.integer({ min: 2, max: 20 }), (seed, count) => {
      const names = Array.from({ length: count }, (_, at) => `s${at}`)
      const regions = drawRegions(seed, names)
      const placed = regions.flatMap(({ servers }) => servers).sort()
      const ways = names.flatMap((one) => names.map((other) => [one, other] as const))
      return (
        placed.join() === [...names].sort().join() &&
        regions.every(({ servers }) => servers.length > 0) &&
        ways.every(([one, other]) => oneWayMs(regions, one, other) === oneWayMs(regions, other, one)) &&
        2 * Math.max(...ways.map(([one, other]) => oneWayMs(regions, one, other))) ===
          longestRoundTripMs(regions)
      )
    }),
  )
  t.pass()
})

test('latency is added only between servers in different regions, never for clients or clocks', (t) => {
  const regions = drawRegions(1, ['a', 'b'])
  t.true(oneWayMs(regions, 'a', 'b') > 0)
  t.is(oneWayMs(regions, 'client', 'a'), 0)
  t.is(oneWayMs(regions, 'b', 'clock2'), 0)
  t.is(oneWayMs([], 'a', 'b'), 0)
  t.is(longestRoundTripMs([]), 0)
})
