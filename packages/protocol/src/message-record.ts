/** Builds and reads the stored form of a message (`record-codec.ts`), allocating fresh rather than pooled memory. */
import type { Platform } from './machine.js'
import { metaOf, type MessageMeta } from './message-meta.js'
import { readPayload, writeRecord } from './record-codec.js'

export { metaOf, type MessageMeta }

type Text = Pick<Platform, 'decodeUtf8' | 'encodeUtf8'>

const allocate = (length: number): Uint8Array => new Uint8Array(length)

/**
 * Builds the stored JSON line for a payload.
 * @param ending the `authenticated_user` suffix, from `endingFor`
 * @returns undefined if the line would be too long for subscribers
 */
export function buildRecord(
  payload: Uint8Array,
  meta: MessageMeta,
  ending: Uint8Array,
  text: Text,
): Uint8Array | undefined {
  return writeRecord(payload, meta, ending, text, allocate)
}

/** The bytes that were published. Of an activity, its JSON without `authenticated_user`. */
export function payloadOfRecord(body: Uint8Array, text: Text): Uint8Array {
  return readPayload(body, metaOf(body, text), text, allocate)
}
