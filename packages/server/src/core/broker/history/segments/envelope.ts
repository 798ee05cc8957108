/**
 * Packs a body by leaving out the fixed text of its envelope, which is longer than many payloads. Each phrase in turn
 * gives a variable-length number: 0 if it is absent, or else one more than the number of bytes before it, which follow.
 * The rest of the body comes last. This is lossless for any bytes.
 */
import { pooledBytes } from '@jwp/protocol/internal'
import type { ByteWriter } from './bytes.js'

const bytesOf = (text: string): Uint8Array => Uint8Array.from(text, (each) => each.charCodeAt(0))

/** These are part of the stored format. */
const heads = [
  '{"command":"ACTIVITY_BROADCAST","',
  'meta":{"qos":',
  ',"session":"',
  '","origin":[',
  'activity":{',
]
const tails = ['"authenticated_user":"', 'anonymous"}}\n']
const phrases = [...heads, ...tails].map(bytesOf)
const phraseBytes = phrases.reduce((sum, { length }) => sum + length, 0)

/** A phrase is looked for among this many positions: after the one before it, or at the body's end. */
const reach = 80
/** A longer body would gain too little for the copy that each read needs. */
export const maxPackedBytes = 1_024
/** The most by which a packed message, with its header and posting, can be shorter than its body. */
export const maxShrinkage = 64

export function pack(writer: ByteWriter, body: Uint8Array): void {
  writer.reserve(body.length + 2 * phrases.length)
  let at = 0
  for (let k = 0; k < phrases.length; k++) {
    const phrase = phrases[k]!
    const found = find(body, phrase, k < heads.length ? at : Math.max(at, body.length - reach))
    writer.number(found === -1 ? 0 : found - at + 1)
    if (found === -1) continue
    while (at < found) writer.bytes[writer.length++] = body[at++]!
    at += phrase.length
  }
  while (at < body.length) writer.bytes[writer.length++] = body[at++]!
}

/** Accepts any bytes. The result is in a pooled buffer. */
export function unpack(bytes: Uint8Array, from: number, to: number): Uint8Array {
  const body = pooledBytes(to - from + phraseBytes)
  let [at, length] = [from, 0]
  for (const phrase of phrases) {
    let head = at < to ? bytes[at++]! : 0
    if (head >= 128 && at < to) head += 128 * (bytes[at++]! - 1)
    if (head === 0) continue
    for (const end = Math.min(to, at + head - 1); at < end;) body[length++] = bytes[at++]!
    body.set(phrase, length)
    length += phrase.length
  }
  while (at < to) body[length++] = bytes[at++]!
  return body.subarray(0, length)
}

function find(body: Uint8Array, phrase: Uint8Array, from: number): number {
  const last = Math.min(from + reach, body.length - phrase.length)
  for (let at = from; at <= last; at++) {
    let k = 0
    while (k < phrase.length && body[at + k] === phrase[k]) k++
    if (k === phrase.length) return at
  }
  return -1
}
