/** The playground displays the same run for a seed as `jwp sim` does. */
import test from 'ava'
import { nodePlatform } from '@jwp/simulator'
import { DrawnWorld, faultMixes, runSeed } from '@jwp/simulator/world'

for (const [seed, faults] of [
  [3, 'processes'],
  [5, 'all'],
  [8, 'people'],
] as const)
  test(`the playground runs seed ${seed} of "${faults}" like jwp sim until the faults end, and then recovers`, (t) => {
    let delivered = 0
    let isHarmed = true
    const { plan, violations } = runSeed(seed, faultMixes[faults], nodePlatform, () => ({
      clientDelivered: () => {
        if (isHarmed) delivered++
      },
      faultStruck: (text) => {
        if (text === 'faults have ended') isHarmed = false
      },
    }))
    t.deepEqual(violations, [])

    const world = new DrawnWorld(seed, faults, nodePlatform)
    for (const atMs of [100, plan.harmMs / 2, plan.harmMs - 1]) world.advanceTo(Math.floor(atMs))
    const before = world.takePicture().delivered
    t.true(before > 0 && before <= delivered, `${before} of ${delivered}`)
    world.advanceTo(plan.harmMs + plan.healWithinMs)
    const { servers, lamps, news } = world.takePicture()
    t.is(servers.filter(({ state }) => state === 'root').length, 1)
    t.is(servers.filter(({ state }) => state === 'orphan').length, 0)
    t.true(
      Object.values(lamps).every(({ state }) => state === 'kept'),
      JSON.stringify(lamps),
    )
    t.true(news.some(({ text }) => text === 'faults have ended'))
  })
