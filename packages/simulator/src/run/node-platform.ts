/** What the cores borrow of the platform, from Node. */
import { createHash } from 'node:crypto'
import type { Platform } from '@jwp/protocol'

const decoder = new TextDecoder()

export const nodePlatform: Platform = {
  encodeUtf8: (text) => {
    // From Node's pool: a TextEncoder asks the system for memory each time.
    const { buffer, byteOffset, length } = Buffer.from(text)
    return new Uint8Array(buffer, byteOffset, length)
  },
  decodeUtf8: (bytes) => decoder.decode(bytes),
  sha256Hex: (text) => createHash('sha256').update(text).digest('hex'),
  isoTime: (unixMs) => new Date(unixMs).toISOString(),
}
