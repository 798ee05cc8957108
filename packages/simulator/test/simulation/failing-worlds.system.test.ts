/** How `jwp sim` reports and shrinks runs that violate a guarantee. */
import test from 'ava'
import type { WorldPlan } from '@jwp/simulator/world'
import { mutants } from '../support/mutants.js'
import { mutateOnLoad } from '../support/mutate-on-load.js'

const mutant = mutants.find(({ title }) => title === 'the root commits without its in-sync children')
mutateOnLoad(mutant!)
// Import only after registering the hook, since modules loaded earlier are not mutated.
const { faultMixes, nodePlatform, runSimulation } = await import('@jwp/simulator')
const { drawPlan, runPlan, shrinkPlan } = await import('@jwp/simulator/world')

const fails = (plan: WorldPlan): boolean => runPlan(plan, nodePlatform).violations.length > 0
/** The first seed that exposes the mutant and is large enough to shrink. */
const firstSeed = Array.from({ length: 200 }, (_, seed) => seed + 1).find((seed) => {
  const plan = drawPlan(seed, faultMixes.processes)
  return plan.servers.length > 5 && fails(plan)
})!

test.serial(
  'jwp sim reports a violation with its fault schedule, a replay command and exit code 1',
  async (t) => {
    const lines: string[] = []
    const { exitCode } = await runSimulation({ firstSeed, seeds: 2, write: (line) => lines.push(line) })
    t.is(exitCode, 1)
    const first = lines[0]!
    t.regex(
      first,
      /^seed \d+ violated a guarantee \(\d+ servers, \d+ clients\); replay: jwp sim --seed \d+ --trace$/,
    )
    t.regex(lines.at(-1)!, /^[12] seeds? violated a guarantee: [\d ]+$/)
  },
)

test.serial('the transcript of a failing run is kept, and is shorter with shrink', async (t) => {
  const kept = new Map<number, readonly string[]>()
  const options = { firstSeed, seeds: 2, write: () => undefined }
  await runSimulation({ ...options, keepTranscript: (seed, lines) => kept.set(seed, lines) })
  const [[seed, whole]] = [...kept] as [[number, readonly string[]]]
  t.true(whole.some((line) => line.includes('is the root, term 1')))
  await runSimulation({
    ...options,
    firstSeed: seed,
    seeds: 1,
    shrink: true,
    keepTranscript: (_, lines) => t.true(lines.length < whole.length),
  })
  t.plan(2)
})

test.serial('a failing plan shrinks to one that still fails', (t) => {
  const plan = drawPlan(firstSeed, faultMixes.processes)
  const smallest = shrinkPlan(plan, fails, 200)
  t.true(fails(smallest))
  t.deepEqual(smallest.faults, [], 'this mutant needs no fault at all')
  t.true(smallest.servers.length <= plan.servers.length)
  t.is(smallest.clients.length, 1)
})
