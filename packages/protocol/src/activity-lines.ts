/**
 * Many lines of one client at once. A client that publishes much sends the same envelope again and again, and many lines arrive
 * in one read: they are checked in one pass over the bytes, and nothing is made for each of them but two numbers.
 *
 * Only what nearly all clients write is read here. Any other line ends the pass, which says nothing against it:
 * `readClientLine` takes it, and says what is wrong if something is.
 */
import type { ClientLine } from './client-line.js'
import { endOfMembers } from './json-members.js'
import {
  afterPlain,
  ascii,
  closeCurly,
  comma,
  failed,
  hasLineSeparator,
  isDigit,
  plainText,
  quote,
  standsAt,
} from './json-tokens.js'

/** Neighbours with the same topic. */
export interface TopicStretch {
  /** As the client wrote it: perhaps it is none. Undefined: these lines have none. */
  readonly topic: string | undefined
  /** The number of lines up to the last one of these. */
  readonly end: number
}

export interface ActivityLines {
  /** What was read. Nobody changes it any more. */
  readonly bytes: Uint8Array
  /**
   * For each activity where the text between its braces begins, and where it ends. It has no `authenticated_user`, and is fit for
   * a finished line as it is.
   */
  readonly spans: readonly number[]
  /** The number that the client gives the first one; those that follow count on. Undefined: they have none. */
  readonly firstId: number | undefined
  /** All lines, in their order. */
  readonly topics: readonly TopicStretch[]
  /** What follows the last of these lines begins here. */
  readonly end: number
}

const opening = ascii('{"command":"ACTIVITY_MESSAGE",')
const numbered = ascii('"id":')
const about = ascii('"topic":"')
const named = ascii('"activity":{')
const [lineFeed, carriageReturn, zero] = [0x0a, 0x0d, 0x30]
/** All numbers of so many digits are exact. */
const mostDigits = 15

/**
 * The lines that `bytes` begins with, as far as they are of the usual kind; undefined: the first is not, or has not ended.
 * Whether they are UTF-8 is the caller's question.
 */
export function readActivityLines(bytes: Uint8Array): ActivityLines | undefined {
  const spans: number[] = []
  const topics: TopicStretch[] = []
  let firstId: number | undefined
  let topic: string | undefined
  let end = 0
  // A line that has not ended is not begun: once V8 has seen a read beyond the end, it compiles each one for that case.
  const lastLineFeed = bytes.lastIndexOf(lineFeed)
  while (end < lastLineFeed && standsAt(bytes, end, opening)) {
    let at = end + opening.length
    let id: number | undefined
    if (standsAt(bytes, at, numbered)) {
      at += numbered.length
      const afterId = afterDigits(bytes, at)
      if (afterId === failed || bytes[afterId] !== comma) break
      id = numberBetween(bytes, at, afterId)
      at = afterId + 1
    }
    if (spans.length === 0) firstId = id
    else if (id !== (firstId === undefined ? undefined : firstId + spans.length / 2)) break
    let next: string | undefined
    if (standsAt(bytes, at, about)) {
      at += about.length
      const afterTopic = afterPlain(bytes, at)
      if (bytes[afterTopic] !== quote || bytes[afterTopic + 1] !== comma) break
      next = isTextAt(bytes, at, afterTopic, topic) ? topic : plainText(bytes, at, afterTopic)
      at = afterTopic + 2
    }
    if (!standsAt(bytes, at, named)) break
    at += named.length
    const to = endOfMembers(bytes, at)
    if (to === failed || bytes[to + 1] !== closeCurly) break
    const lineEnd = bytes[to + 2] === carriageReturn ? to + 3 : to + 2
    if (bytes[lineEnd] !== lineFeed) break
    if (next !== topic && spans.length > 0) topics.push({ topic, end: spans.length / 2 })
    topic = next
    spans.push(at, to)
    end = lineEnd + 1
  }
  if (end === 0 || hasLineSeparator(bytes, end)) return undefined
  topics.push({ topic, end: spans.length / 2 })
  return { bytes, spans, firstId, topics, end }
}

/** Neighbours mostly have the same topic: it is not made anew for each. */
function isTextAt(bytes: Uint8Array, from: number, to: number, text: string | undefined): boolean {
  if (text?.length !== to - from) return false
  for (let k = 0; k < text.length; k++) if (bytes[from + k] !== text.charCodeAt(k)) return false
  return true
}

/** Each by itself, as `readClientLine` gives it. */
export function* linesOneByOne({ bytes, spans, firstId, topics }: ActivityLines): Generator<ClientLine> {
  let k = 0
  for (const { topic, end } of topics)
    for (; k < end; k++) {
      const value = {
        command: 'ACTIVITY_MESSAGE',
        activity: {},
        ...(firstId === undefined ? {} : { id: firstId + k }),
        ...(topic === undefined ? {} : { topic }),
      }
      yield { value, activity: bytes.subarray(spans[2 * k], spans[2 * k + 1]) }
    }
}

function afterDigits(bytes: Uint8Array, from: number): number {
  let at = from
  while (isDigit(bytes[at])) at++
  const digits = at - from
  return digits === 0 || digits > mostDigits || (digits > 1 && bytes[from] === zero) ? failed : at
}

function numberBetween(bytes: Uint8Array, from: number, to: number): number {
  let number = 0
  for (let at = from; at < to; at++) number = 10 * number + bytes[at]! - zero
  return number
}
