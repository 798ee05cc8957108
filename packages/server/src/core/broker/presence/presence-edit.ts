/** The context for applying one log entry to the presence table. */
import type { LogIndex, LogPosition, Timestamp } from '@jwp/protocol'
import type { PresenceState, PresenceWriter } from './presence-state.js'

export interface PresenceEdit extends PresenceWriter {
  readonly state: PresenceState
  /** Of the entry. */
  readonly index: LogIndex
  readonly timestamp: Timestamp
  /** The last index of this log that a position covers, ignoring truncated terms. */
  readonly resolve: (position: LogPosition) => LogIndex
}
