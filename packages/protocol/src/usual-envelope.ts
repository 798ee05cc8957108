/**
 * A fast parser for the envelope that surrounds nearly every activity: `{"command":"ACTIVITY_MESSAGE","activity":` and
 * `}`, with an optional id and topic. Using JSON.parse on it would cost more than all other work on a short line.
 */
import type { ActivitySpan } from './json-scan.js'
import { afterPlain, ascii, closeCurly, comma, isDigit, plainText, quote, matchesAt } from './json-tokens.js'

const opening = ascii('{"command":"ACTIVITY_MESSAGE",')
const idKey = ascii('"id":')
const topicKey = ascii('"topic":"')
const activityKey = ascii('"activity":')
const zero = 0x30
/** Every integer with this many digits is exact as a double. */
const maxDigits = 15

export interface UsualEnvelope {
  command: string
  id?: number
  topic?: string
  activity: object
}

/**
 * Returns what JSON.parse would, with an empty object for the activity. Returns undefined for any other layout, which
 * may still be valid.
 */
export function usualEnvelope(bytes: Uint8Array, { from, to }: ActivitySpan): UsualEnvelope | undefined {
  if (to !== bytes.length - 1 || bytes[to] !== closeCurly || !matchesAt(bytes, 0, opening)) return undefined
  const envelope: UsualEnvelope = { command: 'ACTIVITY_MESSAGE', activity: {} }
  let at = opening.length
  if (matchesAt(bytes, at, idKey)) {
    const first = at + idKey.length
    let id = 0
    for (at = first; isDigit(bytes[at]); at++) id = 10 * id + bytes[at]! - zero
    const digits = at - first
    if (digits < 1 || digits > maxDigits || (digits > 1 && bytes[first] === zero)) return undefined
    if (bytes[at++] !== comma) return undefined
    envelope.id = id
  }
  if (matchesAt(bytes, at, topicKey)) {
    const first = at + topicKey.length
    at = afterPlain(bytes, first)
    envelope.topic = plainText(bytes, first, at)
    if (bytes[at++] !== quote || bytes[at++] !== comma) return undefined
  }
  return at + activityKey.length === from && matchesAt(bytes, at, activityKey) ? envelope : undefined
}
