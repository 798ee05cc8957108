/** A position in the history for clients: a timestamp with a checksum, which every server understands. */
import type { Timestamp } from './ids.js'
import { isTimestamp } from './timestamp.js'

export interface Cursor {
  readonly timestamp: Timestamp
  /**
   * Messages up to this timestamp had already been removed when the cursor was issued, so their absence does not make
   * the cursor stale. Never less than `timestamp`.
   */
  readonly goneUpTo: Timestamp
}

export function cursorAt(timestamp: Timestamp, goneUpTo: Timestamp = 0): string {
  const digits = timestamp.toString(36) + (goneUpTo > timestamp ? `.${goneUpTo.toString(36)}` : '')
  let checksum = 0x811c9dc5
  for (let k = 0; k < digits.length; k++)
    checksum = Math.imul(checksum ^ digits.charCodeAt(k), 0x01000193) >>> 0
  return `c${digits}-${checksum.toString(36)}`
}

/** Parses a cursor. Returns undefined if it is malformed or its checksum is wrong. */
export function parseCursor(cursor: string): Cursor | undefined {
  const [timestamp, goneUpTo = timestamp] = cursor
    .slice(1, 32)
    .split('.')
    .map((digits) => Number.parseInt(digits, 36))
  return isTimestamp(timestamp) && isTimestamp(goneUpTo) && cursorAt(timestamp, goneUpTo) === cursor
    ? { timestamp, goneUpTo }
    : undefined
}
