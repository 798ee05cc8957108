/**
 * The dialect of Java's `DataOutputStream.writeUTF`: a two-byte big-endian length before every message, then
 * modified UTF-8 (`modified-utf8.ts`). Framed by the length, never by the newline: the length's own bytes may look
 * like one. At most 64 KiB are ever kept.
 */
import type { Splitter } from './line-splitter.js'

const lengthBytes = 2

export class WriteUtfSplitter implements Splitter {
  readonly #maxLineBytes: number
  /** The chunks of the incomplete message, including its length prefix. */
  #pieces: Buffer[] = []
  #pieceBytes = 0
  #error: string | undefined

  constructor(maxLineBytes: number) {
    this.#maxLineBytes = maxLineBytes
  }

  get flaw(): string | undefined {
    return this.#error
  }

  get partialBytes(): number {
    return this.#pieceBytes
  }

  push(chunk: Buffer): Buffer[] {
    if (this.#error !== undefined) return []
    this.#pieces.push(chunk)
    this.#pieceBytes += chunk.length
    // Concatenate only when a message is complete, or when many tiny chunks have piled up.
    if (this.#pieces.length < 256 && this.#pieceBytes < this.#needed()) return []
    const bytes = this.#pieces.length === 1 ? chunk : Buffer.concat(this.#pieces)
    const messages: Buffer[] = []
    let at = 0
    while (bytes.length - at >= lengthBytes) {
      const length = bytes.readUInt16BE(at)
      if (length > this.#maxLineBytes) {
        this.#error = `a line is longer than ${this.#maxLineBytes} bytes`
        at = bytes.length
        break
      }
      if (bytes.length - at - lengthBytes < length) break
      messages.push(bytes.subarray(at + lengthBytes, at + lengthBytes + length))
      at += lengthBytes + length
    }
    this.#pieces = at === bytes.length ? [] : [bytes.subarray(at)]
    this.#pieceBytes = bytes.length - at
    return messages
  }

  /** A message truncated by the end of the connection is discarded. */
  end(): Buffer[] {
    return []
  }

  /**
   * The incomplete message's total size, or just the size of the length prefix if the first chunk lacks part of that.
   */
  #needed(): number {
    const first = this.#pieces[0]!
    return first.length < lengthBytes ? lengthBytes : lengthBytes + first.readUInt16BE(0)
  }
}
