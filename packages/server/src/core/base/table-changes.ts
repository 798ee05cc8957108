/**
 * The changes to write to the stored tables when the log is compacted. The field names are part of the journal's
 * format.
 */
import type {
  AccessRow,
  AccountRow,
  AuditRow,
  HomeRow,
  PresenceRow,
  PublisherId,
  RegisterBody,
  RetainedRow,
  TableRecord,
} from '@jwp/protocol'

/** Rows by key; undefined: the row is deleted. */
type Keyed<Key, Row> = readonly (readonly [Key, Row | undefined])[]

export interface TableChanges {
  /** Names whose accounts were deleted. They are removed before `users` are added. */
  readonly freed?: readonly string[] | undefined
  /** Newly registered users. */
  readonly users: readonly RegisterBody[]
  /** The current state of each changed account. */
  readonly accounts?: readonly AccountRow[] | undefined
  readonly presence: {
    readonly users: Keyed<string, PresenceRow>
    readonly homes: Keyed<PublisherId, HomeRow>
  }
  /** All ACLs, if one has changed. */
  readonly access?: readonly AccessRow[] | undefined
  /** The whole audit trail, if it has grown. */
  readonly audit?: readonly AuditRow[] | undefined
  /** The changed retained messages, by topic. */
  readonly retained: Keyed<string, RetainedRow>
  /** The changed rows of all other tables. An undefined value deletes the row. Absent below feature level 3. */
  readonly records?: readonly TableRecord[] | undefined
}
