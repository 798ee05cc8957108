/**
 * The write-ahead journal: the changes since the last checkpoint, in order. A change is durable once it is here, which
 * takes one sequential write, whereas an LMDB transaction takes many.
 *
 * Two files alternate: while one is checkpointed into the tables, the other takes new changes. A file is overwritten
 * rather than recreated, so that its disk blocks are already allocated.
 */
import { randomBytes } from 'node:crypto'
import {
  closeSync,
  constants,
  fdatasync,
  fsyncSync,
  ftruncateSync,
  openSync,
  readFileSync,
  readSync,
  write,
  writeSync,
} from 'node:fs'
import { join } from 'node:path'
import { crc32 } from 'node:zlib'
import { flushFolderSync } from '@jwp/transport/internal'
import { groupFrom, partsOf, type ChangeGroup } from './change-bytes.js'
import type { CheckpointPace } from '../checkpoint-pace.js'
import { frameHeadBytes, framesAfter, sealAfter, sealFrame, type FramesFile } from './journal-frame.js'
import { overwrite } from '../overwrite.js'
import { DamagedData } from '../records/record.js'

export const journalFiles = ['journal-1', 'journal-2'] as const

/**
 * Each file starts with this text, so that a wiped file is detected. The seed of its checksums follows, with a checksum
 * of its own: a corrupt seed would make all frames look unwritten.
 */
const title = Buffer.from('JWP journal\n')
const seedAt = title.length
const seedChecksumAt = seedAt + 4
const framesFrom = seedChecksumAt + 4

/**
 * Each journal file is created as a sparse file of this length, so a shorter one must have been truncated. Only its
 * last frame may extend beyond this length.
 */
const fileBytes = 8_388_608
/** At this size the journal switches files. A checkpoint takes about four times as much memory. */
const fullAtBytes = 4_194_304

/** The size of the reused buffer in which frames are assembled. A larger frame gets its own. */
const scratchBytes = 1_048_576

/** Only on Linux is an `O_DSYNC` write durable. Elsewhere it may stay in the disk's cache. */
const flushesWithWrite = process.platform === 'linux'

export interface JournalOptions {
  /** Whether a write completes only once it is on disk, rather than in the kernel's cache. */
  readonly sync: boolean
}

interface JournalFile {
  readonly path: string
  readonly handle: number
  /** A second descriptor, whose writes do not wait for the disk. */
  readonly lazyHandle: number
  readonly seed: number
}

export class Journal {
  readonly #files: readonly JournalFile[]
  readonly #sync: boolean
  readonly #memory = Buffer.allocUnsafeSlow(scratchBytes)
  #current = 0
  #position = framesFrom
  #number: number

