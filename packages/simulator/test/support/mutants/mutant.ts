/**
 * Single rules of the cores, taken out: each is a piece of the compiled code that is there exactly once, and what stands
 * in its place. The product knows nothing of this; a rule that has moved elsewhere fails its mutant's test rather than pass as caught.
 */
import type { FaultMix } from '@jwp/simulator'

export interface Mutant {
  /** What the code does then. */
  readonly title: string
  readonly file:
    `${'server' | 'clock-server' | 'client'}/dist/core/${string}.js` | `protocol/dist/${string}.js`
  readonly from: string
  readonly to: string
  /**
   * The worlds that notice it: seeds of this mix from 1 on, or one kept plan.
   * `its plan` is never shrunk, since it has faults whose only purpose is to tempt a checker into an excuse.
   */
  readonly in: FaultMix | `${string}.json` | 'its plan'
  /** The guarantee that must be reported as violated. Default: any. */
  readonly breaks?: string
}
