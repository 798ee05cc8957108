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

// These exports are released, but meant for JWP's own packages. New ones of this kind belong in
// `@jwp/simulator/internal`.
export { nodePlatform } from './node-platform.js'
export { replayCommand } from './simulation-lines.js'
