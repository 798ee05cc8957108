/** A position in the history for clients: a timestamp with a checksum, which every server understands. */
import { isTimestamp, type Timestamp } from '@jwp/protocol'

export function cursorAt(timestamp: Timestamp): string {
  const digits = timestamp.toString(36)
  let checksum = 0x811c9dc5
  for (const digit of digits) checksum = Math.imul(checksum ^ digit.charCodeAt(0), 0x01000193) >>> 0
  return `c${digits}-${checksum.toString(36)}`
}

/** Undefined: no server has issued this. */
export function timestampOfCursor(cursor: string): Timestamp | undefined {
  const timestamp = Number.parseInt(cursor.slice(1, 16), 36)
  return isTimestamp(timestamp) && cursorAt(timestamp) === cursor ? timestamp : undefined
}
