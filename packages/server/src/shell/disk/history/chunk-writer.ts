/** Changes segments and index together: append, fsync, one transaction, then delete the segments left empty. */
import { setImmediate } from 'node:timers/promises'
import type { Chunk } from '@jwp/server/core'
import { crc32 } from '../checksum.js'
import { segmentRow, type ChunkIndex, type SegmentSize } from './chunk-index.js'
import { DeadBytes } from './dead-bytes.js'
import type { RowChange } from './index-tables.js'
import type { Location, StoredChunk } from './rows.js'
import type { SegmentFiles } from './segment-files.js'

/** A chunk that moves keeps its checksum, so that damage stays detectable. */
export type Addition = readonly [Chunk, content: Uint8Array, checksum?: number]

/** Limits of an extent, and of the work between two turns of the event loop. */
const extentChunks = 256
const extentBytes = 1_048_576

export const emptySegment: SegmentSize = { length: 0, liveBytes: 0, liveChunks: 0, erasedBytes: 0 }

export const isFullExtent = (extent: readonly StoredChunk[], end: number): boolean =>
  extent.length === extentChunks || end - extent[0]!.offset >= extentBytes

const identityOf = ({ topic, lastTimestamp, batch }: Chunk): string =>
  `${lastTimestamp} ${batch.epoch}\0${topic}`

/** A transaction in preparation. */
interface Draft {
  readonly rows: RowChange[]
  readonly sizes: Map<number, SegmentSize>
  readonly removed: StoredChunk[]
}

export class ChunkWriter {
  readonly sizes: Map<number, SegmentSize>
  readonly #index: ChunkIndex
  readonly #files: SegmentFiles
  readonly #segmentBytes: number
  readonly #dead: DeadBytes
  /** The segment that is appended to. It need not exist yet. */
  #active = 1
  #holds = 0
  /** Empty segments whose files are held. */
  readonly #held: number[] = []

  constructor(index: ChunkIndex, files: SegmentFiles, segmentBytes: number) {
    this.#index = index
    this.#files = files
    this.#segmentBytes = segmentBytes
    this.sizes = new Map(index.segments())
    this.#dead = new DeadBytes(index, this.sizes)
    for (const id of this.sizes.keys()) this.#active = id
  }

  /** Nothing more is appended to this segment. */
  seal(segment: number): void {
    if (segment === this.#active) this.#active++
  }

  /** Neither deletes nor overwrites a segment until the result is called. */
  hold(): () => void {
    this.#holds++
    return () => {
      if (--this.#holds === 0) for (const segment of this.#held.splice(0)) void this.#files.cut(segment, 0)
    }
  }

  /** An addition replaces a stored chunk of the same identity. Calls must not overlap. */
  async write(remove: readonly Chunk[], add: readonly Addition[], rows: readonly RowChange[]): Promise<void> {
    const draft: Draft = { rows: [...rows], sizes: new Map(), removed: [] }
    const additions = new Map(add.map((addition) => [identityOf(addition[0]), addition]))
    await this.#remove(draft, [...remove, ...add.map(([chunk]) => chunk)])
    const end = additions.size === 0 ? undefined : await this.#end()
    if (end !== undefined) await this.#append(draft, end, [...additions.values()])
    for (const [id, size] of draft.sizes) {
      draft.rows.push(segmentRow(id, size.liveChunks === 0 ? undefined : size))
      if (size.liveChunks === 0) for (const row of this.#index.extentRemovals(id)) draft.rows.push(row)
    }
    try {
      await this.#index.commit(draft.rows)
    } catch (error) {
      if (end !== undefined) await this.#files.cut(end.segment, end.offset)
      throw error
    }
    for (const stored of draft.removed) this.#dead.add(stored)
    for (const [id, size] of draft.sizes)
      if (size.liveChunks > 0) this.sizes.set(id, size)
      else await this.#delete(id)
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

  /** Where to append: not to a segment that is full, or that has lost bytes. */
  async #end(): Promise<Location> {
    const { length } = this.sizes.get(this.#active) ?? emptySegment
    if (length < this.#segmentBytes && (await this.#files.lengthOf(this.#active)) >= length)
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
      await this.#files.cut(end.segment, end.offset)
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

  async #delete(segment: number): Promise<void> {
    this.seal(segment)
    this.sizes.delete(segment)
    this.#dead.forget(segment)
    if (this.#holds > 0) this.#held.push(segment)
    else await this.#files.cut(segment, 0)
  }
}
