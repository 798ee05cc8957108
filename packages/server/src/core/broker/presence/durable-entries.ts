/** Applies the log entries that create, delete and advance a device's durable subscriptions. */
import { isDevice, type CursorBody, type DurableBody } from '@jwp/protocol'
import { rowWithCursors, rowWithDurable, rowWithoutDurable } from '../subscriptions/durable-filters.js'
import { cursorOf } from './consumer-offsets.js'
import type { PresenceEdit } from './presence-edit.js'

export function applyDurable(
  { state, setRow, resolve }: PresenceEdit,
  { device, filters, after }: DurableBody,
): void {
  const row = state.row(device)
  if (row === undefined || !isDevice(device)) return
  setRow(
    device,
    after === undefined ? rowWithoutDurable(row, filters) : rowWithDurable(row, filters, resolve(after)),
  )
}

export function applyCursors(
  { state, setRow, resolve }: PresenceEdit,
  { device, cursors }: CursorBody,
): void {
  const row = state.row(device)
  if (row === undefined) return
  const resolved = cursors.map(({ filter, after, held }) => ({
    filter,
    after: resolve(after),
    isHeld: held === true,
  }))
  setRow(device, rowWithCursors(row, resolved, cursorOf(state, row)))
}
