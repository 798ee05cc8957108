/**
 * The interface of a table that is derived from the log. Besides applying and undoing entries, it supports snapshots
 * and storage, so that it outlives log compaction.
 */
import type {
  AccessRow,
  AccountBody,
  LogIndex,
  LogRun,
  PolicyRow,
  RegisterBody,
  TableRecord,
  Tombstone,
} from '@jwp/protocol'
import type { Steps } from '../../base/turn-budget.js'
import type { LogProjection, Restart } from '../../replication/services.js'
import type { TableChanges, Tables } from '../../replication/services.js'
import type { UnmergedChanges } from './retained-change.js'

type RequiredHooks = Required<Pick<LogProjection, 'apply' | 'truncateTo' | 'settle' | 'restart'>>

export interface TableProjection extends Omit<LogProjection, keyof RequiredHooks>, RequiredHooks {
  /** This table's part of a snapshot at `index`. A large table captures its rows at once, and arranges them in steps. */
  snapshotAt(index: LogIndex): Partial<Tables> | Steps<Partial<Tables>>
  /**
   * This table's changes to write to disk: those in `unstored`, plus the effects of the entries being dropped from the
   * log.
   */
  changesFor(dropped: DroppedEntries, unstored: Partial<TableChanges>): Partial<TableChanges>
  /**
   * Called before another server's snapshot replaces the table. The returned function is called afterwards, and
   * republishes the local changes that must not be lost. Without this method, the snapshot wins.
   */
  beforeSnapshot?(republish: Republish): () => void
  /** A table that can be large builds a snapshot's rows part by part, and `restart` swaps them in (`stagedFor`). */
  stage?(): StagedTable
}

/** The rows of a snapshot, and their indexes. They must not affect the server, since the snapshot may never be complete. */
export interface StagedTable {
  add(part: Tables): void
}

/** The staged rows for this restart. A restart from the disk has none yet, and builds them at once. */
export function stagedFor<Staged extends StagedTable>(
  table: { stage(): Staged } & LogProjection,
  { base, staged }: Restart,
): Staged {
  if (staged?.has(table) === true) return staged.get(table) as Staged
  const whole = table.stage()
  whole.add(base)
  return whole
}

/** The entries after `after`, up to `upTo`. */
export interface DroppedEntries {
  readonly after: LogIndex
  readonly upTo: LogIndex
  has(...kinds: readonly LogRun['kind'][]): boolean
}

/** The components through which `beforeSnapshot` republishes local changes that a snapshot has overwritten. */
export interface Republish {
  readonly registration: { republish(account: RegisterBody): void }
  readonly accountChanges: { republish(change: AccountBody): void }
  readonly accessChanges: { keep(before: readonly AccessRow[]): void }
  readonly retainedMerge: { keep(table: UnmergedChanges): void }
  readonly retentionChanges: {
    keepPolicies(before: ReadonlyMap<string, PolicyRow>): void
    keepTombstones(before: ReadonlyMap<string, Tombstone>): void
  }
}

/** A projection's table as key-value records. */
export interface StoredTable<Value = unknown> {
  /** The table's name in the data folder. */
  readonly name: string
  /**
   * `value`: one record, whose key is the table's name. `map`: a record per key. `sequence`: records in insertion order,
   * stored without their keys; the first record of a key stays until it is deleted. `records`: a map that shares
   * its storage with others, and leaves no trace while it is empty (`keyed-table.ts`).
   */
  readonly layout: 'value' | 'map' | 'sequence' | 'records'
  /** What error messages call a record, before its key. */
  readonly label?: string
  /** @throws MalformedMessage */
  check(value: unknown, key: string): Value
  toRecords(tables: Tables): Iterable<readonly [key: string, value: Value]>
  fromRecords(records: readonly (readonly [key: string, value: Value])[]): Partial<Tables>
  /** The records to write, in order. An undefined value deletes the record. */
  writes(changes: TableChanges): Iterable<readonly [key: string, value: Value | undefined]>
}

/** Joins the projections' parts of a snapshot or change. All of them may contribute to `records`. */
export function joinParts<Whole extends Pick<Tables, 'records'>>(parts: readonly Partial<Whole>[]): Whole {
  const records = new Array<TableRecord>().concat(...parts.map((part) => part.records ?? []))
  return Object.assign({}, ...parts, records.length === 0 ? {} : { records }) as Whole
}

/** Pairs rows with their keys lazily, since a table may have a million rows. */
export function* keyed<Row>(
  rows: Iterable<Row>,
  keyOf: (row: Row) => string,
): Generator<readonly [string, Row]> {
  for (const row of rows) yield [keyOf(row), row]
}

export const unlessEmpty = <Row>(rows: readonly Row[]): readonly Row[] | undefined =>
  rows.length === 0 ? undefined : rows
