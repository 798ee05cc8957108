import type { LogIndex, PresenceRow } from '@jwp/protocol'
import { durableStart, heldStart } from '../subscriptions/durable-filters.js'
import { backlogStart } from './backlog.js'
import type { OfflinePolicy } from './offline-policy.js'

export interface OldestBacklog {
  /** Infinity: there is none. */
  readonly from: LogIndex
  readonly recipient: string | undefined
}

export function oldestBacklog(
  rows: Iterable<readonly [string, PresenceRow]>,
  offline: OfflinePolicy,
): OldestBacklog {
  let oldest: OldestBacklog = { from: Infinity, recipient: undefined }
  for (const [recipient, row] of rows) {
    const from =
      row.connections.length > 0 ? heldStart(row) : Math.min(backlogStart(row, offline), durableStart(row))
    if (from < oldest.from) oldest = { from, recipient }
  }
  return oldest
}
