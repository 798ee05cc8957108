/**
 * A component that holds log indexes, and must adjust them on truncation or snapshot install. Followers are called in
 * the order of one list.
 */
import type { LogIndex } from '@jwp/protocol'

export interface LogFollower {
  /** The log was truncated after `end`; different entries may reuse the later indexes. */
  truncateTo(end: LogIndex): void
  /** The log restarts from a snapshot at `index`. */
  restartAt(index: LogIndex): void
}

export class LogFollowers implements LogFollower {
  readonly #ordered: () => readonly LogFollower[]
  #list: readonly LogFollower[] | undefined

  /** @param ordered evaluated lazily, once, so that the followers can be constructed after this object */
  constructor(ordered: () => readonly LogFollower[]) {
    this.#ordered = ordered
  }

  get #all(): readonly LogFollower[] {
    return (this.#list ??= this.#ordered())
  }

  truncateTo(end: LogIndex): void {
    for (const follower of this.#all) follower.truncateTo(end)
  }

  restartAt(index: LogIndex): void {
    for (const follower of this.#all) follower.restartAt(index)
  }
}
