/**
 * Tracks whether a client is waiting for an `everywhere` acknowledgement. If so, all servers report their applied index
 * promptly. Otherwise reports ride on heartbeats and other traffic, which saves each server two messages per isolated
 * publish.
 *
 * The demand travels up with the entries and down with the log. If it is lost with a link, heartbeats catch up later.
 */
import type { LogIndex } from '@jwp/protocol'
import type { LogFollower } from '../log/log-follower.js'

export class StabilityDemand implements LogFollower {
  /** A client awaits an `everywhere` acknowledgement for entries that have no log index yet. */
  #isPending = false
  #upTo: LogIndex = 0

  /** Clients await `everywhere` acknowledgements for entries up to this index. */
  get upTo(): LogIndex {
    return this.#upTo
  }

  /** Records that a client awaits an `everywhere` acknowledgement for entries that the root has not sequenced yet. */
  ask(): void {
    this.#isPending = true
  }

  /** Returns whether a client is waiting for the entries that are being sent to the parent, and clears that flag. */
  takePending(): boolean {
    const isPending = this.#isPending
    this.#isPending = false
    return isPending
  }

  /**
   * Called when the root has sequenced entries up to `last`, possibly including those that a client is waiting for.
   * @param isAll no ready entries remain
   */
  sequenced(last: LogIndex, isAll: boolean): void {
    if (!this.#isPending) return
    this.#upTo = last
    this.#isPending = !isAll
  }

  /** The parent reports that clients await `everywhere` acknowledgements up to this index. */
  learned(index: LogIndex): void {
    this.#upTo = Math.max(this.#upTo, index)
  }

  truncateTo(end: LogIndex): void {
    this.#upTo = Math.min(this.#upTo, end)
  }

  restartAt(): void {
    this.#upTo = 0
  }
}
