/** Node's implementation of the platform functions that the cores need. */
import { createHash } from 'node:crypto'
import type { Platform } from '@jwp/protocol'

const decoder = new TextDecoder()

export const nodePlatform: Platform = {
  encodeUtf8: (text) => {
    // Buffer.from allocates from Node's pool, whereas a TextEncoder allocates on every call.
    const { buffer, byteOffset, length } = Buffer.from(text)
    return new Uint8Array(buffer, byteOffset, length)
  },
  decodeUtf8: (bytes) => decoder.decode(bytes),
  sha256Hex: (text) => createHash('sha256').update(text).digest('hex'),
  isoTime: (unixMs) => new Date(unixMs).toISOString(),
}
