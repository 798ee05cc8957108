/**
 * The stored form of a message with any payload. It is the line that JSON subscribers get, with a member `meta` before
 * the activity. The activity is the payload itself if that is a JSON object, else `{text}` or `{base64}`.
 */
import { fromBase64, toBase64 } from './base64.js'
import { readClientLine } from './client-line.js'
import { firstMemberAt, hasMeta, maxPlaceBytes, membersAt } from './finished-line.js'
import { jsonForOneLine } from './json-line.js'
import { ascii, closeCurly, comma, openCurly, quote, standsAt } from './json-tokens.js'
import { maxFinishedLineBytes } from './limits.js'
import type { Platform } from './machine.js'

/** Its JSON ends at the first closing brace, so it has no nested object. */
export interface MessageMeta {
  /** The highest quality of service to deliver it with; absent: 2. */
  readonly qos?: number
  /** Content type, response topic, correlation data and user properties: base64 of their MQTT 5 encoding. */
  readonly props?: string
  /** With a response topic in `props`: whether the publisher may direct a reply there. Absent: it was not checked. */
  readonly mayReply?: boolean
  /** It expires this many seconds after its timestamp. */
  readonly ttl?: number
  /** With `ttl`: the Unix second by which it was received, since a merge gives it a later timestamp. */
  readonly received?: number
  /** A request: its caller waits for this long after its timestamp. */
  readonly timeoutMs?: number
  /** Compare-and-set: the timestamp of the retained message that it replaces (0: none), and its own topic and mark. */
  readonly ifLast?: readonly [timestamp: number, topic: string, retain: 'keep' | 'clear']
  /**
   * A change of a room member: the publisher and number of the retained message that it replaces, or without one,
   * an empty name and its server's applied index. It has no effect if the member has changed since. Feature level 6.
   */
  readonly replaces?: readonly [publisher: string, n: number]
  /** A dead letter: its reason and attempts, the original's topic, publisher, number and timestamp, and the error. */
  readonly dead?: readonly (string | number)[]
  /** The session that published it, where the broker needs to know. */
  readonly session?: string
  /** With `session`: the stamp of its connection. */
  readonly stamp?: number
  /** With `stamp`: its packet id and a hash of its content, for exactly-once receipt. Absent: it is the will. */
  readonly receipt?: readonly [id: number, hash: number]
  /** With `receipt`: the client has sent it before, perhaps to a server that is lost. Feature level 5. */
  readonly resent?: true
  /**
   * With `session`, in place of `stamp`, which older servers would take for a will: the stamp of its connection, and at
   * QoS 1 its packet id and hash if it may be resent. Feature level 5.
   */
  readonly origin?: readonly [stamp: number] | readonly [stamp: number, id: number, hash: number]
  /** Which member of the activity holds the payload; absent: it is the activity. */
  readonly in?: 'text' | 'base64'
  /** The payload as base64, where the activity is not byte for byte the same. */
  readonly raw?: string
}

type Text = Pick<Platform, 'decodeUtf8' | 'encodeUtf8'>

const command = '{"command":"ACTIVITY_BROADCAST",'
const metaAt = firstMemberAt + '"meta":'.length
const activityOpening = '"activity":{'
const userMember = ascii('"authenticated_user":"')
const [wrapperHead, textHead, base64Head] = [ascii('{"activity":'), ascii('"text":"'), ascii('"base64":"')]
const noMeta: MessageMeta = {}

/**
 * @param ending from `endingFor`
 * @returns undefined if the line would be too long for subscribers
 */
