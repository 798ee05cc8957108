/** Runs the real server, clock and client cores on simulated time and a simulated network. */
export { faultMixes, type FaultMix } from './faults/fault-mixes.js'
export { describeFault } from './faults/strike-fault.js'
export type { Fault } from './faults/fault.js'
export type { Observer } from './observers.js'
export { drawPlan } from './plan/draw-plan.js'
export type { ClientPlan, ServerPlan, UserPlan, VisitPlan, WorldPlan } from './plan/world-plan.js'
export { shrinkPlan } from './plan/shrink-plan.js'
export { firstViolation, runPlan, runSeed, type RunResult } from './run-seed.js'
export { Judge } from './checks/judge.js'
export type { Violation } from './checks/violation.js'
export { whyNotConverged } from './checks/convergence.js'
export { measureAnnouncements, type AnnouncementFigures } from './growth/measure-announcements.js'
export { bestDepth, measureChurn, type ChurnFigures } from './growth/measure-churn.js'
export {
  measureGrowth,
  type GrowthFigures,
  type GrowthLoad,
  type LoadFigures,
} from './growth/measure-growth.js'
export { DrawnWorld } from './play/drawn-world.js'
export { simulatedTiming } from './simulated-timing.js'
export { Transcript } from './trace/transcript.js'
export { World } from './world.js'
