/** Iterates over the retained messages that match some filters, in log order. Tolerates concurrent changes. */
import { filterMatches, type LogIndex, type RetainedRow } from '@jwp/protocol'
import type { Retained } from '../retention/retained.js'

type Table = Pick<Retained, 'of' | 'orders' | 'rows'>

export class RetainedReader {
  #filters: readonly string[]
  #rows: Iterator<RetainedRow>
  #orders: number
  #last: LogIndex = 0

  constructor(
    private readonly table: Table,
    filters: readonly string[],
  ) {
    this.#filters = filters
    this.#rows = this.table.rows(this.#filters)
    this.#orders = table.orders
  }

  /** Replaces the filters without repeating rows. */
  narrowTo(filters: readonly string[]): void {
    this.#filters = filters
    this.#rows = this.table.rows(this.#filters)
  }

  /** The next row up to `end`. `'other'`: a row was skipped, call again. Undefined: done. */
  next(end: LogIndex): RetainedRow | 'other' | undefined {
    if (this.#orders !== this.table.orders) {
      this.#rows = this.table.rows(this.#filters)
      this.#orders = this.table.orders
    }
    const { value, done } = this.#rows.next() as IteratorResult<RetainedRow, undefined>
    if (done === true || value.index > end) return undefined
    // Already returned before the table was reordered, or replaced since the lookup.
    if (value.index <= this.#last || this.table.of(value.topic) !== value) return 'other'
    if (!this.#filters.some((filter) => filterMatches(filter, value.topic))) return 'other'
    this.#last = value.index
    return value
  }
}
