/**
 * One write of the journal as bytes, and how far the bytes of a journal's file can be believed.
 *
 * Files are written over from their beginning again and again, so behind the last frame lies what is left of older
 * ones. Numbers tell them apart: they rise by one from frame to frame, for as long as the folder lives. And a frame is
 * only written when the one before is on the disk: a broken frame that a newer one follows was whole once.
 *
 * The last frame has no newer one, so a seal follows it once it is on the disk: an empty frame of the same number,
 * which the next frame overwrites and older releases ignore. A seal also vouches for a write that only the tables have.
 *
 * What is left may be the middle of a message, and somebody may publish what looks like a frame. So checksums begin
 * with a seed that only the file knows.
 */
import { crc32 } from './checksum.js'
import { DamagedData } from './record.js'

/** `JWPf`, then a checksum of all that follows, the length of the content, and the number of the frame. */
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
  /** From its first frame on. */
  readonly bytes: Buffer
}

/** @param frame with room for the head in front of its content */
export function sealFrame(frame: Buffer, number: number, seed: number): void {
  frame.set(magic)
  frame.writeUInt32LE(frame.length - frameHeadBytes, lengthAt)
  frame.writeDoubleLE(number, numberAt)
  frame.writeUInt32LE(crc32(frame.subarray(lengthAt), seed), checksumAt)
}

/** Says that everything up to this number has been written. */
export function sealAfter(number: number, seed: number): Buffer {
  const seal = Buffer.allocUnsafe(frameHeadBytes)
  sealFrame(seal, number, seed)
  seal.set(sealMagic)
  return seal
}

/**
 * The frames after this number, in order. What was being written when the process ended is left out.
 * @throws DamagedData when a frame is missing that was written once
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
  /** What lies behind the last of them. */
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
    // The number first: checksums of all that is old would take long.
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
