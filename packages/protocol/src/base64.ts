/** Base64 with padding, for cores, which have no `Buffer`. */
import type { Platform } from './machine.js'

const alphabet = Uint8Array.from(
  'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/',
  (letter) => letter.charCodeAt(0),
)
const values = new Uint8Array(256)
for (const [value, letter] of alphabet.entries()) values[letter] = value
const padding = 0x3d

export function toBase64(bytes: Uint8Array, { decodeUtf8 }: Pick<Platform, 'decodeUtf8'>): string {
  const letters = new Uint8Array(4 * Math.ceil(bytes.length / 3))
  for (let k = 0, at = 0; k < bytes.length; k += 3) {
    const group = (bytes[k]! << 16) | ((bytes[k + 1] ?? 0) << 8) | (bytes[k + 2] ?? 0)
    for (let shift = 18; shift >= 0; shift -= 6) letters[at++] = alphabet[(group >> shift) & 63]!
  }
  return decodeUtf8(letters.fill(padding, Math.ceil((4 * bytes.length) / 3)))
}

/** @param text valid base64; it is not checked */
export function fromBase64(text: string): Uint8Array {
  const length = text.length - (text.endsWith('==') ? 2 : text.endsWith('=') ? 1 : 0)
  const bytes = new Uint8Array(Math.floor((3 * length) / 4))
  for (let k = 0, at = 0, bits = 0, group = 0; k < length; k++) {
    group = (group << 6) | values[text.charCodeAt(k)]!
    if ((bits += 6) >= 8) bytes[at++] = group >> (bits -= 8)
  }
  return bytes
}
