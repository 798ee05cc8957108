/** The client's filters, reference-counted across its subscriptions. Each is sent to the server once per connection. */
export class OwnFilters {
  /** The number of subscriptions that use each filter. */
  readonly #holders = new Map<string, number>()
  /** Filters sent to the server on this connection. */
  #sent = new Set<string>()
  /** Filters that the server has confirmed. */
  readonly #confirmed = new Set<string>()

  isHeld(filter: string): boolean {
    return this.#holders.has(filter)
  }

  /** The number of subscriptions that use this filter. */
  holdersOf(filter: string): number {
    return this.#holders.get(filter) ?? 0
  }

  hold(filters: readonly string[]): void {
    for (const filter of filters) this.#holders.set(filter, (this.#holders.get(filter) ?? 0) + 1)
  }

  release(filters: readonly string[]): void {
    for (const filter of filters) {
      const others = (this.#holders.get(filter) ?? 1) - 1
      if (others > 0) this.#holders.set(filter, others)
      else this.#holders.delete(filter)
    }
  }

  /** Returns the filters to send with LOGIN: all except those that must be subscribed afterwards. */
  takeForLogin(isForLater: (filter: string) => boolean): readonly string[] {
    this.#confirmed.clear()
    this.#sent = new Set([...this.#holders.keys()].filter((filter) => !isForLater(filter)))
    return [...this.#sent]
  }

  /** Confirms the filters sent with a successful login, except those that `needsMore` selects. */
  loggedIn(needsMore: (filter: string) => boolean): readonly string[] {
    return this.confirm([...this.#sent].filter((filter) => !needsMore(filter)))
  }

  /** Returns the filters to subscribe and unsubscribe now, and marks them as sent. */
  takeChanges(): { readonly begun: readonly string[]; readonly ended: readonly string[] } {
    const begun = [...this.#holders.keys()].filter((filter) => !this.#sent.has(filter))
    const ended = [...this.#sent].filter((filter) => !this.#holders.has(filter))
    for (const filter of begun) this.#sent.add(filter)
    for (const filter of ended) {
      this.#sent.delete(filter)
      this.#confirmed.delete(filter)
    }
    return { begun, ended }
  }

  /** Records the server's confirmation. @returns the filters that are still wanted */
  confirm(filters: readonly string[]): readonly string[] {
    const held = filters.filter((filter) => this.#sent.has(filter))
    for (const filter of held) this.#confirmed.add(filter)
    return held
  }

  /** Removes filters that the server has denied. @returns those that were still in use */
  refuse(filters: readonly string[]): readonly string[] {
    const wanted = filters.filter((filter) => this.#holders.has(filter))
    for (const filter of filters) {
      this.#holders.delete(filter)
      this.#sent.delete(filter)
      this.#confirmed.delete(filter)
    }
    return wanted
  }

  /** The subset of these filters that the server has already confirmed. */
  confirmedOf(filters: readonly string[]): readonly string[] {
    return filters.filter((filter) => this.#confirmed.has(filter))
  }
}
