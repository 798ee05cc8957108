/** That servers without a rule break a promise is seen in a browser (test/browser/playground.system.test.ts). */
import test from 'ava'
import { nodePlatform } from '@jwp/simulator'
import { PlayWorld } from '@jwp/simulator/play'
import { missingRules } from '#dist/play/plan/missing-rules.js'
import { usualScene } from '#dist/play/plan/place.js'
import { isBroken } from '#dist/play/plan/words.js'

for (const { rule, acts } of missingRules)
  test(`servers that have the rule keep all promises: ${rule}`, (t) => {
    const world = new PlayWorld({ ...usualScene, messagesPerSecond: 20, acts }, nodePlatform)
    while (world.atMs < 13_000) {
      world.advanceTo(world.atMs + 250)
      const picture = world.takePicture()
      t.false(isBroken(picture), JSON.stringify(picture.lamps))
    }
  })
