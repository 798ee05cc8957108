/**
 * Counts, per guarantee, the cases that were checked and those that were excused because the guarantee did not apply.
 */

export interface GuaranteeCoverage {
  /** A statement, such as "a device keeps its subscriptions". */
  readonly guarantee: string
  /** What is counted, in the plural. */
  readonly unit: string
  /** Cases in which a violation would have failed the run. */
  readonly checked: number
  /** Cases in which a violation would have been tolerated, by reason. */
  readonly excused: Readonly<Record<string, number>>
}

export class CoverageCounter {
  checked = 0
  readonly excused: Record<string, number> = {}

  check(count = 1): void {
    this.checked += count
  }

  /**
   * Counts cases in which the guarantee did not apply.
   * @param reason a clause that can follow "because". Cases are grouped by it, so it must not contain names or numbers
   * specific to one simulation run
   */
  excuse(reason: string, count = 1): void {
    if (count > 0) this.excused[reason] = (this.excused[reason] ?? 0) + count
  }

  /** Counts cases as excused if there is an excuse, and otherwise as checked. Returns whether to check them. */
  checksUnless(excuse: string | undefined, count = 1): boolean {
    if (excuse === undefined) this.check(count)
    else this.excuse(excuse, count)
    return excuse === undefined
  }
}

export class Coverage {
  readonly #counters = new Map<string, { readonly unit: string; readonly counter: CoverageCounter }>()

  /** The counter of a guarantee, which is created on first use. */
  of(guarantee: string, unit: string): CoverageCounter {
    let known = this.#counters.get(guarantee)
    if (known === undefined) this.#counters.set(guarantee, (known = { unit, counter: new CoverageCounter() }))
    return known.counter
  }

  /** The counts for each guarantee that had at least one case. */
  report(): GuaranteeCoverage[] {
    return [...this.#counters]
      .map(([guarantee, { unit, counter }]) => ({
        guarantee,
        unit,
        checked: counter.checked,
        excused: { ...counter.excused },
      }))
      .filter(({ checked, excused }) => checked > 0 || Object.keys(excused).length > 0)
  }
}
