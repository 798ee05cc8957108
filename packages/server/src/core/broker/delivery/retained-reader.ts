/** Iterates over the retained messages that match some filters, in log order. Tolerates concurrent changes. */
import type { LogIndex, RetainedRow } from '@jwp/protocol'
import { isMemberTopic } from '@jwp/protocol/internal'
import { matcherOf } from '../common/topic-tree.js'
import type { Retained } from '../retention/retained.js'

type Table = Pick<Retained, 'matching' | 'of' | 'orders' | 'rows'>

export class RetainedReader {
  #filters: readonly string[]
  #matches: (topic: string) => boolean
  #rows: Iterator<RetainedRow>
  #orders: number
  #last: LogIndex = 0
  /**
   * A snapshot of the room members, newest first, so that a member that changes during the iteration does not seem to
   * have left.
   */
  readonly #members: RetainedRow[]
  readonly memberCount: number
  /** The next ordinary retained message, held back while room members with lower log indexes are returned. */
  #ahead: RetainedRow | undefined

  constructor(
    private readonly table: Table,
    filters: readonly string[],
    private readonly spend: (costUs: number) => void,
  ) {
    this.#filters = filters
    this.#matches = matcherOf(filters)
    this.#rows = this.#otherRows()
    this.#orders = table.orders
    const members = new Set(filters.filter(isMemberTopic).flatMap((filter) => table.matching(filter, spend)))
    this.#members = [...members].sort((a, b) => b.index - a.index)
    this.memberCount = members.size
  }

  /** Replaces the filters without repeating rows. */
  narrowTo(filters: readonly string[]): void {
    this.#filters = filters
    this.#matches = matcherOf(filters)
    this.#rows = this.#otherRows()
    this.#ahead = undefined
  }

  /**
   * Returns the next room member, or the next row up to `end`. Returns `'other'` if it skipped a row and must be called
   * again, and undefined at the end.
   */
  next(end: LogIndex): RetainedRow | 'other' | undefined {
    if (this.#orders !== this.table.orders) {
      this.#rows = this.#otherRows()
      this.#orders = this.table.orders
      this.#ahead = undefined
    }
    this.#ahead ??= (this.#rows.next() as IteratorResult<RetainedRow, undefined>).value
    const row = this.#ahead !== undefined && this.#ahead.index <= end ? this.#ahead : undefined
    if ((this.#members.at(-1)?.index ?? Infinity) < (row?.index ?? Infinity))
      return this.#ifMatching(this.#members.pop()!)
    if (row === undefined) return undefined
    this.#ahead = undefined
    // Skip a row that was already returned before the table was reordered, or that was replaced since the lookup.
    if (row.index <= this.#last || this.table.of(row.topic) !== row || isMemberTopic(row.topic))
      return 'other'
    if (this.#ifMatching(row) === 'other') return 'other'
    this.#last = row.index
    return row
  }

  #otherRows(): Iterator<RetainedRow> {
    return this.table.rows(
      this.#filters.filter((filter) => !isMemberTopic(filter)),
      this.spend,
    )
  }

  #ifMatching(row: RetainedRow): RetainedRow | 'other' {
    return this.#matches(row.topic) ? row : 'other'
  }
}
