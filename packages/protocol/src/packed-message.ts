/** A binary message as a list of buffers, which are copied into the frame unchanged and in order. */
export class PackedMessage {
  readonly byteLength: number

  constructor(readonly parts: readonly Uint8Array[]) {
    let bytes = 0
    for (const part of parts) bytes += part.length
    this.byteLength = bytes
  }

  /** Copies the parts into `bytes` at offset `at`. @returns the end offset */
  copyTo(bytes: Uint8Array, at: number): number {
    let end = at
    for (const part of this.parts) {
      bytes.set(part, end)
      end += part.length
    }
    return end
  }

  toBytes(): Uint8Array {
    const bytes = new Uint8Array(this.byteLength)
    this.copyTo(bytes, 0)
    return bytes
  }
}
