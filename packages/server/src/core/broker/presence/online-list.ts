/** The size-limited list of online users for clients that want presence. */
import { jsonForOneLine, utf8Length } from '@jwp/protocol'
import type { Presence } from './presence.js'

const maxListedOnline = 4_096
/**
 * The size limit of the list: half of a client's line limit, leaving space for the rest of the login reply. Only user
 * names from earlier releases can reach it, since they may consist of control characters, at six bytes each.
 */
const maxListedBytes = 1_048_576
/**
 * User names shorter than this are counted at their worst-case size instead of being encoded. A full list of them fits
 * even if every character is escaped.
 */
const measuredFromLength = 33
const longestEscapeBytes = 6

export function onlineList(presence: Pick<Presence, 'online'>): { online: string[]; onlineMore?: boolean } {
  const online: string[] = []
  let bytes = 0
  for (const username of presence.online()) {
    bytes += bytesInList(username)
    if (online.length >= maxListedOnline || bytes > maxListedBytes) return { online, onlineMore: true }
    online.push(username)
  }
  return { online }
}

/** An upper bound of the name's size in a JSON array, including quotes and a comma. */
function bytesInList(username: string): number {
  return username.length < measuredFromLength
    ? longestEscapeBytes * username.length + 3
    : utf8Length(jsonForOneLine(username)) + 1
}
