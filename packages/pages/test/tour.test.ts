import test from 'ava'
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
