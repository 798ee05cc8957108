/**
 * Projection of each topic's retained message, independent of log retention. It never evicts: messages over the size
 * limit are rejected when published.
 */
import { isExactFilter, retainedRowShape, type LogIndex, type LogRun, type RetainedRow } from '@jwp/protocol'
import type { Restart } from '../../replication/log/log-projection.js'
import type { TableChanges, Tables } from '../../replication/storage/store-change.js'
import { keyed, type DroppedEntries, type StoredTable, type TableProjection } from '../projection.js'

/** A change of a topic's retained message, for undo. */
interface Step {
  readonly index: LogIndex
  readonly topic: string
  readonly row: RetainedRow | undefined
  readonly before: RetainedRow | undefined
}

/** Counted per row, so that the size limit also holds for small messages. */
const rowOverheadBytes = 256

export const retainedTable: StoredTable<RetainedRow> = {
  name: 'retained',
  layout: 'map',
  label: 'the retained message of',
  check: (value) => retainedRowShape(value, 'retained'),
  toRecords: ({ retained }) => keyed(retained, ({ topic }) => topic),
  fromRecords: (records) => ({ retained: records.map(([, row]) => row).sort((a, b) => a.index - b.index) }),
  writes: ({ retained }) => retained,
}

export class Retained implements TableProjection {
  /** In log order. */
  #rows = new Map<string, RetainedRow>()
  /** Undo steps within the retained log, oldest first. */
  #steps: Step[] = []
  #bytes = 0
  #orders = 0
  /** Topic counts by first segment. */
  #firstSegments = new Map<string, number>()

  get size(): number {
    return this.#rows.size
  }

  /** Approximate memory use. */
  get bytes(): number {
    return this.#bytes
  }

  /** Changes when iterators from `rows` become invalid. */
  get orders(): number {
    return this.#orders
  }

  /** In log order. Rows added during iteration come last. */
  rows(): Iterator<RetainedRow> {
    return this.#rows.values()
  }

  of(topic: string): RetainedRow | undefined {
    return this.#rows.get(topic)
  }

  /** A quick check that may give false positives, but no false negatives. */
  mayMatch(filter: string): boolean {
    if (isExactFilter(filter)) return this.#rows.has(filter)
    const first = firstSegmentOf(filter)
    return isExactFilter(first) ? this.#firstSegments.has(first) : this.#rows.size > 0
  }

  /** The total size if this line became its topic's retained message. */
  bytesWith(topic: string, lineBytes: number): number {
    return this.#bytes - bytesOf(this.of(topic)) + bytesFor(topic, lineBytes)
  }

  /** The table as it was at `index`, in log order. */
  rowsAt(index: LogIndex): RetainedRow[] {
    return [...this.#tableAt(index).values()]
  }

  /** Changes within the retained log, up to `index`. */
  changesUpTo(index: LogIndex): (readonly [topic: string, row: RetainedRow | undefined])[] {
    const changes = new Map<string, RetainedRow | undefined>()
    for (const step of this.#steps) {
      if (step.index > index) break
      changes.set(step.topic, step.row)
    }
    return [...changes]
  }

  applyActivities(run: LogRun, first: LogIndex): void {
    if (run.retain === undefined) return
    for (let k = 0; k < run.count; k++) this.#put(first + k, run.topic!, rowOf(run, k, first + k))
  }

  apply(): void {
    // Only activities are retained.
  }

  truncateTo(end: LogIndex): void {
    if ((this.#steps.at(-1)?.index ?? 0) <= end) return
    this.#rows = this.#tableAt(end)
    this.#steps = this.#steps.filter(({ index }) => index <= end)
    this.#ordered()
  }

  settle(settled: LogIndex): void {
    if ((this.#steps[0]?.index ?? Infinity) > settled) return
    for (const [, row] of this.changesUpTo(settled)) if (row !== undefined) detachLine(row)
    const after = this.#steps.findIndex(({ index }) => index > settled)
    this.#steps.splice(0, after === -1 ? this.#steps.length : after)
  }

  snapshotAt(index: LogIndex): Partial<Tables> {
    return { retained: this.rowsAt(index) }
  }

  changesFor({ upTo }: DroppedEntries, { retained = [] }: Partial<TableChanges>): Partial<TableChanges> {
    return { retained: [...retained, ...this.changesUpTo(upTo)] }
  }

  restart({ base: { retained } }: Restart): void {
    for (const row of retained) detachLine(row)
    this.#rows = new Map(retained.map((row) => [row.topic, row]))
    this.#steps = []
    this.#ordered()
  }

  #put(index: LogIndex, topic: string, row: RetainedRow | undefined): void {
    const before = this.#rows.get(topic)
    this.#steps.push({ index, topic, row, before })
    this.#bytes += bytesOf(row) - bytesOf(before)
    if (before === undefined && row !== undefined) this.#count(topic, 1)
    if (before !== undefined && row === undefined) this.#count(topic, -1)
    // Delete first, to keep the map in log order.
    this.#rows.delete(topic)
    if (row !== undefined) this.#rows.set(topic, row)
  }

  #tableAt(index: LogIndex): Map<string, RetainedRow> {
    const rows = new Map(this.#rows)
    let isOrdered = true
    for (let k = this.#steps.length - 1; k >= 0 && this.#steps[k]!.index > index; k--) {
      const { topic, before } = this.#steps[k]!
      rows.delete(topic)
      if (before !== undefined) rows.set(topic, before)
      isOrdered = false
    }
    return isOrdered ? rows : new Map([...rows].sort(([, a], [, b]) => a.index - b.index))
  }

  #ordered(): void {
    this.#orders++
    this.#bytes = 0
    this.#firstSegments.clear()
    for (const row of this.#rows.values()) {
      this.#bytes += bytesOf(row)
      this.#count(row.topic, 1)
    }
  }

  #count(topic: string, more: 1 | -1): void {
    const first = firstSegmentOf(topic)
    const count = (this.#firstSegments.get(first) ?? 0) + more
    if (count === 0) this.#firstSegments.delete(first)
    else this.#firstSegments.set(first, count)
  }
}

function rowOf(run: LogRun, k: number, index: LogIndex): RetainedRow | undefined {
  if (run.retain === 'clear') return undefined
  const { publisher, epoch, firstN, firstTimestamp, topic } = run
  return {
    ...{ topic: topic!, line: run.bodyAt(k), publisher, epoch, index },
    n: firstN + k,
    timestamp: firstTimestamp + k,
  }
}

/** Copies the line, so that it does not pin the buffer of a dropped run. */
function detachLine(row: RetainedRow): void {
  const { line } = row
  if (line.length < line.buffer.byteLength) (row as { line: Uint8Array }).line = new Uint8Array(line)
}

const firstSegmentOf = (name: string): string => name.split('/', 1)[0]!

const bytesFor = (topic: string, lineBytes: number): number => topic.length + lineBytes + rowOverheadBytes

const bytesOf = (row: RetainedRow | undefined): number =>
  row === undefined ? 0 : bytesFor(row.topic, row.line.length)
