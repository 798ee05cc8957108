/**
 * Tracks the durable filters that the servers store for this device, and those that the program wants. Additions and
 * removals are resent at each login until the cluster has recorded them in its log.
 */
export class DurableFilters {
  readonly #wanted = new Set<string>()
  /** Filters that the program has unsubscribed permanently. */
  readonly #ended = new Set<string>()
  readonly #kept = new Set<string>()
  /** Filters sent to the server on this connection. */
  readonly #sent = new Set<string>()
  /** Filters added after the first login that have not been sent to any server. */
  readonly #unsent = new Set<string>()
  #hasLoggedIn = false

  want(filters: readonly string[]): void {
    for (const filter of filters) {
      const isKnown = this.#wanted.has(filter) || this.#ended.has(filter) || this.#kept.has(filter)
      if (this.#hasLoggedIn && !isKnown) this.#unsent.add(filter)
      this.#wanted.add(filter)
      this.#ended.delete(filter)
    }
  }

  /** Marks filters that no subscription uses any more for removal. */
  end(filters: readonly string[]): void {
    for (const filter of filters) {
      const isUnsent = this.#unsent.delete(filter)
      if (this.#wanted.delete(filter) && !isUnsent) this.#ended.add(filter)
    }
  }

  /** Stops requesting filters that were denied. The device keeps them in case permission returns. */
  giveUp(filters: readonly string[]): void {
    for (const filter of filters) this.#wanted.delete(filter)
  }

  isWanted(filter: string): boolean {
    return this.#wanted.has(filter)
  }

  /**
   * Call after a successful login.
   * @param kept all of the device's durable filters
   * @returns those that the program has neither subscribed nor unsubscribed
   */
  loggedIn(kept: readonly string[]): readonly string[] {
    this.#hasLoggedIn = true
    this.#kept.clear()
    this.#sent.clear()
    this.keep(kept)
    return kept.filter((filter) => !this.#wanted.has(filter) && !this.#ended.has(filter))
  }

  keep(filters: readonly string[]): void {
    for (const filter of filters) this.#kept.add(filter)
  }

  /** Records that the servers no longer store these filters. */
  forget(filters: readonly string[]): void {
    for (const filter of filters) {
      this.#kept.delete(filter)
      this.#ended.delete(filter)
    }
  }

  isKept(filter: string): boolean {
    return this.#kept.has(filter)
  }

  /** Whether the servers store the filter and the program has not unsubscribed it. */
  staysKept(filter: string): boolean {
    return this.#kept.has(filter) && !this.#ended.has(filter)
  }

  /** Returns the new durable filters to send to the server, and marks them as sent. */
  takeBegun(): readonly string[] {
    const begun = [...this.#wanted].filter((filter) => !this.#kept.has(filter) && !this.#sent.has(filter))
    for (const filter of begun) this.#sent.add(filter)
    this.#unsent.clear()
    return begun
  }

  /** Returns the stored filters that were unsubscribed while offline. */
  takeEnded(): readonly string[] {
    return [...this.#ended].filter((filter) => this.#kept.delete(filter))
  }
}
