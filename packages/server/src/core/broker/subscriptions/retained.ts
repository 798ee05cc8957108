/**
 * The last activity of each topic that its publisher has asked to keep: a table that is a function of the applied log,
 * whatever of the log is still kept. It never drops anything: what there is no room for is refused where it is
 * published.
 */
import { isExactFilter, retainedRowShape, type LogIndex, type LogRun, type RetainedRow } from '@jwp/protocol'
import type { Restart } from '../../replication/log/log-projection.js'
import type { TableChanges, Tables } from '../../replication/storage/store-change.js'
import { keyed, type DroppedEntries, type StoredTable, type TableProjection } from '../projection.js'

/** A topic has another last one since this place, or none. */
interface Step {
  readonly index: LogIndex
  readonly topic: string
  readonly row: RetainedRow | undefined
  readonly before: RetainedRow | undefined
}

/** What a row costs beside its texts, in bytes: small ones must not make the limit a lie. */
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
  /** In the order of the log. */
  #rows = new Map<string, RetainedRow>()
  /** Within the log that is kept, oldest first. */
  #steps: Step[] = []
  #bytes = 0
  #orders = 0
  /** How many of the topics begin with each first level. */
  #beginnings = new Map<string, number>()

  /** Topics that have one. */
  get size(): number {
    return this.#rows.size
  }

  /** Memory that they take, in bytes, roughly. */
  get bytes(): number {
    return this.#bytes
  }

  /** Who goes through `rows` has to begin anew when this number changes. */
  get orders(): number {
    return this.#orders
  }

  /** In the order of the log. What comes while somebody goes through them comes at the end. */
  rows(): Iterator<RetainedRow> {
    return this.#rows.values()
  }

  of(topic: string): RetainedRow | undefined {
    return this.#rows.get(topic)
  }

  /**
   * False: nothing that this filter matches is retained. Else it has to be looked for, and there may be none either.
   */
  mayMatch(filter: string): boolean {
    if (isExactFilter(filter)) return this.#rows.has(filter)
    const first = firstLevelOf(filter)
    return isExactFilter(first) ? this.#beginnings.has(first) : this.#rows.size > 0
  }

  /** What there would be in all with this line as the last one of its topic, in bytes. */
  bytesWith(topic: string, lineBytes: number): number {
    return this.#bytes - bytesOf(this.of(topic)) + bytesFor(topic, lineBytes)
  }

  /** The table as it was at `index`, in the order of the log. */
  rowsAt(index: LogIndex): RetainedRow[] {
    return [...this.#tableAt(index).values()]
  }

  /** What changed of the table up to `index`, within the log that is kept. */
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

  cutTo(end: LogIndex): void {
    if ((this.#steps.at(-1)?.index ?? 0) <= end) return
    this.#rows = this.#tableAt(end)
    this.#steps = this.#steps.filter(({ index }) => index <= end)
    this.#ordered()
  }

  settle(settled: LogIndex): void {
    if ((this.#steps[0]?.index ?? Infinity) > settled) return
    for (const [, row] of this.changesUpTo(settled)) if (row !== undefined) keepAlone(row)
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
    for (const row of retained) keepAlone(row)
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
    // At the end, not at the place that it had.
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
    this.#beginnings.clear()
    for (const row of this.#rows.values()) {
      this.#bytes += bytesOf(row)
      this.#count(row.topic, 1)
    }
  }

  #count(topic: string, more: 1 | -1): void {
    const first = firstLevelOf(topic)
    const count = (this.#beginnings.get(first) ?? 0) + more
    if (count === 0) this.#beginnings.delete(first)
    else this.#beginnings.set(first, count)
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

/** Once the log has dropped what came with it, a line must not keep all of that in memory. */
function keepAlone(row: RetainedRow): void {
  const { line } = row
  if (line.length < line.buffer.byteLength) (row as { line: Uint8Array }).line = new Uint8Array(line)
}

const firstLevelOf = (name: string): string => name.split('/', 1)[0]!

const bytesFor = (topic: string, lineBytes: number): number => topic.length + lineBytes + rowOverheadBytes

const bytesOf = (row: RetainedRow | undefined): number =>
  row === undefined ? 0 : bytesFor(row.topic, row.line.length)