export function buildRecord(
  payload: Uint8Array,
  meta: MessageMeta,
  ending: Uint8Array,
  text: Text,
): Uint8Array | undefined {
  const build = (more: MessageMeta, members: readonly Uint8Array[]): Uint8Array | undefined => {
    const head = text.encodeUtf8(
      `${command}"meta":${JSON.stringify({ ...meta, ...more })},${activityOpening}`,
    )
    const line = joined([
      head,
      ...members,
      ...(members[0]!.length === 0 ? [] : [Uint8Array.of(comma)]),
      ending,
    ])
    return line.length + maxPlaceBytes <= maxFinishedLineBytes ? line : undefined
  }
  const asMember = (name: 'text' | 'base64', value: string): Uint8Array | undefined =>
    build({ in: name }, [text.encodeUtf8(`"${name}":${jsonForOneLine(value)}`)])
  const isPlain = payload.every((byte) => byte >= 0x20 && byte < 0x7f)
  const decoded = isPlain ? undefined : textOf(payload, text)
  let line: Uint8Array | undefined
  if (isPlain || decoded !== undefined) {
    const members = membersOf(payload, text)
    if (members !== undefined)
      line = build(isSame(members, payload.subarray(1, -1)) ? {} : { raw: toBase64(payload, text) }, [
        members,
      ])
    else if (isPlain && !payload.includes(quote) && !payload.includes(0x5c))
      line = build({ in: 'text' }, [textHead, payload, Uint8Array.of(quote)])
    else line = asMember('text', decoded ?? text.decodeUtf8(payload))
  }
  return line ?? asMember('base64', toBase64(payload, text))
}

let last: { readonly bytes: Uint8Array; readonly meta: MessageMeta } | undefined

export function metaOf(body: Uint8Array, { decodeUtf8 }: Pick<Platform, 'decodeUtf8'>): MessageMeta {
  if (!hasMeta(body)) return noMeta
  // Neighbours mostly have the same.
  if (last !== undefined && standsAt(body, metaAt, last.bytes)) return last.meta
  const bytes = Uint8Array.from(body.subarray(metaAt, body.indexOf(closeCurly, metaAt) + 1))
  last = { bytes, meta: JSON.parse(decodeUtf8(bytes)) as MessageMeta }
  return last.meta
}

/** The bytes that were published. Of an activity, its JSON without `authenticated_user`. */
export function payloadOfRecord(body: Uint8Array, text: Text): Uint8Array {
  const meta = metaOf(body, text)
  if (meta.raw !== undefined) return fromBase64(meta.raw)
  const from = membersAt(body)
  let to = body.length - userMember.length
  while (to > from && !standsAt(body, to, userMember)) to--
  const members = body.subarray(from, Math.max(from, to - 1))
  if (meta.in === undefined) return joined([Uint8Array.of(openCurly), members, Uint8Array.of(closeCurly)])
  if (meta.in === 'base64') return fromBase64(text.decodeUtf8(members.subarray(base64Head.length, -1)))
  const literal = members.subarray(textHead.length - 1)
  return literal.includes(0x5c)
    ? text.encodeUtf8(JSON.parse(text.decodeUtf8(literal)) as string)
    : literal.subarray(1, -1)
}

/** Undefined: not UTF-8. */
function textOf(bytes: Uint8Array, { decodeUtf8, encodeUtf8 }: Text): string | undefined {
  const decoded = decodeUtf8(bytes)
  return isSame(encodeUtf8(decoded), bytes) ? decoded : undefined
}

/** Undefined: not one JSON object. */
function membersOf(payload: Uint8Array, text: Text): Uint8Array | undefined {
  if (payload.find((byte) => byte > 0x20) !== openCurly) return undefined
  const read = readClientLine(joined([wrapperHead, payload, Uint8Array.of(closeCurly)]), text)
  if (!read.ok || read.line.activity === undefined) return undefined
  const { activity } = read.line
  if (isSame(activity, payload.subarray(1, -1))) return activity
  try {
    // `{},"a":{}` is valid only inside the wrapper.
    JSON.parse(text.decodeUtf8(payload))
    return activity
  } catch {
    return undefined
  }
}

function isSame(a: Uint8Array, b: Uint8Array): boolean {
  return a.length === b.length && standsAt(a, 0, b)
}

function joined(parts: readonly Uint8Array[]): Uint8Array {
  let length = 0
  for (const part of parts) length += part.length
  const bytes = new Uint8Array(length)
  length = 0
  for (const part of parts) {
    bytes.set(part, length)
    length += part.length
  }
  return bytes
}
