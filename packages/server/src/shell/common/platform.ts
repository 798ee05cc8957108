/** The core's `Platform` functions, implemented for Node. */
import { hash } from 'node:crypto'
import type { Platform } from '@jwp/protocol'

export const nodePlatform: Platform = {
  encodeUtf8: (text) => Buffer.from(text, 'utf8'),
  decodeUtf8: (bytes) => Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('utf8'),
  sha256Hex: (text) => hash('sha256', text, 'hex'),
  isoTime: (unixMs) => new Date(unixMs).toISOString(),
}
