/**
 * Classifies the input of one event-loop turn, which decides how much end-of-turn work is needed
 * (docs/internals/hot-path.md):
 *
 * - nothing: only heartbeats without new information, as in an idle cluster;
 * - traffic: messages are flowing, but no server, client or account has changed, as in most turns under load;
 * - any other change, which needs all of the work.
 */
export class TurnChanges {
  #has = true
  #hasTraffic = false

  /**
   * Records that this event-loop turn has changed more than the state of one link, so all end-of-turn work must run. A
   * needless call costs only time.
   */
  note(): void {
    this.#has = true
  }

  noteTraffic(): void {
    this.#hasTraffic = true
  }

  get has(): boolean {
    return this.#has
  }

  get hasTraffic(): boolean {
    return this.#hasTraffic
  }

  clear(): void {
    this.#has = false
    this.#hasTraffic = false
  }
}
