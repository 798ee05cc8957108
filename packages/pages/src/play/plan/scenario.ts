/** The simulation that the playground shows, with its start time and tour step. */
import type { Scene, SceneMode } from '@jwp/simulator/play'
import type { FaultMix } from '@jwp/simulator/world'

export interface Scenario {
  readonly scene: Scene
  /** The simulated time to pause at, or undefined to run from the start. */
  readonly atMs: number | undefined
  /** Name of the safety rule that is disabled, if any. */
  readonly without: string | undefined
  /** If set, this is a `jwp sim` run, generated entirely from the seed and this fault mix. */
  readonly faults?: FaultMix
  /** The tour step, counted from 1, or undefined outside the tour. */
  readonly step: number | undefined
}

export const defaultScene: Scene = { seed: 1, servers: 7, messagesPerSecond: 10, acts: [] }

export function inMode({ mode: _former, ...scene }: Scene, mode: SceneMode | undefined): Scene {
  return mode === undefined ? scene : { ...scene, mode }
}
