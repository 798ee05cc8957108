/**
 * The format of a journal frame, which holds one write, and the recovery of the valid frames from the journal's files.
 *
 * The files are reused from the start, so remnants of older frames follow the last one. Frame numbers tell them apart:
 * they rise by one per frame over the folder's lifetime. A frame is written only after the previous one is on disk, so
 * a broken frame followed by a newer one is corruption, not a torn write.
 *
 * The last frame has no successor, so a seal follows it once it is on disk: an empty frame with the same number, which
 * the next frame overwrites and older releases ignore. A seal also records a write that went straight to the tables.
 *
 * A remnant may be part of a message, and a client could publish bytes that look like a frame. Checksums are therefore
 * seeded with a random value per file.
 */
import { crc32 } from '../records/checksum.js'
import { DamagedData } from '../records/record.js'

/** A frame's header is `JWPf`, a checksum of all that follows, the content's length, and the frame's number. */
const magic = Buffer.from('JWPf')
const sealMagic = Buffer.from('JWPs')
const checksumAt = 4
const lengthAt = 8
const numberAt = 12
export const frameHeadBytes = 20

export interface Frame {
  readonly number: number
  readonly content: Buffer
}

export interface FramesFile {
  readonly seed: number
  /** The file's contents from its first frame on. */
  readonly bytes: Buffer
}

/** Fills in a frame's header. @param frame the content, preceded by space for the header */
export function sealFrame(frame: Buffer, number: number, seed: number): void {
  frame.set(magic)
  frame.writeUInt32LE(frame.length - frameHeadBytes, lengthAt)
  frame.writeDoubleLE(number, numberAt)
  frame.writeUInt32LE(crc32(frame.subarray(lengthAt), seed), checksumAt)
}

/**
 * Builds an end marker: an empty frame which records that all journal writes up to this sequence number are complete.
 */
export function sealAfter(number: number, seed: number): Buffer {
  const seal = Buffer.allocUnsafe(frameHeadBytes)
  sealFrame(seal, number, seed)
  seal.set(sealMagic)
  return seal
}

/**
 * The frames after this number, in order. A torn last write is left out.
 * @throws DamagedData if a completely written frame is missing
 */
export function framesAfter(number: number, files: readonly FramesFile[]): Frame[] {
  const chains = files.map(chainFrom)
  const frames: Frame[] = []
  let last = number
  for (const { frames: chain } of chains.sort((a, b) => firstOf(a) - firstOf(b)))
    for (const frame of chain)
      if (frame.number === last + 1) {
        frames.push(frame)
        last++
      }
  const holdsNewer = ({ frames: chain, rest }: Chain): boolean =>
    (chain.at(-1)?.number ?? 0) > last || hasNewer(rest, last, magic) || hasNewer(rest, last, sealMagic)
  if (chains.some(holdsNewer)) throw new DamagedData(`journal record ${last + 1} is corrupt or missing`)
  return frames
}

interface Chain {
  readonly frames: readonly Frame[]
  /** The rest of the file after the last of these frames. */
  readonly rest: FramesFile
}

function firstOf({ frames }: Chain): number {
  return frames[0]?.number ?? 0
}

function chainFrom(file: FramesFile): Chain {
  const frames: Frame[] = []
  let at = 0
  for (;;) {
    const frame = frameAt(file, at)
    const before = frames.at(-1)
    if (frame === undefined || (before !== undefined && frame.number !== before.number + 1))
      return { frames, rest: { ...file, bytes: file.bytes.subarray(at) } }
    frames.push(frame)
    at += frameHeadBytes + frame.content.length
  }
}

function hasNewer(file: FramesFile, number: number, kind: Buffer): boolean {
  const { bytes } = file
  for (let at = bytes.indexOf(kind); at !== -1; at = bytes.indexOf(kind, at + 1))
    // Compare the number first, since checksumming all old frames would be slow.
    if (
      at + frameHeadBytes <= bytes.length &&
      bytes.readDoubleLE(at + numberAt) > number &&
      frameAt(file, at, kind)
    )
      return true
  return false
}

function frameAt({ bytes, seed }: FramesFile, at: number, kind: Buffer = magic): Frame | undefined {
  const start = at + frameHeadBytes
  if (start > bytes.length || !bytes.subarray(at, at + kind.length).equals(kind)) return undefined
  const end = start + bytes.readUInt32LE(at + lengthAt)
  if (end > bytes.length) return undefined
  if (bytes.readUInt32LE(at + checksumAt) !== crc32(bytes.subarray(at + lengthAt, end), seed))
    return undefined
  return { number: bytes.readDoubleLE(at + numberAt), content: bytes.subarray(start, end) }
}
