/**
 * Worlds in which much is published at a time. That they hold is worth something only if runs are cut in them, and if timestamps
 * come from the reserve.
 */
import test from 'ava'
import { faultMixes, nodePlatform, replayCommand } from '@jwp/simulator'
import { drawPlan, runPlan, type WorldPlan } from '@jwp/simulator/world'
import { mutantPlanOf } from '../support/mutant-plans.js'

const worldsPerMix = 8

for (const mix of ['processes', 'all'] as const) {
  test(`runs are cut, and timestamps kept in reserve, and no promise is broken (${mix})`, (t) => {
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

test('a partition that leaves a run in two places lets truncation cut it', (t) => {
  const plan = mutantPlanOf('what is cut off in the middle of a run is lost') as WorldPlan
  t.true(runPlan(plan, nodePlatform).cutsInRuns.truncation > 0)
})
