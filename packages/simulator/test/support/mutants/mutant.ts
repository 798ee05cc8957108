/**
 * A mutant removes one rule from a core by replacing a piece of compiled code, which must occur exactly once. The
 * product has no hooks for this. If the code moves, the mutant's test fails instead of passing by accident.
 */
import type { FaultMix } from '@jwp/simulator'

export interface Mutant {
  /** Describes the mutated code's faulty behaviour. */
  readonly title: string
  readonly file:
    `${'server' | 'clock-server' | 'client'}/dist/core/${string}.js` | `protocol/dist/${string}.js`
  readonly from: string
  readonly to: string
  /**
   * Where to search for a plan that exposes the mutant: a fault mix's seeds from 1 on, or a kept plan. With `its plan`,
   * the stored plan is never shrunk, since some of its faults only serve to tempt a checker into an excuse.
   */
  readonly in: FaultMix | `${string}.json` | 'its plan'
  /** The guarantee that must be reported as violated. Default: any. */
  readonly breaks?: string
}
