/** What a returning device is told of its durable subscriptions, and from where they are delivered. */
import type { DurableFilter, LogIndex, PresenceRow } from '@jwp/protocol'
import type { Backlog } from './backlog.js'
import type { DurableBacklog } from './backlog-section.js'
import { durableCursors } from './rows.js'

/**
 * The filters that are not at the start of delivery, for a client that tracks cursors.
 * @param lostAfter the backlog after this index has expired: each subscription is told so when it is opened
 */
export function cursorsAtLogin(
  row: PresenceRow | undefined,
  at: LogIndex,
  lostAfter: LogIndex | undefined,
): { cursors?: readonly DurableFilter[]; missedAfter?: LogIndex } {
  if (row === undefined) return {}
  const cursors = durableCursors({ ...row, cursor: lostAfter ?? 0 }).filter(
    ([filter, after]) => lostAfter !== undefined || after > at || row.held?.includes(filter) === true,
  )
  if (cursors.length === 0) return {}
  return lostAfter === undefined ? { cursors } : { cursors, missedAfter: lostAfter }
}

/**
 * @param asked the filters of the login
 * @param row the device's row, unless the client fetches held filters itself. It supplies the device's cursor for a
 * resumed session, whose backlog is only a position.
 */
export function durableBacklogOf(
  { skippedRanges, cursors, confirmedUpTo }: Backlog,
  durable: readonly DurableFilter[],
  asked: readonly string[] | undefined,
  upTo: LogIndex,
  row: PresenceRow | undefined,
): DurableBacklog {
  return {
    durable: cursors ?? durable,
    asked: new Set(asked),
    awayRanges: skippedRanges,
    upTo,
    confirmedUpTo: confirmedUpTo ?? (row?.held === undefined ? 0 : row.cursor),
  }
}
