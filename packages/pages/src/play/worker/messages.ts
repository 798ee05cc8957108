/** Messages between the page and the simulation, which runs in a worker so that it never blocks the page. */
import type { FaultMix } from '@jwp/simulator/world'
import type { Act, CloseLook, Deed, Picture, Scene } from '@jwp/simulator/play'

export type ToWorld =
  /** Starts a simulation, and fast-forwards it to `atMs`. */
  | {
      readonly say: 'open'
      readonly opening: number
      readonly scene: Scene
      /** If set, replays the `jwp sim` run with this fault mix. All of `scene` except its seed is then ignored. */
      readonly faults?: FaultMix | undefined
      readonly atMs: number
    }
  /** Sets the simulated milliseconds per real millisecond. 0 pauses. */
  | { readonly say: 'pace'; readonly pace: number }
  /** Advances to the next event. */
  | { readonly say: 'step' }
  | { readonly say: 'act'; readonly does: Deed; readonly to: readonly string[] }
  /** Selects the server to report details of, or none if `name` is undefined. */
  | { readonly say: 'look'; readonly name: string | undefined }

export interface FromWorld {
  /** Identifies the `open` request, because snapshots of the previous simulation may still be in flight. */
  readonly opening: number
  readonly picture: Picture
  /** All of the simulation's actions, past and scheduled. */
  readonly acts: readonly Act[]
  readonly closer: CloseLook | undefined
  /** Whether the simulation is still fast-forwarding to the requested time. */
  readonly isCatchingUp: boolean
}
