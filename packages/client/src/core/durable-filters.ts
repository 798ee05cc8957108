/**
 * Which filters the log keeps for this device, as far as servers have said, and which the program wants it to keep. What
 * differs is said again at each login, until the log has it.
 */
export class DurableFilters {
  readonly #wanted = new Set<string>()
  /** The program is done with them for ever. */
  readonly #ended = new Set<string>()
  readonly #kept = new Set<string>()
  /** Of these the server has been told on this connection. */
  readonly #said = new Set<string>()
  /** Wanted since the first login, and no server has been told. */
  readonly #unsaid = new Set<string>()
  #hasLoggedIn = false

  want(filters: readonly string[]): void {
    for (const filter of filters) {
      const isKnown = this.#wanted.has(filter) || this.#ended.has(filter) || this.#kept.has(filter)
      if (this.#hasLoggedIn && !isKnown) this.#unsaid.add(filter)
      this.#wanted.add(filter)
      this.#ended.delete(filter)
    }
  }

  /** No subscription has them any more. */
  end(filters: readonly string[]): void {
    for (const filter of filters) {
      const isUnsaid = this.#unsaid.delete(filter)
      if (this.#wanted.delete(filter) && !isUnsaid) this.#ended.add(filter)
    }
  }

  /** The program may not have them now. The device keeps them, for when it may. */
  giveUp(filters: readonly string[]): void {
    for (const filter of filters) this.#wanted.delete(filter)
  }

  isWanted(filter: string): boolean {
    return this.#wanted.has(filter)
  }

  /** A login has succeeded. @param kept all that the device has; @returns those of which the program has said nothing */
  loggedIn(kept: readonly string[]): readonly string[] {
    this.#hasLoggedIn = true
    this.#kept.clear()
    this.#said.clear()
    this.keep(kept)
    return kept.filter((filter) => !this.#wanted.has(filter) && !this.#ended.has(filter))
  }

  keep(filters: readonly string[]): void {
    for (const filter of filters) this.#kept.add(filter)
  }

  /** They are kept no longer. */
  forget(filters: readonly string[]): void {
    for (const filter of filters) {
      this.#kept.delete(filter)
      this.#ended.delete(filter)
    }
  }

  isKept(filter: string): boolean {
    return this.#kept.has(filter)
  }

  /** It is kept, and the program has not ended it. */
  staysKept(filter: string): boolean {
    return this.#kept.has(filter) && !this.#ended.has(filter)
  }

  /** What the log must be told now: it counts as said. */
  takeBegun(): readonly string[] {
    const begun = [...this.#wanted].filter((filter) => !this.#kept.has(filter) && !this.#said.has(filter))
    for (const filter of begun) this.#said.add(filter)
    this.#unsaid.clear()
    return begun
  }

  /** Those that have ended while the log could not be told. */
  takeEnded(): readonly string[] {
    return [...this.#ended].filter((filter) => this.#kept.delete(filter))
  }
}
