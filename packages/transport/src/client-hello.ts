/**
 * Reads a TLS ClientHello (RFC 8446, section 4.1.2) before the handshake. Node's `SNICallback` comes too late to order
 * handshakes, is not called without a name, and is not told the ALPN protocols.
 */

const serverNameExtension = 0
/** The record's header, the message's header, the version and the random bytes. */
const fixedBytes = 5 + 4 + 2 + 32

/** Whether the client offers this application protocol (ALPN). */
export const offers = (hello: Buffer, protocol: string): boolean =>
  hello.includes(String.fromCharCode(protocol.length) + protocol, 0, 'latin1')

/** The host name that the client asks for (SNI). Undefined if there is none, or the message is malformed. */
export function serverNameIn(hello: Buffer): string | undefined {
  let at = fixedBytes
  /** Reads a field that starts with its length. */
  const field = (lengthBytes: number): Buffer => {
    const start = at + lengthBytes
    at = start + hello.readUIntBE(at, lengthBytes)
    return hello.subarray(start, at)
  }
  try {
    // The session id, the cipher suites and the compression methods.
    for (const lengthBytes of [1, 2, 1]) field(lengthBytes)
    for (at += 2; at < hello.length;) {
      const type = hello.readUInt16BE(at)
      at += 2
      const data = field(2)
      // The name follows the list's length, the name's type and the name's length.
      if (type === serverNameExtension) return /^[!-~]{1,255}$/.exec(data.toString('latin1', 5))?.[0]
    }
  } catch (error) {
    if (!(error instanceof RangeError)) throw error
  }
  return undefined
}
