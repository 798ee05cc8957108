/** What a returning device is told of its durable subscriptions, and from where they are delivered. */
import type { DurableFilter, LogIndex, PresenceRow } from '@jwp/protocol'
import type { TopicChoice } from '../common/login-request.js'
import type { Backlog } from './backlog.js'
import type { DurableBacklog } from './backlog-section.js'
import { durableCursors } from './rows.js'

/**
 * The cursors to report at login to a client that tracks each durable filter separately: those that differ from `at`,
 * where delivery starts.
 * @param lostAfter set if part of the backlog has expired: the index at which the loss begins. All cursors are then
 * listed, so that the client can report the loss for each subscription.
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
 * Builds the backlog that a returning device's stream delivers.
 * @param choice the filters that the client gave at login
 * @param row the device's presence row, which supplies the device's cursor if the backlog lacks it, as in a resumed
 * session. Undefined if the client itself replays the filters that have their own cursors.
 */
export function durableBacklogOf(
  { skippedRanges, cursors, confirmedUpTo }: Backlog,
  durable: readonly DurableFilter[],
  choice: TopicChoice | undefined,
  upTo: LogIndex,
  row: PresenceRow | undefined,
): DurableBacklog {
  const asked = new Set(choice?.filters)
  // If another instance of the device has advanced a filter since this client opened it, this client still needs the
  // messages in between.
  for (const [filter, start] of cursors ?? durable)
    if (start <= (choice?.cursors?.get(filter) ?? -1)) asked.delete(filter)
  return {
    durable: cursors ?? durable,
    asked,
    awayRanges: skippedRanges,
    upTo,
    confirmedUpTo: confirmedUpTo ?? (row?.held === undefined ? 0 : row.cursor),
  }
}
