/** Replaces the `meta` of a stored message, and leaves its activity as it is. */
import { firstMemberAt, maxPlaceBytes, membersAt } from './finished-line.js'
import { jsonForOneLine } from './json-line.js'
import { maxFinishedLineBytes } from './limits.js'
import type { Platform } from './machine.js'
import type { MessageMeta } from './message-record.js'
import { maxStoredBytes } from './stored-size.js'

/**
 * The size limit for the rewritten message. Servers reserve more space than they need for appending the log position.
 * Half of that is made available here, so that `meta` can be added even to a message of the maximum size.
 */
const maxBytes = maxFinishedLineBytes - maxPlaceBytes / 2

/** Returns undefined if the new line would be too long for the subscribers that can take the old one. */
export function withMeta(
  body: Uint8Array,
  meta: MessageMeta,
  { encodeUtf8 }: Pick<Platform, 'encodeUtf8'>,
): Uint8Array | undefined {
  const members = jsonForOneLine(meta).slice(1, -1).replaceAll('}', '\\u007d')
  const head = encodeUtf8(`${members === '' ? '' : `"meta":{${members}},`}"activity":{`)
  const rest = body.subarray(membersAt(body))
  const line = new Uint8Array(firstMemberAt + head.length + rest.length)
  line.set(body.subarray(0, firstMemberAt))
  line.set(head, firstMemberAt)
  line.set(rest, firstMemberAt + head.length)
  return line.length <= (body.length <= maxBytes ? maxBytes : maxStoredBytes) ? line : undefined
}