  /**
   * Opens the files for overwriting. Their contents must already be in the tables.
   * @param number the number of the last write so far
   */
  constructor(folder: string, number: number, { sync }: JournalOptions) {
    const flags = constants.O_RDWR | (sync && flushesWithWrite ? constants.O_DSYNC : 0)
    this.#files = journalFiles.map((name) => {
      const path = join(folder, name)
      const handle = openSync(path, flags)
      const seed = Buffer.alloc(seedChecksumAt - seedAt)
      readSync(handle, seed, 0, seed.length, seedAt)
      return { path, handle, lazyHandle: openSync(path, 'r+'), seed: seed.readUInt32LE() }
    })
    this.#sync = sync
    this.#number = number
  }

  /** Number of the last write. */
  get number(): number {
    return this.#number
  }

  get isFull(): boolean {
    return this.#position >= fullAtBytes
  }

  /** Switches to the other file, and overwrites it from the start. */
  switchFile(): void {
    this.#current = 1 - this.#current
    this.#position = framesFrom
  }

  /** Assigns a sequence number to a write that bypasses the journal. Call `seal` once the LMDB tables have it. */
  skip(): number {
    return ++this.#number
  }

  /** Appends an end marker, so that recovery detects the loss of any earlier write. */
  seal(): void {
    const { lazyHandle, seed } = this.#files[this.#current]!
    writeSync(lazyHandle, sealAfter(this.#number, seed), 0, frameHeadBytes, this.#position)
  }

  /** Overwrites the frames in the inactive journal file. They must already be checkpointed. */
  async wipeIdleFile(pace?: CheckpointPace): Promise<void> {
    const { path, lazyHandle, seed } = this.#files[1 - this.#current]!
    writeSync(lazyHandle, sealAfter(this.#number, seed), 0, frameHeadBytes, framesFrom)
    await overwrite(path, [[framesFrom + frameHeadBytes, Infinity]], this.#sync, pace)
  }

  /**
   * Appends one frame. Calls must not overlap.
   * @returns undefined if the write has completed synchronously
   * @throws a system error, or rejects with one
   */
  write(group: ChangeGroup): Promise<void> | undefined {
    const frame = this.#frameOf(partsOf(group))
    const { handle, seed } = this.#files[this.#current]!
    sealFrame(frame, this.#number + 1, seed)
    if (this.#sync) return this.#writeAndFlush(handle, frame)
    // Without fsync, a write only copies bytes into the kernel's cache, so do it synchronously. Using the thread pool
    // would cost more, and add an event-loop turn.
    for (let at = 0; at < frame.length;)
      at += writeSync(handle, frame, at, frame.length - at, this.#position + at)
    this.#written(frame)
    return undefined
  }

  /** Writes on the thread pool, so that the event loop keeps running while the disk flushes. */
  async #writeAndFlush(handle: number, frame: Buffer): Promise<void> {
    for (let at = 0; at < frame.length;) at += await writeSome(handle, frame, at, this.#position + at)
    if (!flushesWithWrite) await flush(handle)
    this.#written(frame)
  }

  #written(frame: Buffer): void {
    this.#position += frame.length
    this.#number++
    this.seal()
  }

  close(): void {
    for (const { handle, lazyHandle } of this.#files) for (const each of [handle, lazyHandle]) closeSync(each)
  }

  #frameOf(parts: readonly Uint8Array[]): Buffer {
    let length = frameHeadBytes
    for (const part of parts) length += part.length
    const frame = length <= scratchBytes ? this.#memory.subarray(0, length) : Buffer.allocUnsafeSlow(length)
    let at = frameHeadBytes
    for (const part of parts) {
      frame.set(part, at)
      at += part.length
    }
    return frame
  }
}

/** Creates the empty journal files of a new folder. */
export function makeJournal(folder: string): void {
  for (const name of journalFiles) {
    const file = openSync(join(folder, name), 'w', 0o600)
    const head = Buffer.concat([
      title,
      randomBytes(seedChecksumAt - seedAt),
      Buffer.alloc(framesFrom - seedChecksumAt),
    ])
    head.writeUInt32LE(crc32(head.subarray(0, seedChecksumAt)), seedChecksumAt)
    writeSync(file, head)
    ftruncateSync(file, fileBytes)
    fsyncSync(file)
    closeSync(file)
  }
  flushFolderSync(folder)
}

/**
 * Reads the journal's changes after sequence number `after`, and returns them with the last write's number.
 * @throws DamagedData
 */
export function readJournal(folder: string, after: number): { groups: ChangeGroup[]; number: number } {
  const frames = framesAfter(
    after,
    journalFiles.map((file) => framesIn(folder, file)),
  )
  return { groups: frames.map(({ content }) => groupFrom(content)), number: after + frames.length }
}

function framesIn(folder: string, file: string): FramesFile {
  let bytes: Buffer
  try {
    bytes = readFileSync(join(folder, file))
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') throw new DamagedData(`${file} is missing`)
    throw error
  }
  if (bytes.length === 0) throw new DamagedData(`${file} is empty`)
  if (bytes.length < framesFrom || !bytes.subarray(0, title.length).equals(title))
    throw new DamagedData(`${file} is not a journal`)
  if (bytes.readUInt32LE(seedChecksumAt) !== crc32(bytes.subarray(0, seedChecksumAt)))
    throw new DamagedData(`the header of ${file} is corrupt`)
  if (bytes.length < fileBytes) throw new DamagedData(`the end of ${file} is missing`)
  return { seed: bytes.readUInt32LE(seedAt), bytes: bytes.subarray(framesFrom) }
}

function writeSome(file: number, bytes: Buffer, from: number, position: number): Promise<number> {
  return new Promise((resolve, reject) => {
    write(file, bytes, from, bytes.length - from, position, (error, written) => {
      if (error === null) resolve(written)
      else reject(error)
    })
  })
}

function flush(file: number): Promise<void> {
  return new Promise((resolve, reject) => {
    fdatasync(file, (error) => {
      if (error === null) resolve()
      else reject(error)
    })
  })
}
