/** The part of the log that is delivered to a user at login. */
import { openEnd, type DurableFilter, type LogIndex, type PresenceRow } from '@jwp/protocol'
import { durableCursors, durableStart } from './rows.js'
import type { OfflinePolicy } from '../../flags/policies.js'

/** Entries after `after`, except the skipped ranges (`from`, `to`]. */
export interface Backlog {
  readonly after: LogIndex
  /** Messages that match the device's durable filters are delivered from the skipped ranges too. */
  readonly isDurable?: boolean
  /**
   * Where each durable filter begins. Set only if some filters have their own cursors instead of following the
   * device's.
   */
  readonly cursors?: readonly DurableFilter[]
  /** The device's cursor, set only if some filters have cursors of their own. Delivery may begin before it. */
  readonly confirmedUpTo?: LogIndex
  readonly skippedRanges: readonly (readonly [from: LogIndex, to: LogIndex])[]
}

export interface DeliveryStart extends Backlog {
  /** Delivery starts with the user's undelivered messages. Any that were lost are reported at login. */
  readonly isOfUser?: boolean
  /** Set if part of the backlog has expired. */
  readonly lost?: {
    /** Number of expired messages. */
    readonly missed: number
    /** The user has received everything up to this index. */
    readonly after: LogIndex
  }
}

/** Counts the backlog up to `upTo`, using `between` for each range. */
export function countBacklog(
  { after, skippedRanges, isDurable = false }: Backlog,
  upTo: LogIndex,
  between: (after: LogIndex, upTo: LogIndex) => number,
): number {
  let count = 0
  let from = after
  for (const [hole, end] of [...(isDurable ? [] : skippedRanges), [upTo, upTo] as const]) {
    if (from < upTo) count += between(from, Math.max(from, Math.min(hole, upTo)))
    from = Math.max(from, end)
  }
  return count
}

/**
 * @param from the last delivered index
 * @param now the index of the login
 */
export function backlogAfter(
  { windows }: Pick<PresenceRow, 'windows'>,
  from: LogIndex,
  now: LogIndex,
  policy: OfflinePolicy,
): Backlog {
  if (policy === 'none') return { after: now, skippedRanges: [] }
  if (policy === 'all') return { after: Math.min(from, now), skippedRanges: [] }
  const due = dueAfter(windows, from)
  if (due.length === 0) return { after: now, skippedRanges: [] }
  const skippedRanges = due
    .slice(1)
    .map(([after], k) => [due[k]![1], after] as const)
    .filter(([hole, end]) => end > hole)
  return { after: Math.min(due[0]![0], now), skippedRanges }
}

/**
 * Extends a backlog by a device's durable subscriptions, which ignore the offline policy.
 * @param from the last delivered index
 * @param now the index of the login
 * @param held filters that are delivered from their own cursors
 */
export function withDurable(
  backlog: Backlog,
  durable: PresenceRow['durable'],
  from: LogIndex,
  now: LogIndex,
  held?: PresenceRow['held'],
): Backlog {
  if (durable === undefined) return backlog
  const { after, skippedRanges } = backlog
  const start = Math.min(durableStart({ durable, held, cursor: from }), now)
  const own =
    held === undefined
      ? {}
      : { cursors: durableCursors({ durable, held, cursor: from }), confirmedUpTo: from }
  return start < after
    ? { after: start, skippedRanges: [[start, after], ...skippedRanges], isDurable: true, ...own }
    : { after, skippedRanges, isDurable: true, ...own }
}

/** The ranges (from, to] that a user's backlog may have, in order. */
export function backlogRanges(
  { windows, cursor }: PresenceRow,
  policy: OfflinePolicy,
): (readonly [from: LogIndex, to: LogIndex])[] {
  if (policy === 'none') return []
  return policy === 'all' ? [[cursor, Infinity]] : dueAfter(windows, cursor)
}

const dueAfter = (windows: PresenceRow['windows'], from: LogIndex): (readonly [LogIndex, LogIndex])[] =>
  windows
    .map(([after, upTo]) => [Math.max(after, from), upTo === openEnd ? Infinity : upTo] as const)
    .filter(([after, upTo]) => upTo > after)

/** Where an offline user's backlog starts; Infinity if it is empty. */
export function backlogStart({ windows, cursor }: PresenceRow, policy: OfflinePolicy): LogIndex {
  if (policy === 'none') return Infinity
  if (policy === 'all') return cursor
  const window = windows.find(([, upTo]) => upTo === openEnd || upTo > cursor)
  return window === undefined ? Infinity : Math.max(window[0], cursor)
}

export interface OldestBacklog {
  /** The index at which the oldest backlog starts, or Infinity if there is none. */
  readonly from: LogIndex
  readonly recipient: string | undefined
}
