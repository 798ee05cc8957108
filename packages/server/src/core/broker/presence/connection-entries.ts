/** Applies the log entries that connect and disconnect users and devices. */
import {
  isDevice,
  isOnline,
  maxConnectionsPerUser,
  openEnd,
  userOfRecipient,
  type GoneBody,
  type LogIndex,
  type LoginBody,
  type LogoutBody,
  type PresenceRow,
  type PublisherId,
} from '@jwp/protocol'
import type { Directory } from '../accounts/directory.js'
import { durableOf } from '../durable/rows.js'
import {
  advanceCursor,
  closed,
  cursorOf,
  offsetOf,
  opened,
  windowsAfter,
} from '../durable/consumer-offsets.js'
import type { PresenceEdit } from './presence-state.js'

export function applyLogin(
  { state, setRow, index }: PresenceEdit,
  server: PublisherId,
  { connections, again }: LoginBody,
  directory: Pick<Directory, 'isFree'>,
): void {
  for (const [number, recipient] of connections) {
    if (state.isConnected(server, number) || directory.isFree(userOfRecipient(recipient))) continue
    const before = state.row(recipient)
    if (before === undefined) {
      if (!state.hasRoomFor(recipient)) continue
      setRow(recipient, {
        cursor: index,
        windows: [[index, openEnd]],
        connections: [[server, number, index]],
      })
      continue
    }
    if (before.connections.length >= maxConnectionsPerUser) continue
    // Start from the user's highest logged offset, not from this login: the user's other connections may have died
    // unnoticed, without receiving the messages since.
    const from = cursorOf(state, before)
    setRow(recipient, {
      cursor: before.cursor,
      windows: isOnline(before) ? before.windows : opened(before, again === true, index),
      connections: [...before.connections, [server, number, from]],
      ...durableOf(before),
    })
  }
}

export function applyLogout(edit: PresenceEdit, server: PublisherId, body: LogoutBody): void {
  const { connection, at, moving = false, recipient } = body
  const delivered = edit.resolve(at)
  if (edit.state.isConnected(server, connection)) disconnect(edit, server, connection, delivered, moving)
  else if (recipient !== undefined) advanceCursor(edit, recipient, delivered)
}

export function applyGone(edit: PresenceEdit, { server, connections, devices = [] }: GoneBody): void {
  const { state, setRow } = edit
  // Remove the expired devices, except those that have reconnected, even briefly, since the root listed them.
  for (const [recipient, since] of devices)
    if (state.row(recipient)?.awaySince === since) setRow(recipient, undefined)
  if (connections === undefined)
    for (const number of state.connectionsAt(server)) disconnect(edit, server, number, 0, false)
  else for (const [number, recipient] of connections) abandonMove(edit, recipient, server, number)
}

/** Removes all presence rows of a user, so that a new account with the same name inherits no backlog. */
export function forgetUser(edit: PresenceEdit, username: string): void {
  for (const recipient of edit.state.recipientsOf(username)) {
    const row = edit.state.row(recipient)
    if (row === undefined) continue
    edit.setRow(recipient, undefined)
    for (const [server] of row.connections) dropServerIfEmpty(edit, server)
  }
}

/**
 * Marks a redirected user as offline because it did not reconnect in time. Does nothing if it has reconnected, or was
 * redirected again.
 */
function abandonMove(edit: PresenceEdit, recipient: string, server: PublisherId, number: number): void {
  const row = edit.state.row(recipient)
  if (row?.moving?.[0] !== server || row.moving[1] !== number) return
  edit.setRow(recipient, {
    cursor: row.cursor,
    windows: closed(row, edit.index),
    connections: [],
    ...durableOf(row),
    ...awayFromNow(edit, recipient),
  })
}

function disconnect(
  edit: PresenceEdit,
  server: PublisherId,
  number: number,
  delivered: LogIndex,
  isMoving: boolean,
): void {
  const { state, setRow, index } = edit
  const recipient = state.recipientAt(server, number)!
  const row = state.row(recipient)!
  const connection = row.connections.find(([other, its]) => other === server && its === number)
  if (connection === undefined) return
  const cursor = Math.max(row.cursor, delivered, offsetOf(state, connection))
  const connections = row.connections.filter((other) => other !== connection)
  // A redirected user stays online until it arrives: its backlog grows, and no client is told that it has left.
  const moving = isMoving && connections.length === 0 ? { moving: [server, number] as const } : {}
  const staysOnline = isOnline({ ...row, connections, ...moving })
  setRow(recipient, {
    cursor,
    windows: windowsAfter(staysOnline ? row.windows : closed(row, index), cursor),
    connections,
    ...moving,
    ...durableOf(row),
    ...(staysOnline ? {} : awayFromNow(edit, recipient)),
  })
  dropServerIfEmpty(edit, server)
}

function dropServerIfEmpty({ state, setServerRow }: PresenceEdit, server: PublisherId): void {
  if (!state.isOwnerServer(server) && state.serverRow(server) !== undefined) setServerRow(server, undefined)
}

/** Records when a device went offline, for its expiry. Rows of users without a device never expire. */
function awayFromNow({ timestamp }: PresenceEdit, recipient: string): Pick<PresenceRow, 'awaySince'> {
  return isDevice(recipient) ? { awaySince: timestamp } : {}
}
