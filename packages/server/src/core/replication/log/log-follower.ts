/**
 * A local component that holds log indexes, and must adjust them when the log is truncated or replaced by a snapshot.
 * These components are notified in a fixed order.
 */
import type { LogIndex } from '@jwp/protocol'

export interface LogFollower {
  /** The log was truncated after `end`; different entries may reuse the later indexes. */
  truncateTo(end: LogIndex): void
  /** The log restarts from a snapshot at `index`. */
  restartAt(index: LogIndex): void
}

export class LogFollowers implements LogFollower {
  /** @param ordered evaluated lazily, so that the followers can be constructed after this object */
  constructor(private readonly ordered: () => readonly LogFollower[]) {}

  truncateTo(end: LogIndex): void {
    for (const follower of this.ordered()) follower.truncateTo(end)
  }

  restartAt(index: LogIndex): void {
    for (const follower of this.ordered()) follower.restartAt(index)
  }
}
