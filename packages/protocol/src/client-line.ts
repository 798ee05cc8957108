/** Parses a client's command, leaving its activity as raw bytes. */
import { scanJson, type ActivitySpan } from './json-scan.js'
import { lineSeparatorAt } from './json-tokens.js'
import { maxJsonDepth } from './limits.js'
import type { Platform } from './machine.js'
import { usualEnvelope } from './usual-envelope.js'

export interface ClientLine {
  /** The parsed line, which may be any JSON value. If `activity` is set, an empty object replaces it here. */
  readonly value: unknown
  /**
   * The raw bytes between the activity's braces, without `authenticated_user`, ready to be copied into a broadcast
   * line.
   */
  readonly activity?: Uint8Array | undefined
}

export type ReadClientLine =
  { readonly ok: true; readonly line: ClientLine } | { readonly ok: false; readonly info: string }

export const jsonError = 'JSON parse error while parsing message'
export const tooDeep = `${jsonError}: nested deeper than ${maxJsonDepth}`

/**
 * @param bytes a valid UTF-8 line without its terminator. The result may refer to these bytes, so do not modify them
 */
export function readClientLine(
  bytes: Uint8Array,
  { decodeUtf8 }: Pick<Platform, 'decodeUtf8'>,
): ReadClientLine {
  const hasByteOrderMark = bytes[0] === 0xef && bytes[1] === 0xbb && bytes[2] === 0xbf
  const text = hasByteOrderMark ? bytes.subarray(3) : bytes
  const scan = scanJson(text)
  if (!scan.ok) return { ok: false, info: scan.why === 'depth' ? tooDeep : jsonError }
  const { activity } = scan
  if (activity === undefined) return { ok: true, line: { value: JSON.parse(decodeUtf8(text)) as unknown } }
  const value = usualEnvelope(text, activity) ?? parseAround(text, activity, decodeUtf8)
  return { ok: true, line: { value, activity: membersIn(text, activity) } }
}

function parseAround(
  bytes: Uint8Array,
  { from, to }: ActivitySpan,
  decodeUtf8: Platform['decodeUtf8'],
): unknown {
  return JSON.parse(`${decodeUtf8(bytes.subarray(0, from))}{}${decodeUtf8(bytes.subarray(to))}`)
}

function membersIn(bytes: Uint8Array, { kept, isRough }: ActivitySpan): Uint8Array {
  let members: Uint8Array
  if (kept.length <= 2) members = bytes.subarray(kept[0] ?? 0, kept[1] ?? 0)
  else {
    members = new Uint8Array(bytes.length)
    let length = 0
    for (let k = 0; k < kept.length; k += 2) {
      if (k > 0) members[length++] = 0x2c
      const run = bytes.subarray(kept[k], kept[k + 1])
      members.set(run, length)
      length += run.length
    }
    members = members.subarray(0, length)
  }
  return isRough ? withoutLineBreaks(members) : members
}

/**
 * Removes everything that a reader might treat as a line break. In valid JSON, control bytes occur only between tokens
 * and become spaces; Unicode line separators occur only in strings and are escaped.
 */
function withoutLineBreaks(bytes: Uint8Array): Uint8Array {
  const escaped = new Uint8Array(escapedLength(bytes))
  let length = 0
  for (let at = 0; at < bytes.length;) {
    const separator = lineSeparatorAt(bytes, at)
    if (separator === 0) {
      const byte = bytes[at++]!
      escaped[length++] = byte < 0x20 ? 0x20 : byte
      continue
    }
    const code = separator === 2 ? '0085' : bytes[at + 2] === 0xa8 ? '2028' : '2029'
    for (const letter of `\\u${code}`) escaped[length++] = letter.charCodeAt(0)
    at += separator
  }
  return escaped
}

function escapedLength(bytes: Uint8Array): number {
  let { length } = bytes
  for (let at = 0; at < bytes.length; at++) {
    const separator = lineSeparatorAt(bytes, at)
    if (separator > 0) length += 6 - separator
  }
  return length
}
