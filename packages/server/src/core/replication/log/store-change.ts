/**
 * The state that a server persists (`--data`): the log, a snapshot of its compacted part, and the queue of entries that
 * are not in the log yet.
 *
 * The core emits each turn's change. The shell writes the changes atomically and in order, and answers with `stored`.
 * Confirmations of storage (HELD, ACK, a lone root's commit) wait for that answer.
 */
import type {
  EntryRun,
  LogIndex,
  LogRun,
  NumberRange,
  PublisherId,
  PublisherMark,
  SnapshotRows,
} from '@jwp/protocol'
import type { MemberId, RecordHome } from '@jwp/protocol/internal'
import type { TableChanges } from '../../base/table-changes.js'
import type { LogBase } from './log.js'

export type { TableChanges }

/** The broker's replicated tables at one log index. */
export type Tables = Omit<SnapshotRows, keyof LogBase>

/** A snapshot, which stands for the compacted log entries up to `index`. */
export interface StoredBase extends LogBase, Tables {
  /** The feature level at `index`; absent: 1. */
  readonly level?: number | undefined
}

/** A data folder's persistent state in strict mode. */
export interface StrictState {
  readonly member: MemberId
  /** The key that authorises changes to the cluster's term, root and members, as stored at the clock service. */
  readonly key: string
  /**
   * The newest version that this server has seen of the cluster state at the clock service. 0: none, and `key` is only
   * this server's proposal.
   */
  readonly version: number
  /** The highest term that this server has followed. */
  readonly term: number
  /** Absent in a cluster that runs with `--strict`. */
  readonly home?: RecordHome | undefined
}

/** The update to the snapshot on disk when the log is compacted. */
export interface BaseAdvance extends Omit<LogBase, 'marks' | 'others'>, TableChanges {
  /** The publishers' last sequence numbers that have changed. 0 removes the publisher. */
  readonly marks: readonly PublisherMark[]
  /** The feature level at `index`; absent: as before. */
  readonly level?: number | undefined
  /** The indexes of the newly compacted entries that are not published messages, to append to the stored list. */
  readonly others: readonly LogIndex[]
}

/**
 * One turn's change. To be applied in the order of the fields: `restart`, `cutTo`, `append`, `drop`, and the rest.
 * Fields that are not there have not changed.
 */
export interface StoreChange {
  /** The sequence number of this change. It starts at 1 in each process. */
  readonly number: number
  /**
   * Replaces the stored log, publishers' sequence numbers and tables with this snapshot. The queue of entries that are
   * not in the log yet is kept.
   */
  readonly restart?: StoredBase
  /** Truncates the stored log after this index. */
  readonly cutTo?: LogIndex
  /** New log entries, the first of them at index `from`. */
  readonly append?: { readonly from: LogIndex; readonly runs: readonly LogRun[] }
  /** Log entries up to `drop.index` need not be kept any more. */
  readonly drop?: BaseAdvance
  readonly commit?: LogIndex
  readonly highestEpochNumber?: number
  /** Null removes it. */
  readonly strict?: StrictState | null
  readonly queued?: readonly EntryRun[]
  readonly unqueued?: readonly NumberRange[]
  /** How far sessions have confirmed delivery. Index 0: forget the session. */
  readonly cursors?: readonly (readonly [PublisherId, LogIndex])[]
}

/** The state that a restarting server loads: the result of all changes up to some number. */
export interface StoredState {
  readonly base: StoredBase
  /** The entries after `base.index`. */
  readonly runs: readonly LogRun[]
  readonly commit: LogIndex
  readonly highestEpochNumber: number
  readonly strict?: StrictState
  /** The outbound queue, in ascending order of each publisher's numbers. */
  readonly queue: readonly EntryRun[]
  readonly cursors: readonly (readonly [PublisherId, LogIndex])[]
}
