/**
 * The base of projections that are one map of rows. Their rows travel in the generic `records` list of snapshots, journals
 * and backups, which exists from feature level 3 on: no row may be added below that level.
 */
import {
  list,
  MalformedMessage,
  oneOf,
  record,
  type Check,
  type LogEntry,
  type LogIndex,
  type Platform,
  type TableRecord,
} from '@jwp/protocol'
import type { Restart } from '../replication/log/log-projection.js'
import type { TableChanges, Tables } from '../replication/storage/store-change.js'
import { firstWhere } from './history/first-where.js'
import type { DroppedEntries, StoredTable, TableProjection } from './projection.js'

/** Name and key together must fit an LMDB key: 1,978 bytes. Rows must survive MessagePack, and are never mutated. */
export function keyedTable<Row>(name: string, shape: Check<Row>): StoredTable<Row> {
  const own = ({ records = [] }: Pick<Tables, 'records'>): (readonly [string, Row])[] =>
    records.filter(([table]) => table === name).map(([, key, row]) => [key, row as Row])
  return {
    name,
    layout: 'records',
    label: `the ${name} record`,
    check: (value) => shape(value, name),
    toRecords: own,
    fromRecords: (rows) => asRecords(name, rows),
    writes: own,
  }
}

/** Sorted, so that equal tables give equal snapshots. */
function asRecords(name: string, rows: Iterable<readonly [string, unknown]>): Pick<Tables, 'records'> {
  const records = Array.from(rows, ([key, row]): TableRecord => [name, key, row])
  return records.length === 0 ? {} : { records: records.sort(([, a], [, b]) => (a < b ? -1 : 1)) }
}

interface Step<Row> {
  readonly index: LogIndex
  readonly key: string
  readonly row: Row | undefined
  readonly before: Row | undefined
}

export abstract class KeyedTable<Row> implements TableProjection {
  readonly #stored: StoredTable<Row>
  readonly #rows = new Map<string, Row>()
  /** Undo steps within the retained log, oldest first. */
  #steps: Step<Row>[] = []
  #revision = 0

  constructor(stored: StoredTable<Row>) {
    this.#stored = stored
  }

  abstract apply(entry: LogEntry, index: LogIndex): void

  /** In no particular order. */
  get rows(): ReadonlyMap<string, Row> {
    return this.#rows
  }

  /** Changes whenever the rows do. */
  get revision(): number {
    return this.#revision
  }

  /** The rows as they were at `index`, or at the start of the retained log if that is later. */
  rowsAt(index: LogIndex): Map<string, Row> {
    const rows = new Map(this.#rows)
    for (const { key, before } of this.#steps.slice(this.#stepsUpTo(index)).reverse())
      write(rows, key, before)
    return rows
  }

  truncateTo(end: LogIndex): void {
    const undone = this.#steps.splice(this.#stepsUpTo(end))
    if (undone.length > 0) this.#revision++
    for (const { key, before } of undone.reverse()) this.#write(key, before)
  }

  settle(settled: LogIndex): void {
    if ((this.#steps[0]?.index ?? Infinity) <= settled) this.#steps.splice(0, this.#stepsUpTo(settled))
  }

  snapshotAt(index: LogIndex): Partial<Tables> {
    return asRecords(this.#stored.name, this.rowsAt(index))
  }

  changesFor({ upTo }: DroppedEntries, unstored: Partial<TableChanges>): Partial<TableChanges> {
    const changes = new Map(this.#stored.writes(unstored as TableChanges))
    for (const { index, key, row } of this.#steps) {
      if (index > upTo) break
      changes.set(key, row)
    }
    return asRecords(this.#stored.name, changes)
  }

  restart({ base }: Restart): void {
    for (const key of [...this.#rows.keys()]) this.#write(key, undefined)
    for (const [key, row] of this.#stored.toRecords(base)) this.#write(key, row)
    this.#steps = []
    this.#revision++
  }

  /** Records the effect of the entry at `index`. An undefined row deletes. */
  protected put(index: LogIndex, key: string, row: Row | undefined): void {
    this.#steps.push({ index, key, row, before: this.#rows.get(key) })
    this.#write(key, row)
    this.#revision++
  }

  /** Called for each change of a row, for tables that keep an index. */
  protected written?(key: string, row: Row | undefined): void

  #write(key: string, row: Row | undefined): void {
    write(this.#rows, key, row)
    this.written?.(key, row)
  }

  /** Infinity if there is none. */
  protected firstChangeAfter(index: LogIndex): LogIndex {
    return this.#steps[this.#stepsUpTo(index)]?.index ?? Infinity
  }

  #stepsUpTo(index: LogIndex): number {
    return firstWhere(this.#steps, (step) => step.index > index)
  }
}

function write<Row>(rows: Map<string, Row>, key: string, row: Row | undefined): void {
  if (row === undefined) rows.delete(key)
  else rows.set(key, row)
}

/** An entry's JSON body. Every server skips a malformed one, so that it cannot break the log. */
export function bodyOf<Body>(
  { kind, body }: Pick<LogEntry, 'kind' | 'body'>,
  shape: Check<Body>,
  platform: Pick<Platform, 'decodeUtf8'>,
): Body | undefined {
  try {
    return shape(JSON.parse(platform.decodeUtf8(body)), kind)
  } catch (error) {
    if (error instanceof MalformedMessage || error instanceof SyntaxError) return undefined
    throw error
  }
}

/** A body of operations: each has the `common` fields, and those of what it `does`. */
export function operationList<Operation extends { readonly does: string }>(
  common: Check<object>,
  fieldsOf: Readonly<Record<Operation['does'], Check<object>>>,
): Check<Operation[]> {
  const kind = record({ does: oneOf(Object.keys(fieldsOf) as Operation['does'][]) })
  return list((value, where) => {
    const head = { ...common(value, where), ...kind(value, where) }
    return { ...head, ...fieldsOf[head.does](value, where) } as Operation
  }, Infinity)
}

/** Leaves out undefined fields, since a row must equal its stored form. */
export const defined = <Row extends object>(row: Row): Row =>
  Object.fromEntries(Object.entries(row).filter(([, value]) => value !== undefined)) as Row
