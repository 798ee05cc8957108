/** Goes through the retained activities that filters match, in the order of the log, while others come and go. */
import { filterMatches, isExactFilter, type LogIndex, type RetainedRow } from '@jwp/protocol'
import type { Retained } from '../subscriptions/retained.js'

type Table = Pick<Retained, 'of' | 'orders' | 'rows'>

export class RetainedReader {
  readonly #table: Table
  #filters: readonly string[]
  /** Without wildcards these are all that there can be. */
  #topics: readonly string[] | undefined
  #rows: Iterator<RetainedRow>
  #orders: number
  #last: LogIndex = 0

  constructor(table: Table, filters: readonly string[]) {
    this.#table = table
    this.#filters = filters
    this.#topics = topicsOf(filters)
    this.#rows = this.#begin()
    this.#orders = table.orders
  }

  /** From here on only what these match: what has come does not come again. */
  narrowTo(filters: readonly string[]): void {
    this.#filters = filters
    this.#topics = topicsOf(filters)
    this.#rows = this.#begin()
  }

  /** Up to `end`. `'other'`: this one is not asked for, and there may be more. Undefined: there are no more. */
  next(end: LogIndex): RetainedRow | 'other' | undefined {
    if (this.#orders !== this.#table.orders) {
      this.#rows = this.#begin()
      this.#orders = this.#table.orders
    }
    const { value, done } = this.#rows.next() as IteratorResult<RetainedRow, undefined>
    if (done === true || value.index > end) return undefined
    // The order was made anew, or it has been replaced since it was looked up.
    if (value.index <= this.#last || this.#table.of(value.topic) !== value) return 'other'
    if (this.#topics === undefined && !this.#filters.some((filter) => filterMatches(filter, value.topic)))
      return 'other'
    this.#last = value.index
    return value
  }

  #begin(): Iterator<RetainedRow> {
    if (this.#topics === undefined) return this.#table.rows()
    const rows = this.#topics.flatMap((topic) => this.#table.of(topic) ?? [])
    return rows.sort((a, b) => a.index - b.index).values()
  }
}

const topicsOf = (filters: readonly string[]): readonly string[] | undefined =>
  filters.every((filter) => isExactFilter(filter)) ? filters : undefined
