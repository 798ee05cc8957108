/** A test helper that runs one seed and asserts that all guarantees hold. */
import type { ExecutionContext } from 'ava'
import { faultMixes, nodePlatform, replayCommand, type FaultMix } from '@jwp/simulator'
import { runSeed, type RunResult } from '@jwp/simulator/world'

/** @returns the run's result, for further assertions */
export function assertGuarantees(t: ExecutionContext, seed: number, faults: FaultMix): RunResult {
  const result = runSeed(seed, faultMixes[faults], nodePlatform)
  const broken = result.violations.map(
    ({ promise, atMs, what }) => `${promise} (${Math.round(atMs)} ms): ${what}`,
  )
  t.deepEqual(broken, [], `replay: ${replayCommand(seed, faults)}`)
  return result
}
