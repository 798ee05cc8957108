/** Reads fields from bytes that a peer or a disk has given. All numbers have their lowest byte first. */

/** The bytes end before what they announce, or say what cannot be. */
export class MalformedBytes extends Error {}

export const tooFewBytes = (): MalformedBytes => new MalformedBytes('fewer bytes than declared')

export const viewOf = (bytes: Uint8Array): DataView =>
  new DataView(bytes.buffer, bytes.byteOffset, bytes.length)

/** @throws MalformedBytes unless there are exactly so many */
export function expectLength(bytes: Uint8Array, length: number): void {
  if (bytes.length < length) throw tooFewBytes()
  if (bytes.length > length) throw new MalformedBytes('more bytes than declared')
}

/** @throws MalformedBytes if it is no whole number, or below 0, or not exact */
export function countAt(view: DataView, at: number): number {
  const value = view.getFloat64(at, true)
  if (!Number.isSafeInteger(value) || value < 0) throw new MalformedBytes('no count')
  return value
}

/** Any number but an infinite one. @throws MalformedBytes */
export function finiteAt(view: DataView, at: number): number {
  const value = view.getFloat64(at, true)
  if (!Number.isFinite(value)) throw new MalformedBytes('not a finite number')
  return value
}
