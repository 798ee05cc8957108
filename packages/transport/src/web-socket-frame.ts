/** Frames of a WebSocket as a server sends them (RFC 6455): whole messages, without a mask. */

export const opcodes = { text: 0x1, binary: 0x2, close: 0x8, ping: 0x9, pong: 0xa } as const

/**
 * A browser shows nothing of a message until it is complete, so a long one looks like silence on a slow link. Kernels
 * and proxies hide from the server which clients are behind, so all get short messages. This takes 0.2 s at 40 kB/s.
 */
const shortMessageBytes = 8_192
const lineFeed = 0x0a

type Opcode = keyof typeof opcodes

const headBytesOf = (length: number): number => (length < 126 ? 2 : length < 65_536 ? 4 : 10)

/** The frame as one buffer, so that one write sends it. */
export const frameOf = (what: Opcode, payload: Uint8Array): Buffer => framesOf(what, [payload])

function framesOf(what: Opcode, payloads: readonly Uint8Array[]): Buffer {
  const frames = Buffer.allocUnsafe(
    payloads.reduce((sum, { length }) => sum + headBytesOf(length) + length, 0),
  )
  let at = 0
  for (const payload of payloads) {
    const { length } = payload
    const headBytes = headBytesOf(length)
    frames[at] = 0x80 | opcodes[what]
    if (headBytes === 2) frames[at + 1] = length
    else if (headBytes === 4) {
      frames[at + 1] = 126
      frames.writeUInt16BE(length, at + 2)
    } else {
      frames[at + 1] = 127
      frames.writeUInt32BE(0, at + 2)
      frames.writeUInt32BE(length, at + 6)
    }
    frames.set(payload, at + headBytes)
    at += headBytes + length
  }
  return frames
}

/** Splits between lines. A line that is too long is a message by itself, or is split between characters if allowed. */
function shortMessagesOf(lines: Uint8Array, maySplitLines: boolean): Uint8Array[] {
  const messages: Uint8Array[] = []
  let rest = Buffer.from(lines.buffer, lines.byteOffset, lines.length)
  while (rest.length > shortMessageBytes) {
    let end = rest.lastIndexOf(lineFeed, shortMessageBytes - 1) + 1
    if (end === 0 && !maySplitLines) end = rest.indexOf(lineFeed) + 1 || rest.length
    else if (end === 0) {
      end = shortMessageBytes
      // A character has at most three continuation bytes.
      while (end > shortMessageBytes - 3 && (rest[end]! & 0xc0) === 0x80) end--
    }
    messages.push(rest.subarray(0, end))
    rest = rest.subarray(end)
  }
  if (rest.length > 0) messages.push(rest)
  return messages
}

/** Caches the last WebSocket frames for one event-loop turn, so that lines sent to many clients are framed once. */
export class SharedTextFrame {
  #lines: Uint8Array | undefined
  #frames: Buffer | undefined

  /** @param kind `text`: messages of whole lines. `split-text`: a line may continue in the next message */
  constructor(readonly kind: 'text' | 'split-text' | 'binary' = 'text') {}

  of(lines: Uint8Array): Buffer {
    if (lines === this.#lines) return this.#frames!
    if (this.#lines === undefined) setImmediate(this.#forget)
    this.#lines = lines
    const { kind } = this
    const isWhole = kind === 'binary' || lines.length <= shortMessageBytes
    const messages = isWhole ? [lines] : shortMessagesOf(lines, kind === 'split-text')
    return (this.#frames = framesOf(kind === 'binary' ? kind : 'text', messages))
  }

  readonly #forget = (): void => {
    this.#lines = undefined
    this.#frames = undefined
  }
}
