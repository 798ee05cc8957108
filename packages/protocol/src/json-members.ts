/** Validates the members of a published JSON object in place. This is a fast path that gives up on unusual input. */
import {
  afterScalar,
  afterString,
  ascii,
  backslash,
  closeCurly,
  closeSquare,
  colon,
  comma,
  failed,
  openCurly,
  openSquare,
  quote,
  matchesAt,
} from './json-tokens.js'
import { maxJsonDepth } from './limits.js'

const userName = ascii('authenticated_user')
const space = 0x20
/** The nesting depth of an activity's members: inside the command and the activity. */
const memberDepth = 2

/** Scratch state of the current scan: 1 if the container at this depth is an object. */
const isObjectAt = new Uint8Array(maxJsonDepth + 1)

/**
 * Scans from after the activity's opening brace, and returns the offset of its closing one, or `failed` if the slow
 * path is needed.
 */
export function endOfMembers(bytes: Uint8Array, from: number): number {
  if (bytes[from] === closeCurly) return from
  let depth = memberDepth
  isObjectAt[depth] = 1
  let at = from
  for (;;) {
    if (isObjectAt[depth] === 1) {
      at = afterSpaces(bytes, at)
      if (bytes[at] !== quote) return failed
      const afterKey = afterString(bytes, at + 1)
      if (afterKey === failed) return failed
      if (depth === memberDepth && mayBeUserName(bytes, at + 1, afterKey - 1)) return failed
      at = afterSpaces(bytes, afterKey)
      if (bytes[at] !== colon) return failed
      at++
    }
    at = afterSpaces(bytes, at)
    const first = bytes[at]
    if (first === quote) at = afterString(bytes, at + 1)
    else if (first === openCurly || first === openSquare) {
      if (depth === maxJsonDepth) return failed
      const isObject = first === openCurly
      at = afterSpaces(bytes, at + 1)
      if (bytes[at] !== (isObject ? closeCurly : closeSquare)) {
        isObjectAt[++depth] = isObject ? 1 : 0
        continue
      }
      at++
    } else at = afterScalar(bytes, at)
    if (at === failed) return failed
    // A value has ended, and perhaps its enclosing containers too.
    for (;;) {
      at = afterSpaces(bytes, at)
      const next = bytes[at]
      if (next === comma) break
      if (next !== (isObjectAt[depth] === 1 ? closeCurly : closeSquare)) return failed
      if (depth === memberDepth) return at
      depth--
      at++
    }
    at++
  }
}

/** Whether this key could be `authenticated_user`. Keys with escapes are left to the slow path. */
function mayBeUserName(bytes: Uint8Array, from: number, to: number): boolean {
  // An escaped spelling is always longer than the plain one.
  if (to - from <= userName.length) return to - from === userName.length && matchesAt(bytes, from, userName)
  for (let at = from; at < to; at++) if (bytes[at] === backslash) return true
  return false
}

/** Skips only spaces, since other whitespace is not allowed in a broadcast line. */
function afterSpaces(bytes: Uint8Array, from: number): number {
  let at = from
  while (bytes[at] === space) at++
  return at
}
