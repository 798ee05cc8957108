/**
 * Read access to the stored log, so that only its tail has to be in memory. A store is written through `StoreChange`s
 * and may lag behind them: it shows the log as of `changeNumber`.
 */
import type { LogIndex, LogRun } from '@jwp/protocol'

/** Consecutive entries, the first of them at index `first`. */
export interface StoredBlock {
  readonly first: LogIndex
  readonly runs: readonly LogRun[]
}

export interface LogStore {
  /** The index of the oldest entry that has not been compacted. */
  readonly first: LogIndex
  /** `first - 1` if the store is empty. */
  readonly last: LogIndex
  /** The number of the last change that the store reflects, or 0 if it reflects none from this process. */
  readonly changeNumber: number
  /**
   * The block of bounded size that contains `index`, within `first` and `last`. Entries that a change after
   * `changeNumber` removes may be unreadable already.
   * @param isSparse the reader skips most entries, so the run that contains `index` is enough
   * @throws Error if the entry is missing or damaged
   */
  read(index: LogIndex, isSparse?: boolean): StoredBlock
  /** All entries in order, for start-up. A batch's bodies are valid only until the next batch is taken. */
  scan(): Iterable<LogRun>
  /** A hint that a sequential reader has reached `index`. */
  prefetch?(index: LogIndex): void
}

/** Memory for a log that has a store, in bytes as the log counts them. */
export interface LogCacheLimits {
  /** The memory limit for the newest log entries. Entries that are not on disk yet stay in memory even beyond it. */
  readonly tailBytes: number
  /**
   * The size of the cache of blocks read from disk. It must exceed the bytes compacted at once, since compaction reads
   * its entries more than once.
   */
  readonly coldBytes: number
}

export const defaultLogCache: LogCacheLimits = { tailBytes: 4_194_304, coldBytes: 4_194_304 }

/** The store failed to return a retained entry. */
export class LogUnreadable extends Error {}
