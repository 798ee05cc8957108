/**
 * What a server keeps beyond its process (`--data`): the log, the queue, and what they are based on.
 *
 * The core says what each turn changed; the shell writes it, all or nothing and in the order of the numbers, and
 * answers with `stored`. What claims that something is kept (HELD, ACK, a lone root's commit) waits for that answer.
 */
import type {
  AccessRow,
  AccountRow,
  AuditRow,
  EntryRun,
  HomeRow,
  PresenceRow,
  LogIndex,
  LogRun,
  NumberRange,
  PublisherId,
  PresenceTable,
  PublisherMark,
  RegisterBody,
  RetainedRow,
} from '@jwp/protocol'
import type { LogBase } from '../log/log.js'

/** What is left of the entries up to `index` after they were dropped from the log. */
export interface StoredBase extends LogBase {
  /** The users registered at `index`. */
  readonly users: readonly RegisterBody[]
  /** The users connected at `index`, and what each had received. */
  readonly presence: PresenceTable
  /** Who may publish and read what at `index`. */
  readonly access: readonly AccessRow[]
  /** The retained activities at `index`, in the order of the log. */
  readonly retained: readonly RetainedRow[]
  /** Of the network at `index`; absent: 1. */
  readonly level?: number | undefined
  /** What was changed of accounts until `index`; absent: nothing. */
  readonly accounts?: readonly AccountRow[] | undefined
  /** The newest changes by operators until `index`; absent: none. */
  readonly audit?: readonly AuditRow[] | undefined
}

export type Tables = Omit<StoredBase, keyof LogBase | 'level'>
export type TableChanges = Omit<BaseAdvance, keyof LogBase | 'level'>

export interface PresenceChanges {
  readonly users: readonly (readonly [string, PresenceRow | undefined])[]
  readonly homes: readonly (readonly [PublisherId, HomeRow | undefined])[]
}

/** The base moves up: what that changes of the tables that lie under the log. */
export interface BaseAdvance extends Omit<LogBase, 'marks' | 'others'> {
  /** Publishers whose number changed; 0: forgotten. */
  readonly marks: readonly PublisherMark[]
  /** Names whose account the dropped entries have deleted. They go before `users` come. */
  readonly freed?: readonly string[] | undefined
  /** Registered by the entries that were dropped. */
  readonly users: readonly RegisterBody[]
  /** Accounts of which something was changed: as they are now. */
  readonly accounts?: readonly AccountRow[] | undefined
  /** Rows of the table that are other ones now. */
  readonly presence: PresenceChanges
  /** All rules, if one of them has changed. */
  readonly access?: readonly AccessRow[] | undefined
  /** All changes by operators that are remembered, if there are new ones. */
  readonly audit?: readonly AuditRow[] | undefined
  /** Topics whose retained activity is another one now; undefined: there is none any more. */
  readonly retained: readonly (readonly [topic: string, row: RetainedRow | undefined])[]
  /** Of the network at `index`; absent: as before. */
  readonly level?: number | undefined
  /** Where the dropped entries were no activities: come on top of those of the base before. */
  readonly others: readonly LogIndex[]
}

/**
 * One turn's change. To be applied in the order of the fields: `restart`, `cutTo`, `append`, `drop`, and the rest.
 * Fields that are not there have not changed.
 */
export interface StoreChange {
  /** 1, 2, 3… since this process began. */
  readonly number: number
  /** The log starts over from this: what was stored of log, marks and users is void (the queue is not). */
  readonly restart?: StoredBase
  /** Log entries after this index are gone. */
  readonly cutTo?: LogIndex
  /** New log entries, the first of them at index `from`. */
  readonly append?: { readonly from: LogIndex; readonly runs: readonly LogRun[] }
  /** Log entries up to `drop.index` need not be kept any more. */
  readonly drop?: BaseAdvance
  readonly commit?: LogIndex
  readonly highestEpochNumber?: number
  readonly oldestLevel?: number
  readonly queued?: readonly EntryRun[]
  readonly unqueued?: readonly NumberRange[]
  /** How far sessions have confirmed (DELIVERED). Index 0: forget the session. */
  readonly cursors?: readonly (readonly [PublisherId, LogIndex])[]
}

/** What a server that starts again finds: all changes up to some number, added up. */
export interface StoredState {
  readonly base: StoredBase
  /** The entries after `base.index`. */
  readonly runs: readonly LogRun[]
  readonly commit: LogIndex
  readonly highestEpochNumber: number
  /** The lowest feature level spoken by any server that the cluster has had. Absent: an older release wrote this state. */
  readonly oldestLevel?: number
  /** In rising order of n per publisher. */
  readonly queue: readonly EntryRun[]
  readonly cursors: readonly (readonly [PublisherId, LogIndex])[]
}
