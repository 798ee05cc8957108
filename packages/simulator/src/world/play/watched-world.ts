/** A page's interface to a simulation, whether interactive or generated from a seed. */
import type { Act } from './deed.js'
import type { CloseLook, Picture } from './picture.js'

export interface WatchedWorld {
  /** Whole milliseconds since the simulation was first displayed. */
  readonly atMs: number
  /** All user actions, past and scheduled, in time order. */
  readonly acts: readonly Act[]
  /** Whether anything has happened since the last `takePicture` call. */
  readonly hasNews: boolean
  /** Schedules a user action, and performs it at once if it is due. */
  plan(act: Act): void
  /** Runs the simulation up to a later whole millisecond. */
  advanceTo(atMs: number): void
  /** Returns the current state, and the events since the last call. */
  takePicture(): Picture
  /** The details of a server, or undefined if none has this name. */
  lookCloser(name: string): CloseLook | undefined
}
