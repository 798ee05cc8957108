/** Reads little-endian fields from bytes that come from a peer or from disk. */

/** The bytes are truncated or contain an invalid value. */
export class MalformedBytes extends Error {}

export const tooFewBytes = (): MalformedBytes => new MalformedBytes('fewer bytes than declared')

export const viewOf = (bytes: Uint8Array): DataView =>
  new DataView(bytes.buffer, bytes.byteOffset, bytes.length)

/** @throws MalformedBytes unless `bytes` has exactly this length */
export function expectLength(bytes: Uint8Array, length: number): void {
  if (bytes.length < length) throw tooFewBytes()
  if (bytes.length > length) throw new MalformedBytes('more bytes than declared')
}

/** @throws MalformedBytes unless the value is a non-negative safe integer */
export function countAt(view: DataView, at: number): number {
  const value = view.getFloat64(at, true)
  if (!Number.isSafeInteger(value) || value < 0) throw new MalformedBytes('no count')
  return value
}

/** @throws MalformedBytes unless the value is finite */
export function finiteAt(view: DataView, at: number): number {
  const value = view.getFloat64(at, true)
  if (!Number.isFinite(value)) throw new MalformedBytes('not a finite number')
  return value
}
