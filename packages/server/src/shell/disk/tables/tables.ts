/** The tables of a data folder: an LMDB environment with one named database per table. */
import { newestLevel, type BatchLimits } from '@jwp/protocol'
import { storedTables, type StoredTable } from '@jwp/server/core'
import type { Database, Key, RootDatabase } from 'lmdb'
import { openEnvironment, type TablesOptions } from '../lmdb/environment.js'
import { TableDigests } from './table-digests.js'

export { openEnvironment, type TablesOptions }

/** The format of a new folder. Older servers can read it as long as the cluster is at feature level 1. */
export const firstFormat = 5

/**
 * The format for a feature level. It rises with the stored entries' level, so that releases without that level refuse
 * the folder.
 */
export const formatAt = (level: number): number => firstFormat + level - 1

/** The newest format that this version reads. */
export const newestFormat = formatAt(newestLevel)
export const isReadable = (format: number): boolean => format >= firstFormat && format <= newestFormat

/** The limits of a block of queued entries, since LMDB needs contiguous pages for each value. */
export const diskBlockLimits: BatchLimits = { maxEntries: 1_024, maxBytes: 1_048_576 }

/** The keys of the `facts` table, which holds small metadata values. */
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
  /** All writes go through this object, which maintains the tables' checksums. */
  readonly digests: TableDigests
  /** Small metadata values, by name. */
  readonly facts: Database<Buffer, FactName>
  /**
   * Blocks of log entries, keyed by their first index. Each is valid up to the next block's first index or the log's
   * end.
   */
  readonly log: Database<Buffer, number>
  /** The outbound queue: blocks of entries that are waiting to be logged, keyed by block number. */
  readonly queue: Database<Buffer, number>
  /**
   * For each block of `queue`, the entries that have since been dequeued, as `[publisher, first sequence number,
   * count]`.
   */
  readonly unqueued: Database<Buffer, number>
  /** Each publisher's highest sequence number among the entries that the log has dropped. */
  readonly marks: Database<number, string>
  /** The indexes of dropped entries other than messages, in one record per drop, keyed by the last dropped index. */
  readonly others: Database<Buffer, number>
  /**
   * The tables derived from the log, as of its last dropped entry. Those with the layout `value` or `records` are
   * stored in `facts`.
   */
  readonly projections: ReadonlyMap<StoredTable, Database<Buffer, string | number>>
  /** The log index up to which each session has confirmed delivery, by publisher id. */
  readonly cursors: Database<number, string>
}

/**
 * Creates the tables that are missing.
 * @throws a system or LMDB error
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
