/** A row of the audit table, which records operators' changes for longer than the log keeps them. */
import type { LogIndex, Timestamp } from './ids.js'
import { count, record, text, type Check } from './shape.js'

export interface AuditRow {
  readonly index: LogIndex
  readonly timestamp: Timestamp
  /** The operator's self-chosen name, or empty if none was given. */
  readonly by: string
  /** The change, worded as a command. */
  readonly says: string
}

export const auditRowShape: Check<AuditRow> = record({
  index: count,
  timestamp: count,
  by: text(1_024),
  says: text(4_096),
})
