/** The base of the checkers that compare what a live subscriber received with the final log. */
import type { LogIndex } from '@jwp/protocol'
import { Checker, type CheckedRun } from './checker.js'
import { excuseOnEitherSide, type Position } from './forks.js'
import { expiredWithGap, type Missed } from './missed.js'

/** Why one subscriber may lack a message. `index` is the message's index in the final log. */
export interface StreamExcuses {
  /**
   * Returns a reason if the message was logged while the subscriber was served from a diverged log, which had other
   * messages and ACLs at these indexes.
   */
  byFork(key: string, index: LogIndex | undefined): string | undefined
  /** Like `byFork`, but also returns a reason if the subscriber was told that it has missed the message. */
  of(key: string, index: LogIndex | undefined): string | undefined
}

export abstract class StreamChecker extends Checker {
  readonly #missed: Missed

  constructor(run: CheckedRun, missed: Missed) {
    super(run)
    this.#missed = missed
  }

  /** @param hasGap whether the subscriber was notified of a gap */
  protected excusesOf(host: string, hasGap: boolean): StreamExcuses {
    const forks = this.run.forks.seenBy(host)
    const byFork: StreamExcuses['byFork'] = (key, index) => excuseOnEitherSide(forks, key, index)
    return {
      byFork,
      of: (key, index) =>
        byFork(key, index) ?? (hasGap && this.#missed.wasSentTo(host, key) ? expiredWithGap : undefined),
    }
  }

  /** Maps the position at which a subscription was confirmed to its start index in the final log. */
  protected startOf(position: Position): LogIndex {
    const fork = this.run.forks.at(position)
    return fork === undefined ? position.index : fork.first - 1
  }
}
