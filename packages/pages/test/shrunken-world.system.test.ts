/**
 * The playground's bundle omits parts of the server and mangles names. It must still behave exactly like the full code.
 */
import test from 'ava'
import { nodePlatform } from '@jwp/simulator'
import { PlayWorld, type Act, type Scene } from '@jwp/simulator/play'
import { defaultScene } from '#dist/play/plan/scenario.js'
import { seenInThePage } from './support/world-in-the-page.js'

const endMs = 12_000

const acts: readonly Act[] = [
  { atMs: 500, does: 'kill', to: ['a'] },
  { atMs: 1_500, does: 'replace', to: ['a'] },
  { atMs: 2_000, does: 'move', to: ['ann'] },
  { atMs: 2_500, does: 'add', to: ['new', 'b'] },
  { atMs: 3_000, does: 'part', to: ['c'] },
  { atMs: 5_000, does: 'heal', to: [] },
  { atMs: 6_000, does: 'blackout', to: [] },
  { atMs: 7_000, does: 'power', to: [] },
]

const scenes: readonly Scene[] = [
  { ...defaultScene, acts },
  { ...defaultScene, seed: 2, servers: 15 },
  { ...defaultScene, servers: 3, mode: 'strict', acts: acts.slice(2, 6) },
  { ...defaultScene, mode: 'available', acts },
]

for (const scene of scenes)
  test(`the minified playground simulates ${scene.servers} servers with mode=${scene.mode ?? 'default'} exactly as the full code does`, async (t) => {
    const { picture, closer } = await seenInThePage(scene, { atMs: endMs, closer: 'b' })
    const world = new PlayWorld(scene, nodePlatform)
    world.advanceTo(endMs)
    // Ignore the fields that depend on when the previous snapshot was taken.
    t.deepEqual({ ...picture, flights: [], news: [] }, { ...world.takePicture(), flights: [], news: [] })
    t.deepEqual(closer, world.lookCloser('b'))
    t.true(picture.delivered > 100)
  })
