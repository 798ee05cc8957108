/**
 * Tracks damaged chunks in otherwise intact batches. A copy replaces whole batches, so such a batch counts as missing.
 * Until it is replaced, only readers of the damaged chunks lose messages.
 */
import { within, without, type Range } from '../storage/ranges.js'
import type { Selection } from '../reading/scan.js'
import type { Chunk } from '../storage/store.js'

export interface DamageRow {
  readonly topic: string
  /** The log range of the damaged chunk's messages. */
  readonly range: Range
  /** The parts of the chunk's batch that the archive covered before the damage. */
  readonly batch: readonly Range[]
}

/** Beyond this many damaged chunks, a further one makes its whole batch count as lost. */
const maxRows = 256

export class Damage {
  rows: readonly DamageRow[] = []

  /**
   * Records a damaged chunk.
   * @param covered the parts of the chunk's batch that the archive covers; empty if the batch was already found damaged
   * @returns whether the damage affects messages that were not yet known to be missing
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

  /** Drops the records of the batches that overlap this range, so that their other chunks no longer count as intact. */
  forget(range: Pick<Range, 'epoch' | 'from' | 'to'>): void {
    const gone = this.#rowsOf(range)
    if (gone.length > 0) this.rows = this.rows.filter((row) => !gone.includes(row))
  }

  /**
   * Narrows the archive's missing ranges to the parts that may contain selected messages. The results are sorted by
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
