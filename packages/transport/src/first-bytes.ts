/**
 * Detects a new connection's protocol from its first bytes. net-ipc (server links) starts with `IPC`, and HTTP with a
 * method and a space. A control character starts either an MQTT CONNECT or the two-byte length prefix of Java's
 * `writeUTF`. Anything else is JSON lines.
 */
export type Dialect = 'net-ipc' | 'http' | 'lines' | 'write-utf' | 'mqtt'

const magic = [
  'IPC',
  ...['GET', 'HEAD', 'POST', 'PUT', 'DELETE', 'CONNECT', 'OPTIONS', 'TRACE', 'PATCH'].map(
    (method) => `${method} `,
  ),
]
/** The length of the longest protocol prefix. */
export const firstBytesNeeded = Math.max(...magic.map((prefix) => prefix.length))

/** Returns undefined if more bytes are needed. */
export function dialectOf(first: Uint8Array): Dialect | undefined {
  const head = first[0]
  if (head === undefined) return undefined
  if (head === 0x10) {
    // 0x10 starts an MQTT CONNECT or a `writeUTF` length prefix. In CONNECT, a zero byte follows the Remaining Length
    // field, whereas `writeUTF` text never contains a zero byte.
    const lengthEnd = first.subarray(1, 5).findIndex((byte) => byte < 0x80)
    const next = lengthEnd === -1 ? first[4] : first[lengthEnd + 2]
    return next === undefined ? undefined : next === 0 || lengthEnd === -1 ? 'mqtt' : 'write-utf'
  }
  if (head < 0x20 && !isWhiteSpace(head)) return 'write-utf'
  const text = String.fromCharCode(...first.subarray(0, firstBytesNeeded))
  for (const prefix of magic) {
    if (text.startsWith(prefix)) return prefix === 'IPC' ? 'net-ipc' : 'http'
    if (prefix.startsWith(text)) return undefined
  }
  return 'lines'
}

/**
 * Whether the bytes start like a TLS handshake; undefined if more are needed. A `writeUTF` message of 5,635 bytes
 * starts the same way.
 */
export function isTls(first: Uint8Array): boolean | undefined {
  if (first[0] !== 0x16) return first.length === 0 ? undefined : false
  return first.length < 2 ? undefined : first[1] === 0x03
}

/** The largest valid TLS record. If a peer announces more, the TLS layer rejects it without waiting for the rest. */
const maxTlsRecordBytes = 16_384 + 2_048

/** Whether the first TLS record, normally the whole ClientHello, has arrived. */
export function isWholeTlsRecord(first: Uint8Array): boolean {
  if (first.length < 5) return false
  const bytes = first[3]! * 256 + first[4]!
  return bytes > maxTlsRecordBytes || first.length >= 5 + bytes
}

/**
 * Distinguishes a TLS handshake from a `writeUTF` message with the same first two bytes. The third byte of TLS is a
 * minor version (0 to 4), which cannot start JSON text. Call this only after `dialectOf` has returned a result.
 */
export function isTlsForSure(first: Uint8Array): boolean {
  return isTls(first) === true && first.length > 2 && first[2]! <= 0x04
}

function isWhiteSpace(byte: number): boolean {
  return byte === 0x09 || byte === 0x0a || byte === 0x0d || byte === 0x20
}
