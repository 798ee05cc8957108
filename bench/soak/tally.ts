/** Counts events and expected failures by name, for the final report. */
export class Tally {
  readonly #counts = new Map<string, number>()

  add(what: string, times = 1): void {
    this.#counts.set(what, (this.#counts.get(what) ?? 0) + times)
  }

  count(what: string): number {
    return this.#counts.get(what) ?? 0
  }

  failed(doing: string, error: unknown): void {
    const { name, message } = error as Error
    // Mask ids and numbers, so that errors of the same kind share a counter.
    this.add(`${doing}: ${name} ${message.replaceAll(/[\w.-]*\d[\w.-]*/g, 'N').slice(0, 100)}`)
  }

  lines(): string[] {
    return [...this.#counts]
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(([what, times]) => `${String(times).padStart(9)}  ${what}`)
  }
}
