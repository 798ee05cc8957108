/**
 * Decides when to confirm the client's position to the server: often enough that few messages are redelivered after a
 * crash, but not once per message. Anonymous users have no backlog, so their confirmations have no deadline: they only
 * help a client that loses its log position.
 */
import type { LogIndex } from '@jwp/protocol'
import type { ClientLimits } from '../common/options.js'

export class Confirmations {
  readonly #limits: ClientLimits
  readonly #isNamed: boolean
  #confirmed: LogIndex = 0
  #dueMs: number | undefined
  /** The number of log entries by which individual subscriptions have advanced since the last confirmation. */
  #advance = 0

  constructor(limits: ClientLimits, isNamed: boolean) {
    this.#limits = limits
    this.#isNamed = isNamed
  }

  /** Starts a connection whose server knows the position `confirmed`. */
  begin(confirmed: LogIndex): void {
    this.#confirmed = confirmed
    this.#advance = 0
    this.#dueMs = undefined
  }

  /** Moves the confirmed position back after a log truncation. */
  truncateTo(end: LogIndex): void {
    this.#confirmed = Math.min(this.#confirmed, end)
  }

  subscriptionAdvanced(entries: number): void {
    this.#advance += entries
  }

  /** Whether it is time to confirm that everything up to `end` has been handled. */
  isDue(end: LogIndex, nowMs: number): boolean {
    if (end <= this.#confirmed && this.#advance === 0) {
      // The unconfirmed entries may have been truncated. Clear the deadline, or the timer would fire endlessly.
      this.#dueMs = undefined
      return false
    }
    if (this.#isNamed) this.#dueMs ??= nowMs + this.#limits.confirmEveryMs
    return (
      Math.max(end - this.#confirmed, this.#advance) >= this.#limits.confirmEvery ||
      nowMs >= (this.#dueMs ?? Infinity)
    )
  }

  /** Whether `end` is beyond the last confirmed position. */
  isBehind(end: LogIndex): boolean {
    return end > this.#confirmed
  }

  sent(end: LogIndex): void {
    this.begin(end)
  }

  nextDeadlineMs(): number {
    return this.#dueMs ?? Infinity
  }
}
