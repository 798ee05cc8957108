/**
 * A shared scratch buffer for the headers of messages and blocks, so that only the final copy is allocated. Each writer
 * must finish before the next one starts.
 */
let bytes = new Uint8Array(16_384)
let view = new DataView(bytes.buffer)

/** Grows the scratch buffer to at least `end` bytes, keeping its content. */
export function writerUpTo(end: number): DataView {
  if (end <= bytes.length) return view
  const larger = new Uint8Array(Math.max(end, 2 * bytes.length))
  larger.set(bytes)
  bytes = larger
  view = new DataView(bytes.buffer)
  return view
}

/**
 * The size of the pool from which `written` allocates short results, since a separate buffer for each would cost more
 * than copying the bytes.
 */
const poolBytes = 8_192
let pool = new Uint8Array(poolBytes)
let pooled = 0

const messagePoolBytes = 32_768
let messagePool = new ArrayBuffer(0)
let messagePooled = 0

/** Zeroed memory for a message that is soon copied or sent. Keeping a short one keeps its whole pool alive. */
export function pooledBytes(length: number): Uint8Array {
  if (length > messagePoolBytes / 8) return new Uint8Array(length)
  if (messagePooled + length > messagePool.byteLength) {
    messagePool = new ArrayBuffer(messagePoolBytes)
    messagePooled = 0
  }
  return new Uint8Array(messagePool, (messagePooled += length) - length, length)
}

/** A copy of the first `end` bytes of the scratch buffer. */
export function written(end: number): Uint8Array {
  if (end > poolBytes / 16) return bytes.slice(0, end)
  if (pooled + end > poolBytes) {
    pool = new Uint8Array(poolBytes)
    pooled = 0
  }
  for (let k = 0; k < end; k++) pool[pooled++] = bytes[k]!
  return pool.subarray(pooled - end, pooled)
}
