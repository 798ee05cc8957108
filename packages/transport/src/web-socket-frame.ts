/** Frames of a WebSocket as a server sends them (RFC 6455): whole messages, without a mask. */

export const opcodes = { text: 0x1, binary: 0x2, close: 0x8, ping: 0x9, pong: 0xa } as const

/** The frame as one buffer, so that one write sends it. */
export function frameOf(what: keyof typeof opcodes, payload: Uint8Array): Buffer {
  const { length } = payload
  const headBytes = length < 126 ? 2 : length < 65_536 ? 4 : 10
  const frame = Buffer.allocUnsafe(headBytes + length)
  frame[0] = 0x80 | opcodes[what]
  if (headBytes === 2) frame[1] = length
  else if (headBytes === 4) {
    frame[1] = 126
    frame.writeUInt16BE(length, 2)
  } else {
    frame[1] = 127
    frame.writeUInt32BE(0, 2)
    frame.writeUInt32BE(length, 6)
  }
  frame.set(payload, headBytes)
  return frame
}

/** Caches the last WebSocket frame for one event-loop turn, so that lines sent to many clients are framed once. */
export class SharedTextFrame {
  #lines: Uint8Array | undefined
  #frame: Buffer | undefined

  constructor(readonly kind: 'text' | 'binary' = 'text') {}

  of(lines: Uint8Array): Buffer {
    if (lines === this.#lines) return this.#frame!
    if (this.#lines === undefined) setImmediate(this.#forget)
    this.#lines = lines
    return (this.#frame = frameOf(this.kind, lines))
  }

  readonly #forget = (): void => {
    this.#lines = undefined
    this.#frame = undefined
  }
}
