import test from 'ava'
import { nodePlatform } from '@jwp/simulator'
import { PlayWorld } from '@jwp/simulator/play'
import { scenarioOfStep, tour, tourStateOf } from '#dist/play/plan/tour.js'
import { seenInThePage } from './support/world-in-the-page.js'

test('the guided tour still shows its guarantee violation if the user acts while the step is fast-forwarding', async (t) => {
  const step = tour.find(({ without }) => without !== undefined)!
  const { scene, without, atMs } = scenarioOfStep(tour.indexOf(step) + 1)
  const { does, to } = step.tasks[0]!
  const { acts } = await seenInThePage(scene, { atMs: atMs!, without, atOnce: [{ say: 'act', does, to }] })
  t.deepEqual(acts, [{ atMs, does, to }])

  const { picture } = await seenInThePage({ ...scene, acts }, { atMs: atMs! + 1_000, without })
  t.deepEqual(tourStateOf(step, acts, picture), { task: undefined, isUnderWay: false })
})

test("the guided tour's partition can be completed, with one root and one order throughout", (t) => {
  const step = tour.find(({ tasks }) => tasks[0]?.does === 'part')!
  const world = new PlayWorld(scenarioOfStep(tour.indexOf(step) + 1).scene, nodePlatform)
  while (world.atMs < 8_000) {
    world.advanceTo(world.atMs + 100)
    const picture = world.takePicture()
    t.true(Object.values(picture.lamps).every(({ state }) => state === 'kept'))
    const { task, isUnderWay } = tourStateOf(step, world.acts, picture)
    if (task === undefined) return
    if (!isUnderWay) world.plan({ atMs: world.atMs, does: task.does, to: task.to })
  }
  t.fail('the step was not completed')
})
