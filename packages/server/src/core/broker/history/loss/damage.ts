/**
 * Remembers which topics a damaged range of the history had. The range counts as missing until it is copied again, but
 * only readers of those topics lose messages.
 */
import { union, within, without, type Range } from '../values/ranges.js'
import type { Selection } from '../values/scan.js'
import type { Damaged } from '../segments/segment.js'

export interface DamageRow {
  readonly topic: string
  /** The log range of the damaged messages. */
  readonly range: Range
  /** The missing ranges in which the messages of all topics without a row are intact. */
  readonly batch: readonly Range[]
}

/** Beyond this many rows, a further damaged range concerns every reader. */
const maxRows = 256

export class Damage {
  constructor(public rows: readonly DamageRow[] = []) {}

  /**
   * Records damaged messages.
   * @param coverage the ranges that were not known to be missing
   * @returns whether the damage affects messages that were not yet known to be missing
   */
  add({ range, topics }: Damaged, coverage: readonly Range[]): boolean {
    const batch = [
      ...within([range], coverage),
      ...this.#rowsOf(range).flatMap((row) => within([range], row.batch)),
    ]
    const isKnown = (topic: string): boolean =>
      this.rows.some((row) => row.topic === topic && without([range], [row.range]).length === 0)
    const fresh = topics?.filter((topic) => !isKnown(topic))
    if (batch.length === 0 || (fresh?.length === 0 && within([range], coverage).length === 0)) return false
    if (fresh === undefined || this.rows.length + fresh.length > maxRows) this.forget(range)
    else this.rows = [...this.rows, ...fresh.map((topic) => ({ topic, range, batch: union(batch) }))]
    return true
  }

  /** Drops the rows that overlap this range, so that the other topics there no longer count as intact. */
  forget(range: Pick<Range, 'epoch' | 'from' | 'to'>): void {
    const gone = this.#rowsOf(range)
    if (gone.length > 0) this.rows = this.rows.filter((row) => !gone.includes(row))
  }

  /**
   * Narrows the history's missing ranges to the parts that may contain selected messages. The results are sorted by
   * their start, and may overlap.
   */
  narrowed(holes: readonly Range[], selection: Selection): readonly Range[] {
    if (this.rows.length === 0) return holes
    const selected = this.rows.filter(({ topic, range }) => range.toTimestamp > selection.floorOf(topic))
    const unexplained = without(
      holes,
      this.rows.flatMap(({ batch }) => batch),
    )
    return [
      ...unexplained,
      ...within(
        selected.map(({ range }) => range),
        holes,
      ),
    ].sort((a, b) => a.from - b.from)
  }

  #rowsOf({ epoch, from, to }: Pick<Range, 'epoch' | 'from' | 'to'>): DamageRow[] {
    return this.rows.filter(({ batch }) =>
      batch.some((it) => it.epoch === epoch && it.from < to && from < it.to),
    )
  }
}
