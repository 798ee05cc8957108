/** The durable subscriptions in a device's presence row. */
import {
  isDevice,
  recipientOf,
  userOfRecipient,
  maxDurableFilters,
  openEnd,
  type DurableFilter,
  type LogIndex,
  type PresenceRow,
  type CursorBody,
  type DurableBody,
  type LogPosition,
} from '@jwp/protocol'
import type { ClientState } from '../common/client-state.js'
import { heapCosts } from '../quotas/heap-costs.js'

/** The presence table, which stores the durable subscriptions. */
export interface DeviceRows {
  row(recipient: string): PresenceRow | undefined
}

/** The key of the client's device in the presence table, or undefined if it has logged in without a device. */
export const deviceOf = ({ member }: ClientState): string | undefined =>
  member?.device === undefined ? undefined : recipientOf(member.username, member.device)

export const deviceNameOf = (recipient: string): string | undefined =>
  isDevice(recipient) ? recipient.slice(userOfRecipient(recipient).length + 1) : undefined

export function deviceRowOf(presence: DeviceRows, client: ClientState): PresenceRow | undefined {
  const device = deviceOf(client)
  return device === undefined ? undefined : presence.row(device)
}

/** The heap that a device and its durable subscriptions take. */
export function deviceBytes(recipient: string, row: PresenceRow | undefined): number {
  if (row === undefined || !isDevice(recipient)) return 0
  return (row.durable ?? []).reduce(
    (sum, [filter]) => sum + heapCosts.durableFilter(filter),
    heapCosts.device(recipient),
  )
}

/** Maps a position to the last index that this log shares with it. */
type Resolve = (position: LogPosition) => LogIndex

/** A row's durable-subscription fields, for spreading into an updated row. */
export function durableOf({ durable, held }: PresenceRow): Pick<PresenceRow, 'durable' | 'held'> {
  return { ...(durable === undefined ? {} : { durable }), ...(held === undefined ? {} : { held }) }
}

/** Applies a `durable` entry, which creates or deletes subscriptions. */
export function rowAfterDurable(
  row: PresenceRow,
  { filters, after }: DurableBody,
  resolve: Resolve,
): PresenceRow {
  return after === undefined ? rowWithoutDurable(row, filters) : rowWithDurable(row, filters, resolve(after))
}

/**
 * Existing filters keep their cursors. Filters over the limit are ignored; `Subscribing` reports that to the client.
 */
function rowWithDurable(row: PresenceRow, filters: readonly string[], after: LogIndex): PresenceRow {
  const before = row.durable ?? []
  const known = new Set(before.map(([filter]) => filter))
  const begun = [...new Set(filters)]
    .filter((filter) => !known.has(filter))
    .slice(0, maxDurableFilters - before.length)
    .map((filter) => [filter, after] as const)
  if (begun.length === 0) return row
  return { ...knownSince(row, after), durable: [...before, ...begun].sort(([, a], [, b]) => a - b) }
}

function rowWithoutDurable(row: PresenceRow, filters: readonly string[]): PresenceRow {
  const isLeft = (filter: string): boolean => !filters.includes(filter)
  return withFilters(
    row,
    row.durable?.filter(([filter]) => isLeft(filter)),
    row.held?.filter(isLeft),
  )
}

/**
 * Applies a `cursor` entry. A cursor never moves back.
 * A filter with its own cursor follows the device's cursor again only once it has caught up with it.
 * @param delivered the device's cursor
 */
export function rowAfterCursors(
  row: PresenceRow,
  { cursors }: CursorBody,
  resolve: Resolve,
  delivered: LogIndex,
): PresenceRow {
  const positions = new Map(row.durable)
  const held = new Set(row.held)
  for (const { filter, after: position, held: isHeld = false, from } of cursors) {
    const after = resolve(position)
    const before = positions.get(filter)
    if (before === undefined || (from !== undefined && before < resolve(from))) continue
    positions.set(filter, Math.max(before, after))
    if (isHeld) held.add(filter)
    else if (after >= delivered) held.delete(filter)
  }
  return withFilters(
    row,
    [...positions].sort(([, a], [, b]) => a - b),
    [...held],
  )
}

function withFilters(
  { durable: _durable, held: _held, ...row }: PresenceRow,
  durable: readonly DurableFilter[] = [],
  held: readonly string[] = [],
): PresenceRow {
  return { ...row, ...(durable.length === 0 ? {} : { durable }), ...(held.length === 0 ? {} : { held }) }
}

/** Each durable filter with the index after which its messages are pending. */
export function durableCursors({
  durable = [],
  held,
  cursor,
}: Pick<PresenceRow, 'durable' | 'held' | 'cursor'>): readonly DurableFilter[] {
  const own = new Set(held)
  return durable.map(([filter, after]) => [filter, own.has(filter) ? after : Math.max(cursor, after)])
}

/** The lowest durable cursor; Infinity if there is none. */
export function durableStart({
  durable,
  held,
  cursor,
}: Pick<PresenceRow, 'durable' | 'held' | 'cursor'>): LogIndex {
  return durable === undefined
    ? Infinity
    : Math.min(Math.max(cursor, durable[0]![1]), heldStart({ durable, held }))
}

/**
 * A durable filter either follows its device's cursor or has a cursor of its own. Returns the lowest of the latter, or
 * Infinity if there is none.
 */
export function heldStart({ durable, held }: Pick<PresenceRow, 'durable' | 'held'>): LogIndex {
  return (held && durable?.find(([filter]) => held.includes(filter))?.[1]) ?? Infinity
}

/**
 * Moves the device's cursor back to `after`, the start of a new subscription, if only the device's first login has set
 * that cursor. When a partition heals, that login may be ordered after messages that the subscription should get, and
 * the cursor would skip them.
 *
 * The login may have ended, if the device reconnected or its server was declared gone during the partition. The row
 * then looks the same as after a later login that received nothing, so the cursor moves only if the device has no other
 * durable filter, whose messages would be repeated. With the offline policy `all`, broadcasts may be duplicated, which
 * is preferable to a loss.
 */
function knownSince(row: PresenceRow, after: LogIndex): PresenceRow {
  const { cursor, windows, connections, durable } = row
  const [first] = windows
  const isAtFirstLogin = first?.[0] === cursor && (first[1] === openEnd || durable === undefined)
  if (after >= cursor || !isAtFirstLogin) return row
  return {
    ...row,
    cursor: after,
    connections: connections.map(([home, number, from]) => [home, number, Math.min(from, after)] as const),
  }
}
