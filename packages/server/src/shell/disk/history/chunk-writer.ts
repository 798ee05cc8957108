/**
 * Writes chunks of message history, keeping the segment files and their index consistent. It appends and fsyncs the
 * data, updates the index in one transaction, and then deletes any files left empty.
 */
import { setImmediate } from 'node:timers/promises'
import type { Epoch, LogIndex } from '@jwp/protocol'
import type { Chunk } from '@jwp/server/core'
import { crc32 } from '../checksum.js'
import { DamagedData } from '../record.js'
import { segmentRow, type ChunkIndex, type SegmentSize } from './chunk-index.js'
import { DeadBytes } from './dead-bytes.js'
import type { RowChange } from './index-tables.js'
import type { Location, StoredChunk } from './rows.js'
import type { SegmentFiles } from './segment-files.js'

/**
 * A chunk of messages to store. One that is copied from another file passes its original checksum, since a recomputed
 * one would hide corruption.
 */
export type Addition = readonly [Chunk, content: Uint8Array, checksum?: number]

/** Limits on the chunks appended together (an extent), and so on the work between two turns of the event loop. */
const extentChunks = 256
const extentBytes = 1_048_576

export const emptySegment: SegmentSize = { length: 0, liveBytes: 0, liveChunks: 0, erasedBytes: 0 }

export const isFullExtent = (extent: readonly StoredChunk[], end: number): boolean =>
  extent.length === extentChunks || end - extent[0]!.offset >= extentBytes

const identityOf = ({ topic, lastTimestamp, batch }: Chunk): string =>
  `${lastTimestamp} ${batch.epoch}\0${topic}`

/** The changes collected for the next transaction on the history index. */
interface Draft {
  readonly rows: RowChange[]
  readonly sizes: Map<number, SegmentSize>
  readonly removed: StoredChunk[]
}

export class ChunkWriter {
  readonly sizes: Map<number, SegmentSize>
  readonly #index: ChunkIndex
  readonly #files: SegmentFiles
  readonly #segmentBytes: () => number
  readonly #dead: DeadBytes
  /** The number of the segment file to which new chunks are appended. The file may not exist yet. */
  #active = 1
  #holds = 0
  /** The bytes to truncate from each segment's file once no backup is reading the segments. */
  readonly #held = new Map<number, number>()

  constructor(index: ChunkIndex, files: SegmentFiles, segmentBytes: () => number) {
    this.#index = index
    this.#files = files
    this.#segmentBytes = segmentBytes
    this.sizes = new Map(index.segments())
    this.#dead = new DeadBytes(index, this.sizes)
    for (const id of this.sizes.keys()) this.#active = id
  }

