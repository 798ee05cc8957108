/** Resolves log positions, which stay valid when a partition merge moves the entry that contains them. */
import type { LogIndex, LogPosition } from '@jwp/protocol'
import type { LogView } from '../../replication/services.js'

/** The last index up to `within` that this log shares with the log of that position. */
export function commonIndex(log: Pick<LogView, 'lastOf'>, position: LogPosition, within: LogIndex): LogIndex {
  for (const [epoch, last] of [...position].reverse()) {
    const ours = log.lastOf(epoch, within)
    if (ours !== undefined) return Math.min(last, ours)
  }
  return 0
}
