/** The platform functions that the cores need, implemented for browsers. */
import type { Platform } from '@jwp/protocol'
import { sha256 } from '@noble/hashes/sha2.js'
import { bytesToHex } from '@noble/hashes/utils.js'

const encoder = new TextEncoder()
const decoder = new TextDecoder()

export const browserPlatform: Platform = {
  encodeUtf8: (text) => encoder.encode(text),
  decodeUtf8: (bytes) => decoder.decode(bytes),
  sha256Hex: (text) => bytesToHex(sha256(encoder.encode(text))),
  isoTime: (unixMs) => new Date(unixMs).toISOString(),
}
