/**
 * What this turn has brought, which decides how much of its end is needed (docs/internals/hot-path.md):
 *
 * - nothing, as the heartbeats of neighbours that have nothing to say. In an idle network there are no other turns;
 * - traffic: activities have moved on their way, and no server, client or account has changed. Most turns under load;
 * - news: anything else.
 */
export class TurnNews {
  #has = true
  #hasTraffic = false

  /** Something is different now for more than the link that it came on. Told too often, it costs only time. */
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

  /** All of it was looked at. */
  clear(): void {
    this.#has = false
    this.#hasTraffic = false
  }
}
