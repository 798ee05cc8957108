/**
 * Simulations with publish bursts. They are meaningful only if they split runs of entries and use prefetched
 * timestamps.
 */
import test from 'ava'
import { faultMixes, nodePlatform, replayCommand } from '@jwp/simulator'
import { drawPlan, runPlan, type WorldPlan } from '@jwp/simulator/world'
import { mutantPlanOf } from '../support/mutant-plans.js'

const worldsPerMix = 8

for (const mix of ['processes', 'all'] as const) {
  test(`all guarantees hold under publish bursts that split groups of entries and use prefetched timestamps (${mix})`, (t) => {
    const cuts = { batches: 0, retention: 0 }
    let fromReserve = 0
    let toldEverywhere = 0
    let worlds = 0
    for (let seed = 1; worlds < worldsPerMix; seed++) {
      const plan = drawPlan(seed, faultMixes[mix])
      if (!plan.faults.some(({ kind }) => kind === 'rush')) continue
      worlds++
      const result = runPlan(plan, nodePlatform)
      t.deepEqual(result.violations, [], replayCommand(seed, mix))
      cuts.batches += result.cutsInRuns.batches
      cuts.retention += result.cutsInRuns.retention
      fromReserve += result.stamped.fromReserve
      toldEverywhere += result.toldEverywhere
    }
    t.true(cuts.batches > 0 && cuts.retention > 0, JSON.stringify(cuts))
    t.true(fromReserve > 0)
    t.true(toldEverywhere > 0)
  })
}

test('a partition during a publish burst truncates the log in the middle of entries that share one buffer', (t) => {
  const plan = mutantPlanOf(
    'a log truncation inside a group of entries that share a buffer loses the removed entries instead of requeueing them',
  ) as WorldPlan
  t.true(runPlan(plan, nodePlatform).cutsInRuns.truncation > 0)
})
