/** Concatenates the chunks of large writes into one reused buffer, which saves allocations and cache misses. */
const capacity = 393_216
/** Smaller writes get their own buffer, since a write that has to wait would pin the whole shared one. */
const leastBytes = capacity / 8

export class WriteBuffer {
  #memory: Buffer | undefined

  /** The result is valid until the next call, unless it is passed to `giveUp`. */
  join(chunks: readonly Uint8Array[]): Uint8Array {
    if (chunks.length === 1) return chunks[0]!
    let length = 0
    for (const chunk of chunks) length += chunk.length
    if (length < leastBytes || length > capacity) return Buffer.concat(chunks, length)
    const memory = (this.#memory ??= Buffer.allocUnsafeSlow(capacity))
    let at = 0
    for (const chunk of chunks) {
      memory.set(chunk, at)
      at += chunk.length
    }
    return memory.subarray(0, length)
  }

  /**
   * Copies the bytes out of the shared buffer, for a write to a socket that is already backed up. A stalled socket thus
   * keeps at most one shared buffer in memory.
   */
  copyOut(bytes: Uint8Array): Uint8Array {
    return this.#holds(bytes) ? Buffer.from(bytes) : bytes
  }

  /** Stops reusing the buffer, because a socket still refers to these bytes. */
  giveUp(bytes: Uint8Array): void {
    if (this.#holds(bytes)) this.#memory = undefined
  }

  #holds(bytes: Uint8Array): boolean {
    return this.#memory !== undefined && bytes.buffer === this.#memory.buffer
  }
}