  /** The bytes of removed chunks that still take disk space. */
  get deadBytes(): number {
    let bytes = 0
    for (const { length, liveBytes } of this.sizes.values()) bytes += length - liveBytes
    for (const length of this.#held.values()) bytes += length
    return bytes
  }

  /** Closes a segment file for appending, so that new chunks go to the next one. */
  seal(segment: number): void {
    if (segment === this.#active) this.#active++
  }

  /** Keeps all segments from being truncated or overwritten until the returned function is called. */
  hold(): () => void {
    this.#holds++
    return () => this.#holds--
  }

  /** Performs the truncations that `hold` has deferred. Must not be called during a write. */
  async freeHeld(): Promise<void> {
    for (const segment of this.#held.keys()) {
      if (this.#holds > 0) return
      this.#held.delete(segment)
      await this.#files.truncate(segment, this.sizes.get(segment)?.length ?? 0)
    }
  }

  /**
   * Removes and adds chunks in one transaction. An added chunk replaces a stored one with the same topic, epoch and
   * last timestamp. Calls must not overlap.
   * @param newEnd where to truncate a segment file that is closed for appending. It must be the start of an extent, and
   * `add` must include all chunks beyond it that are still needed
   */
  async write(
    remove: readonly Chunk[],
    add: readonly Addition[],
    rows: readonly RowChange[],
    newEnd?: Location,
  ): Promise<void> {
    const draft: Draft = { rows: [...rows], sizes: new Map(), removed: [] }
    const additions = new Map(add.map((addition) => [identityOf(addition[0]), addition]))
    await this.#remove(draft, [...remove, ...this.#mayReplace(add)])
    const end = additions.size === 0 ? undefined : await this.#end()
    if (end !== undefined) await this.#append(draft, end, [...additions.values()])
    if (newEnd !== undefined) this.#truncate(draft, newEnd)
    for (const [id, size] of draft.sizes) {
      draft.rows.push(segmentRow(id, size.liveChunks === 0 ? undefined : size))
      if (size.liveChunks === 0)
        for (const row of this.#index.extentRemovals({ segment: id, offset: 0 })) draft.rows.push(row)
    }
    try {
      await this.#index.commit(draft.rows)
    } catch (error) {
      if (end !== undefined) await this.#files.truncate(end.segment, end.offset)
      throw error
    }
    for (const stored of draft.removed) this.#dead.add(stored)
    for (const [id, size] of draft.sizes) this.#resize(id, size)
    await this.freeHeld()
  }

  /**
   * Frees the disk blocks of a segment's removed chunks in place. Must not be called during a write or while `hold` is
   * in effect.
   */
  async punchHoles(segment: number): Promise<void> {
    await this.#files.punchHoles(segment, await this.#dead.allRangesIn(segment, this.sizes.get(segment)!))
  }

  /** Overwrites the removed chunks of one segment. Not during a write. @returns whether any were due */
  async erase(): Promise<boolean> {
    const segment = this.#dead.due
    if (segment === undefined || this.#holds > 0) return false
    const before = this.sizes.get(segment)!
    await this.#files.erase(segment, await this.#dead.rangesIn(segment, before))
    const size = { ...before, erasedBytes: before.length - before.liveBytes }
    await this.#index.commit([segmentRow(segment, size)])
    this.sizes.set(segment, size)
    this.#dead.forget(segment)
    return true
  }

  /**
   * Selects the new chunks that may duplicate stored ones, and so replace them. A chunk that begins after everything
   * stored for its epoch cannot.
   */
  #mayReplace(add: readonly Addition[]): Chunk[] {
    const ends = new Map<Epoch, LogIndex>()
    const chunks: Chunk[] = []
    for (const [chunk] of add) {
      const { epoch, from } = chunk.batch
      if (!ends.has(epoch)) {
        const [last] = this.#index.ofEpoch(epoch, Number.MAX_SAFE_INTEGER, true)
        ends.set(epoch, last?.batch.to ?? 0)
      }
      if (from < ends.get(epoch)!) chunks.push(chunk)
    }
    return chunks
  }

  async #remove(draft: Draft, chunks: readonly Chunk[]): Promise<void> {
    const removed = new Set<string>()
    for (const [k, chunk] of chunks.entries()) {
      if (k % extentChunks === extentChunks - 1) await setImmediate()
      const stored = this.#index.find(chunk)
      if (stored === undefined || removed.has(identityOf(chunk))) continue
      removed.add(identityOf(chunk))
      draft.rows.push(...this.#index.removal(stored.chunk))
      draft.removed.push(stored)
      this.#count(draft, stored, -1)
    }
  }

  /**
   * The position at which to append. A new segment file is started if the current one is full, or shorter than the
   * index says.
   */
  async #end(): Promise<Location> {
    const { length } = this.sizes.get(this.#active) ?? emptySegment
    if (length < this.#segmentBytes() && (await this.#files.lengthOf(this.#active)) >= length)
      return { segment: this.#active, offset: length }
    return { segment: ++this.#active, offset: 0 }
  }

  async #append(draft: Draft, end: Location, additions: readonly Addition[]): Promise<void> {
    let { offset } = end
    let extent: StoredChunk[] = []
    for (const [k, [chunk, content, checksum = crc32(content)]] of additions.entries()) {
      if (content.length !== chunk.length || content.length === 0)
        throw new RangeError(`a chunk of length ${chunk.length} has ${content.length} bytes`)
      const stored = { chunk, segment: end.segment, offset, checksum }
      offset += content.length
      extent.push(stored)
      this.#count(draft, stored, 1)
      if (!isFullExtent(extent, offset) && k < additions.length - 1) continue
      draft.rows.push(...this.#index.additions(extent))
      extent = []
      await setImmediate()
    }
    try {
      await this.#files.append(
        end,
        additions.map(([, content]) => content),
      )
    } catch (error) {
      await this.#files.truncate(end.segment, end.offset)
      throw error
    }
  }

  #count({ sizes }: Draft, { chunk, segment, offset }: StoredChunk, sign: 1 | -1): void {
    const { length, liveBytes, liveChunks, erasedBytes } =
      sizes.get(segment) ?? this.sizes.get(segment) ?? emptySegment
    sizes.set(segment, {
      length: Math.max(length, offset + chunk.length),
      liveBytes: liveBytes + sign * chunk.length,
      liveChunks: liveChunks + sign,
      erasedBytes,
    })
  }

  #truncate({ rows, sizes }: Draft, end: Location): void {
    const size = sizes.get(end.segment) ?? this.sizes.get(end.segment)!
    if (size.liveBytes > end.offset) throw new DamagedData(`it lacks chunks of segment ${end.segment}`)
    // Reset `erasedBytes`, since it is unknown how many of the erased bytes were in the truncated part.
    sizes.set(end.segment, { ...size, length: end.offset, erasedBytes: 0 })
    for (const row of this.#index.extentRemovals(end)) rows.push(row)
  }

  #resize(segment: number, size: SegmentSize): void {
    const freed = (this.sizes.get(segment)?.length ?? 0) - (size.liveChunks === 0 ? 0 : size.length)
    if (freed > 0) this.#held.set(segment, (this.#held.get(segment) ?? 0) + freed)
    if (size.liveChunks > 0) this.sizes.set(segment, size)
    else {
      this.seal(segment)
      this.sizes.delete(segment)
      this.#dead.forget(segment)
    }
  }
}
