/** The tables of a data folder: an LMDB environment with one named database per table. */
import { newestLevel, type BatchLimits } from '@jwp/protocol'
import { storedTables, type StoredTable } from '@jwp/server/core'
import type { Database, Key, RootDatabase } from 'lmdb'
import { openEnvironment, type TablesOptions } from './environment.js'
import { TableDigests } from './table-digests.js'

export { openEnvironment, type TablesOptions }

/** With which format a folder begins: older servers read it as long as their network is at level 1. */
export const firstFormat = 5

/**
 * What is on the disk is as new as the kinds of its entries: software that does not speak their level must not read it,
 * and says so.
 */
export const formatAt = (level: number): number => firstFormat + level - 1

/** Those that this version reads. */
export const newestFormat = formatAt(newestLevel)
export const isReadable = (format: number): boolean => format >= firstFormat && format <= newestFormat

/** Of a block of queued entries: LMDB wants the pages of one block side by side. */
export const diskBlockLimits: BatchLimits = { maxEntries: 1_024, maxBytes: 1_048_576 }

/** Small facts, each under its name. */
export type FactName =
  | 'format'
  | 'server'
  | 'secret'
  | 'starts'
  | 'base'
  | 'end'
  | 'commit'
  | 'epoch'
  | 'contacts'
  | 'journal'
  | 'level'
  | 'oldest-level'
  | 'strict'

export interface Tables {
  readonly root: RootDatabase
  /** Makes all writes. */
  readonly digests: TableDigests
  /** Name of a fact → record. */
  readonly facts: Database<Buffer, FactName>
  /** First index → record of a block of log entries. It counts up to the next block's first index, or the log's end. */
  readonly log: Database<Buffer, number>
  /** Number of the block → record of a block of queued entries. */
  readonly queue: Database<Buffer, number>
  /** Number of a block → record of those of its entries that have left the queue: `[publisher, first n, count]`. */
  readonly unqueued: Database<Buffer, number>
  /** Publisher → highest number at the base. */
  readonly marks: Database<number, string>
  /** Index of a base → record of the dropped places below it that were no activities, from the base before on. */
  readonly others: Database<Buffer, number>
  /** The projections' records at the base. Those of the layouts `value` and `records` are among the facts. */
  readonly projections: ReadonlyMap<StoredTable, Database<Buffer, string | number>>
  /** Publisher → how far its session has confirmed. */
  readonly cursors: Database<number, string>
}

/**
 * Creates the tables that are missing.
 * @throws Error of the system or of LMDB
 */
export async function openTables(folder: string, options: TablesOptions): Promise<Tables> {
  const root = await openEnvironment(folder, options)
  const names = new Map<Database, string>()
  const open = <Value, K extends Key>(name: string, isBinary = true): Database<Value, K> => {
    const table = root.openDB<Value, K>(name, isBinary ? { encoding: 'binary' } : {})
    names.set(table, name)
    return table
  }
  const facts = open<Buffer, string | number>('facts')
  return {
    root,
    digests: new TableDigests(root, facts, names),
    facts: facts as Database<Buffer, FactName>,
    log: open('log'),
    queue: open('queue'),
    unqueued: open('unqueued'),
    marks: open('marks', false),
    others: open('others'),
    projections: new Map(
      storedTables.map((table) => [
        table,
        table.layout === 'value' || table.layout === 'records' ? facts : open(table.name),
      ]),
    ),
    cursors: open('cursors', false),
  }
}
