import test from 'ava'
import * as fc from 'fast-check'
import { deeds, sceneModes, type Act, type Deed, type Scene } from '@jwp/simulator/play'
import { urlOf, parseUrl } from '#dist/play/plan/address.js'
import { defaultScene, type Scenario } from '#dist/play/plan/scenario.js'

const names = fc.stringMatching(/^[a-z0-9]{1,12}$/)
const acts: fc.Arbitrary<Act> = fc
  .tuple(fc.integer({ min: 0, max: 1_800_000 }), fc.constantFrom(...(Object.keys(deeds) as Deed[])))
  .chain(([atMs, does]) =>
    fc.array(names, { minLength: deeds[does], maxLength: deeds[does] }).map((to) => ({ atMs, does, to })),
  )
const scenes: fc.Arbitrary<Scene> = fc.record({
  seed: fc.integer({ min: 0, max: 2 ** 32 - 1 }),
  servers: fc.integer({ min: 1, max: 40 }),
  messagesPerSecond: fc.integer({ min: 0, max: 500 }),
  acts: fc.array(acts, { maxLength: 20 }).map((list) => list.sort((a, b) => a.atMs - b.atMs)),
})
const places: fc.Arbitrary<Scenario> = fc.record({
  scene: scenes,
  atMs: fc.option(fc.integer({ min: 0, max: 1_800_000 }), { nil: undefined }),
  without: fc.constantFrom(undefined, 'wait-for-members'),
  step: fc.option(fc.integer({ min: 1, max: 7 }), { nil: undefined }),
})

test('a playground scenario survives a round trip through its URL', async (t) => {
  await fc.assert(
    fc.property(places, (scenario) => {
      t.deepEqual(parseUrl(urlOf(scenario)), { scenario, trouble: [] })
    }),
  )
})

test('a playground URL is human-readable', (t) => {
  const scene = { ...defaultScene, acts: [{ atMs: 500, does: 'kill', to: ['b'] } as const] }
  const address = urlOf({ scene, atMs: 900, without: undefined, step: undefined })
  t.is(address, '#seed=1&servers=7&rate=10&acts=500.kill.b&at=900')
})

test('the invalid parts of a playground URL are reported, and the valid ones are used', (t) => {
  const { scenario, trouble } = parseUrl(
    '#seed=1&servers=900&acts=5.kill.b_x_7.kill_9.toString.a&tour=99&without=x',
  )
  t.deepEqual(trouble, [
    'unknown action “x”',
    'unknown action “7.kill”',
    'unknown action “9.toString.a”',
    'servers must be an integer from 1 to 40, not “900”',
    'tour must be an integer from 1 to 7, not “99”',
    'unknown rule “x”',
  ])
  t.is(scenario.scene.servers, 7)
  t.deepEqual(scenario.scene.acts, [{ atMs: 5, does: 'kill', to: ['b'] }])
})

test('a playground URL preserves the mode, and an unknown mode is reported', (t) => {
  for (const mode of sceneModes) {
    const scene = { ...defaultScene, mode }
    const address = urlOf({ scene, atMs: undefined, without: undefined, step: undefined })
    t.is(address, `#seed=1&servers=7&rate=10&mode=${mode}`)
    t.deepEqual(parseUrl(address).scenario.scene, scene)
  }
  t.deepEqual(parseUrl('#mode=default'), parseUrl(''))
  t.deepEqual(parseUrl('#seed=1&mode=lax').trouble, ['mode must be default, strict or available, not “lax”'])
})

test('a disabled rule in a playground URL selects its mode, and another mode is reported', (t) => {
  t.like(parseUrl('#without=send-again'), { scenario: { scene: { mode: 'available' } }, trouble: [] })
  t.like(parseUrl('#without=send-again&mode=strict'), {
    scenario: { scene: { mode: 'available' } },
    trouble: ['the rule “send-again” can be disabled only with mode=available'],
  })
})

test('parsing arbitrary text as a playground URL never throws', async (t) => {
  await t.notThrowsAsync(fc.assert(fc.property(fc.string(), (text) => void parseUrl(text))))
})
