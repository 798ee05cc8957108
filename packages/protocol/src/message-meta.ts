/** The member `meta` of a stored message, and ways to read it without parsing. */
import { firstMemberAt, hasMeta } from './finished-line.js'
import { ascii, closeCurly, isDigit, matchesAt } from './json-tokens.js'
import type { Platform } from './machine.js'

/** Must contain no nested object, since readers end its JSON at the first closing brace. */
export interface MessageMeta {
  /** The highest quality of service to deliver it with; absent: 2. */
  readonly qos?: number
  /** Content type, response topic, correlation data and user properties: base64 of their MQTT 5 encoding. */
  readonly props?: string
  /** Whether the publisher may direct a reply to the response topic in `props`. Absent if that was not checked. */
  readonly mayReply?: boolean
  /** The message expires this many seconds after its timestamp. */
  readonly ttl?: number
  /**
   * For a message with a `ttl`, the Unix second by which the server had received it. The log timestamp cannot be used
   * instead, because a message that is appended again after a partition gets a later timestamp.
   */
  readonly received?: number
  /** For a request, how long after the message's timestamp the caller waits for a reply. */
  readonly timeoutMs?: number
  /**
   * For a compare-and-set publish: the timestamp that the topic's retained message must have (0: there must be none;
   * -1: any), followed by this message's topic and retain flag.
   */
  readonly ifLast?: readonly [timestamp: number, topic: string, retain: 'keep' | 'clear']
  /**
   * Makes a room member's update conditional: it has no effect if the member has changed meanwhile. The value is the
   * publisher and sequence number of the retained message to replace. If there is no such message, it is an empty name
   * and the publishing server's applied index.
   */
  readonly replaces?: readonly [publisher: string, n: number]
  /** A dead letter: its reason and attempts, the original's topic, publisher, number and timestamp, and the error. */
  readonly dead?: readonly (string | number)[]
  /** The publishing session, recorded only where the broker needs it. */
  readonly session?: string
  /** Identifies the connection of `session` that published the message. */
  readonly stamp?: number
  /**
   * The MQTT packet id and a content hash, for exactly-once receipt. A message with `stamp` but no `receipt` is a will.
   */
  readonly receipt?: readonly [id: number, hash: number]
  /**
   * Set beside `receipt` if the client has sent the message before, perhaps to a server that has failed. Requires
   * feature level 5. Beside `origin` it means that the client may have done so, and is read from feature level 7.
   */
  readonly resent?: true
  /**
   * Identifies the connection of `session` that published the message. For a QoS 1 message that may be resent, it also
   * has the packet id and a content hash. The field `stamp` cannot be used for this, because older servers treat a
   * message with `stamp` but no `receipt` as a will.
   */
  readonly origin?: readonly [stamp: number] | readonly [stamp: number, id: number, hash: number]
  /** Which member of the activity holds the payload; absent: it is the activity. */
  readonly in?: 'text' | 'base64'
  /** The payload as base64, where the activity is not byte for byte the same. */
  readonly raw?: string
}

/** Where the JSON of `meta` begins in a line. */
const metaAt = firstMemberAt + '"meta":'.length
const noMeta: MessageMeta = {}

/** Consecutive messages usually have the same `meta`, so the last one is cached with its bytes. */
const lastBytes = new Uint8Array(256)
let lastLength = 0
let lastMeta = noMeta

export function metaOf(body: Uint8Array, { decodeUtf8 }: Pick<Platform, 'decodeUtf8'>): MessageMeta {
  if (!hasMeta(body)) return noMeta
  let same = 0
  while (same < lastLength && body[metaAt + same] === lastBytes[same]) same++
  if (same > 0 && same === lastLength) return lastMeta
  const bytes = body.subarray(metaAt, body.indexOf(closeCurly, metaAt) + 1)
  const meta = JSON.parse(decodeUtf8(bytes)) as MessageMeta
  if (bytes.length > lastBytes.length) return meta
  lastBytes.set(bytes)
  lastLength = bytes.length
  return (lastMeta = meta)
}

const keys = {
  session: ascii('"session":'),
  stamp: ascii('"stamp":'),
  origin: ascii('"origin":['),
  ttl: ascii('"ttl":'),
  qosZero: ascii('"qos":0'),
}

/** Whether the `meta` of the line at `start` has this member. */
export const hasMetaMember = (bytes: Uint8Array, start: number, name: keyof typeof keys): boolean =>
  valueAt(bytes, start, keys[name]) > 0

/**
 * The number that identifies the MQTT connection which published this message, from `meta.stamp` or `meta.origin`.
 * Returns 0 if the message has neither.
 */
export function stampOf(line: Uint8Array): number {
  if (!hasMeta(line)) return 0
  let at = metaAt + 1
  for (; at < line.length && line[at] !== closeCurly; at++)
    if (line[at] === 0x22 && (matchesAt(line, at, keys.origin) || matchesAt(line, at, keys.stamp))) break
  if (line[at] !== 0x22) return 0
  let stamp = 0
  for (at += (line[at + 1] === keys.stamp[1] ? keys.stamp : keys.origin).length; isDigit(line[at]); at++)
    stamp = 10 * stamp + (line[at]! - 0x30)
  return stamp
}

/**
 * The offset of this key's value in the message's `meta`, or 0 if it is absent. A plain byte search is safe: quotes
 * within strings are escaped, so no value can look like a key.
 */
function valueAt(bytes: Uint8Array, start: number, key: Uint8Array): number {
  if (!hasMeta(bytes, start)) return 0
  const letter = key[1]
  for (let at = start + metaAt + 1; at < bytes.length && bytes[at] !== 0x7d /* } */; at++)
    if (bytes[at + 1] === letter && matchesAt(bytes, at, key)) return at + key.length
  return 0
}
