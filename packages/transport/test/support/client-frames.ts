/** Builds valid and invalid client WebSocket frames, and parses the server's frames. */

export interface FrameOptions {
  /** 1 for text, 2 for binary, 0 for a continuation. */
  readonly opcode?: number
  readonly isLast?: boolean
  readonly isMasked?: boolean
  readonly reservedBits?: number
  /** The payload length declared in the header (default: the real one). */
  readonly length?: number
}

export function clientFrame(text: string | Buffer, options: FrameOptions = {}): Buffer {
  const payload = Buffer.from(text)
  const { opcode = 1, isLast = true, isMasked = true, reservedBits = 0, length = payload.length } = options
  const isShort = length < 126
  const head = Buffer.alloc(isShort ? 2 : 10)
  head[0] = (isLast ? 0x80 : 0) | reservedBits | opcode
  head[1] = (isMasked ? 0x80 : 0) | (isShort ? length : 127)
  if (!isShort) head.writeBigUInt64BE(BigInt(length), 2)
  const mask = Buffer.from([1, 2, 3, 4])
  return isMasked
    ? Buffer.concat([head, mask, payload.map((byte, i) => byte ^ mask[i % 4]!)])
    : Buffer.concat([head, payload])
}

export const handshakeOf = (headers: Readonly<Record<string, string>> = {}, path = '/'): string => {
  const all = {
    Host: 'localhost',
    Connection: 'Upgrade',
    Upgrade: 'websocket',
    'Sec-WebSocket-Version': '13',
    'Sec-WebSocket-Key': 'dGhlIHNhbXBsZSBub25jZQ==',
    ...headers,
  }
  const lines = Object.entries(all).map(([name, value]) => `${name}: ${value}`)
  return [`GET ${path} HTTP/1.1`, ...lines, '\r\n'].join('\r\n')
}

/** The complete frames after the handshake response. A close frame's text is its status code. */
export function framesIn(received: Buffer): { readonly opcode: number; readonly text: string }[] {
  const frames = []
  let at = received.indexOf('\r\n\r\n') + 4
  while (at + 2 <= received.length) {
    const short = received[at + 1]!
    const [headBytes, length] =
      short < 126
        ? [2, short]
        : short === 126
          ? [4, received.readUInt16BE(at + 2)]
          : [10, Number(received.readBigUInt64BE(at + 2))]
    if (at + headBytes + length > received.length) break
    const payload = received.subarray(at + headBytes, at + headBytes + length)
    const opcode = received[at]! & 0x0f
    frames.push({ opcode, text: opcode === 8 ? String(payload.readUInt16BE(0)) : payload.toString() })
    at += headBytes + length
  }
  return frames
}
