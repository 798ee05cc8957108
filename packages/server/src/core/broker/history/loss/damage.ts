/**
 * The damaged chunks of batches that are otherwise intact. A copy replaces whole batches, so those count as holes. Until
 * then, only the readers of these chunks lose anything.
 */
import { within, without, type Range } from '../storage/ranges.js'
import type { Selection } from '../reading/scan.js'
import type { Chunk } from '../storage/store.js'

export interface DamageRow {
  readonly topic: string
  /** Of the chunk's messages. */
  readonly range: Range
  /** The parts of its batch that were covered. */
  readonly batch: readonly Range[]
}

/** Beyond this, a whole batch counts as lost. */
const maxRows = 256

export class Damage {
  rows: readonly DamageRow[] = []

  /**
   * @param covered the parts of its batch that are covered; none if another chunk has uncovered them
   * @returns whether readers lose more than was known
   */
  add(chunk: Chunk, covered: readonly Range[]): boolean {
    const { topic, first, last, firstTimestamp, lastTimestamp } = chunk
    const { epoch } = chunk.batch
    const range = {
      epoch,
      from: first - 1,
      to: last,
      fromTimestamp: firstTimestamp - 1,
      toTimestamp: lastTimestamp,
    }
    const known = this.#rowsOf(chunk.batch)
    const batch = covered.length > 0 ? covered : known[0]?.batch
    if (batch === undefined) return false
    if (covered.length === 0 && known.some((row) => row.range.to === last)) return false
    if (this.rows.length < maxRows) this.rows = [...this.rows, { topic, range, batch }]
    else this.forget(chunk.batch)
    return true
  }

  /** The batches that overlap this range are no longer known to be intact otherwise. */
  forget(range: Pick<Range, 'epoch' | 'from' | 'to'>): void {
    const gone = this.#rowsOf(range)
    if (gone.length > 0) this.rows = this.rows.filter((row) => !gone.includes(row))
  }

  /** The parts of these holes in which selected messages may be missing, by their start. They may overlap. */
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
