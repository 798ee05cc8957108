/** A seed always gives the same run, so that a failure can be replayed. */
import test from 'ava'
import { faultMixes, nodePlatform } from '@jwp/simulator'
import { runSeed, Transcript } from '@jwp/simulator/world'

function transcriptOf(seed: number): string[] {
  const lines: string[] = []
  runSeed(seed, faultMixes.all, nodePlatform, (world) => new Transcript(world, (line) => lines.push(line)))
  return lines
}

for (const seed of [3, 17, 40]) {
  test(`seed ${seed} gives the same transcript twice`, (t) => {
    const story = transcriptOf(seed)
    t.true(story.length > 100)
    t.deepEqual(transcriptOf(seed), story)
  })
}

test('different seeds give different transcripts', (t) => {
  t.notDeepEqual(transcriptOf(3), transcriptOf(17))
})
