/** Every playground link in the lab sheets shows what the sheet claims. */
import { readdirSync, readFileSync } from 'node:fs'
import test from 'ava'
import { nodePlatform } from '@jwp/simulator'
import { PlayWorld } from '@jwp/simulator/play'
import { parseUrl } from '#dist/play/plan/address.js'
import type { Scenario } from '#dist/play/plan/scenario.js'
import { exercisesOf, evaluateClaim, type Moment, type Seen } from './support/claims.js'
import { seenInThePage } from './support/world-in-the-page.js'

const folder = new URL('../../../../docs/course/', import.meta.url)
const sheets = readdirSync(folder)
  .filter((name) => name.endsWith('.md'))
  .map((name) => ({ name, exercises: exercisesOf(readFileSync(new URL(name, folder), 'utf8')) }))

for (const { name, exercises } of sheets.filter(({ exercises }) => exercises.length > 0))
  test(`the playground links in ${name} show what the sheet claims`, async (t) => {
    for (const { address, moments } of exercises) {
      const { scenario, trouble } = parseUrl(address)
      t.deepEqual(trouble, [], address)
      t.is(scenario.atMs, 0, `${address} stands still at its beginning`)
      t.true(moments.length > 0, `${address}: it is said what is seen there`)
      for await (const [{ atMs, claims }, seen] of watch(scenario, moments)) {
        t.is(seen.picture.atMs, atMs, `${address}: one moment after the other`)
        for (const claim of claims)
          t.true(evaluateClaim(claim, seen), `${address}\nAt ${atMs} ms: ${claim}\n${inWords(seen)}`)
      }
    }
  })

test('there are six lab sheets with at least three exercises each', (t) => {
  t.is(sheets.filter(({ name, exercises }) => /^\d/.test(name) && exercises.length > 2).length, 6)
})

test('the lab sheet checker detects a false claim and an unrecognised one', (t) => {
  const [exercise] = exercisesOf(
    '<http://localhost:3781/play#seed=1&at=0>\n\n- At 0 s: one root, a; b and c\n  are below d; all is well.\n',
  )
  const world = new PlayWorld(parseUrl(exercise!.address).scenario.scene, nodePlatform)
  const seen = { picture: world.takePicture(), look: () => undefined }
  t.deepEqual(
    exercise!.moments[0]!.claims.map((claim) => [claim, evaluateClaim(claim, seen)]),
    [
      ['one root, a', true],
      ['b and c are below d', false],
      ['all is well', undefined],
    ],
  )
})

/**
 * Yields the simulation's state at each moment. A scenario that disables a safety rule runs in the built browser
 * bundle, because only that has the rule patched out.
 */
async function* watch(
  { scene, without }: Scenario,
  moments: readonly Moment[],
): AsyncGenerator<readonly [Moment, Seen]> {
  const world = new PlayWorld(scene, nodePlatform)
  for (const moment of moments)
    if (without === undefined) {
      world.advanceTo(moment.atMs)
      yield [moment, { picture: world.takePicture(), look: (server) => world.lookCloser(server) }]
    } else {
      const { picture } = await seenInThePage(scene, { atMs: moment.atMs, without })
      yield [moment, { picture, look: () => undefined }]
    }
}

function inWords({ picture: { servers, clients, lamps, published, delivered } }: Seen): string {
  return JSON.stringify({ servers, clients, lamps, published, delivered })
}
