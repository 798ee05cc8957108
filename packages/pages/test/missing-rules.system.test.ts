/**
 * The control case, with all rules enabled. test/browser/playground.system.test.ts checks the violations without them.
 */
import test from 'ava'
import { nodePlatform } from '@jwp/simulator'
import { PlayWorld } from '@jwp/simulator/play'
import { missingRules } from '#dist/play/plan/missing-rules.js'
import { defaultScene } from '#dist/play/plan/scenario.js'
import { isBroken } from '#dist/play/plan/descriptions.js'

for (const { rule, mode, acts } of missingRules)
  test(`no guarantee is violated while this rule is enabled: ${rule}`, (t) => {
    const world = new PlayWorld({ ...defaultScene, messagesPerSecond: 20, mode, acts }, nodePlatform)
    while (world.atMs < 13_000) {
      world.advanceTo(world.atMs + 250)
      const picture = world.takePicture()
      t.false(isBroken(picture), JSON.stringify(picture.lamps))
    }
  })
