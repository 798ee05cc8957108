/**
 * @jwp/simulator: deterministic simulation of a cluster under faults, as in `jwp sim`. `runSimulation` runs a range of
 * seeds with one of the `faultMixes`. To build or shrink a single run, use `@jwp/simulator/world`.
 */
export { faultMixes, type FaultMix } from '@jwp/simulator/world'
export {
  runSimulation,
  type SimulationOptions,
  type SimulationOutcome,
  type SimulationProgress,
} from './run-simulation.js'
export type { FailedSeed, SimulationSummary } from './tally.js'

// For JWP's own packages. These names may change in any release.
export { nodePlatform } from './node-platform.js'
export { replayCommand } from './simulation-lines.js'
