/** How far each user or device has received the log, and in which index ranges (windows) it was online. */
import {
  maxWindows,
  openEnd,
  type DeliveredBody,
  type HomeRow,
  type LogIndex,
  type LogPosition,
  type PresenceRow,
  type PublisherId,
} from '@jwp/protocol'
import type { DeviceRows } from './rows.js'

interface ServerRows {
  serverRow(server: PublisherId): HomeRow | undefined
}

/** Access to the presence table, which stores the offsets, while one log entry is applied. */
interface OffsetEdit {
  readonly state: DeviceRows & ServerRows & { isOwnerServer(server: PublisherId): boolean }
  readonly setRow: (recipient: string, row: PresenceRow) => void
  readonly setServerRow: (server: PublisherId, row: HomeRow) => void
  readonly resolve: (position: LogPosition) => LogIndex
}

type Windows = PresenceRow['windows']

/** The highest offset that the log has for this row or any of its connections. */
export function cursorOf(state: ServerRows, row: PresenceRow): LogIndex {
  let cursor = row.cursor
  for (const connection of row.connections) cursor = Math.max(cursor, offsetOf(state, connection))
  return cursor
}

export function offsetOf(
  state: ServerRows,
  [server, number, from]: PresenceRow['connections'][number],
): LogIndex {
  const logged = state.serverRow(server)
  if (logged === undefined || number > logged.covers) return from
  const behind = logged.behind.find(([its]) => its === number)
  return Math.max(from, behind?.[1] ?? logged.delivered)
}

export function applyDelivered(
  { state, setServerRow, resolve }: OffsetEdit,
  server: PublisherId,
  { upTo, at, behind }: DeliveredBody,
): void {
  if (!state.isOwnerServer(server)) return
  setServerRow(server, {
    covers: Math.max(upTo, state.serverRow(server)?.covers ?? 0),
    // The server reports one offset for its connections. Store it even if it is lower than the previous one, since it
    // may include new connections that are further behind.
    delivered: resolve(at),
    behind: behind.map(([number, position]) => [number, resolve(position)] as const),
  })
}

/** Advances the cursor for a connection that the table does not list, because its server was wrongly declared gone. */
export function advanceCursor({ state, setRow }: OffsetEdit, recipient: string, delivered: LogIndex): void {
  const row = state.row(recipient)
  if (row === undefined || row.cursor >= delivered) return
  setRow(recipient, { ...row, cursor: delivered, windows: windowsAfter(row.windows, delivered) })
}

/** The online periods that still contain undelivered entries. */
export function windowsAfter(windows: Windows, cursor: LogIndex): Windows {
  return windows.filter(([, upTo]) => upTo === openEnd || upTo > cursor)
}

export function closed({ windows }: PresenceRow, index: LogIndex): Windows {
  return windows.map(([after, upTo]) => [after, upTo === openEnd ? index : upTo] as const)
}

/** The user's online periods after a login. With `again`, the user only seemed offline, so the last period reopens. */
export function opened({ windows, cursor }: PresenceRow, again: boolean, index: LogIndex): Windows {
  const last = windows.at(-1)
  if (again) return [...windows.slice(0, -1), [last?.[0] ?? cursor, openEnd]]
  const all = [...windows, [index, openEnd] as const]
  if (all.length <= maxWindows) return all
  // To bound the list, merge the two oldest online periods. The user then also gets the messages between them.
  return [[all[0]![0], all[1]![1]], ...all.slice(2)]
}
