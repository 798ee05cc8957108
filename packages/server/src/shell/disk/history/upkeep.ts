/**
 * Background maintenance of the history's segment files, in small steps: compaction, and verification of checksums
 * (scrubbing).
 */
import type { Chunk } from '@jwp/server/core'
import { crc32 } from '../checksum.js'
import { DamagedData } from '../record.js'
import type { ChunkIndex, Extent } from './chunk-index.js'
import type { Addition, ChunkWriter } from './chunk-writer.js'
import type { Location } from './rows.js'
import type { SegmentFiles } from './segment-files.js'

export interface UpkeepNeeds {
  readonly index: ChunkIndex
  readonly files: SegmentFiles
  readonly writer: ChunkWriter
  readonly measureFreeBytes: () => Promise<number>
  readonly onDamaged: (segment: number, chunks: readonly Chunk[]) => void
}

const start: Location = { segment: 0, offset: 0 }
/** A compaction step ends once it has read this much. */
const stepBytes = 2_097_152
const stepChunks = 512
const stepExtents = 64
/** A compaction step leaves this much free space to the index and the log. */
const marginBytes = 524_288

export class Upkeep {
  readonly #needs: UpkeepNeeds
  /** The segment that is being compacted. */
  #compacting: number | undefined
  #scrubbing = start

  constructor(needs: UpkeepNeeds) {
    this.#needs = needs
  }

  /**
   * Moves the last live chunks out of a segment whose live share is below `liveShare`, and truncates it. Working from
   * the end frees as much as each step copies, so compaction needs free space for one step only.
   * @returns false if there is no such segment, or the step does not fit on the disk
   */
  async compact(liveShare: number): Promise<boolean> {
    const { index, writer, measureFreeBytes } = this.#needs
    let segment = this.#compacting
    // Forget the current segment for now, so that if this step fails, the next one selects a segment afresh.
    this.#compacting = undefined
    if (segment === undefined || !writer.sizes.has(segment)) segment = this.#sparsest(liveShare)
    if (segment === undefined) return false
    writer.seal(segment)
    if ((await measureFreeBytes()) < 2 * stepBytes) await writer.punchHoles(segment)
    let capacity = (await measureFreeBytes()) - marginBytes
    const moves: Addition[] = []
    let end: Location | undefined
    let [extents, bytes] = [0, 0]
    for (const extent of index.extentsFromEnd(segment)) {
      extents++
      for (const { chunk } of extent.live) capacity -= chunk.length
      if (capacity < 0) break
      moves.unshift(...(await this.#load(extent)))
      bytes += bytesIn(extent)
      end = extent
      if (extents === stepExtents || bytes >= stepBytes || moves.length >= stepChunks) break
    }
    if (extents === 0) throw new DamagedData(`it lacks chunks of segment ${segment}`)
    if (end === undefined) return false
    await writer.write([], moves, [], end)
    const rest = writer.sizes.get(segment)
    if (rest !== undefined && rest.liveBytes < rest.length) this.#compacting = segment
    return true
  }

  /** @returns the bytes verified; undefined at the end of a pass */
  async scrub(): Promise<number | undefined> {
    const extent = this.#needs.index.extentFrom(this.#scrubbing)
    this.#scrubbing = extent === undefined ? start : after(extent)
    if (extent === undefined) return undefined
    await this.#load(extent)
    return bytesIn(extent)
  }

  /** Verifies one extent of a segment. @returns where to continue; undefined at the end of the segment */
  async verify(from: Location): Promise<Location | undefined> {
    const extent = this.#needs.index.extentFrom(from)
    if (extent?.segment !== from.segment) return undefined
    await this.#load(extent)
    return after(extent)
  }

  #sparsest(liveShare: number): number | undefined {
    let sparsest: number | undefined
    let least = liveShare
    for (const [segment, { length, liveBytes }] of this.#needs.writer.sizes)
      if (liveBytes / length < least) [sparsest, least] = [segment, liveBytes / length]
    return sparsest
  }

  /**
   * Reads the chunks in this file range that have not been removed. Those that fail their checksum are reported, but
   * still returned.
   */
  async #load(extent: Extent): Promise<Addition[]> {
    const [first] = extent.live
    if (first === undefined) return []
    const bytes = await this.#needs.files.read(first, bytesIn(extent))
    const loaded = extent.live.map(({ chunk, offset, checksum }) => {
      const at = offset - first.offset
      return [chunk, bytes.subarray(at, at + chunk.length), checksum] as const
    })
    const damaged = loaded.filter(([, content, checksum]) => crc32(content) !== checksum)
    if (damaged.length > 0)
      this.#needs.onDamaged(
        extent.segment,
        damaged.map(([chunk]) => chunk),
      )
    return loaded
  }
}

const after = ({ segment, offset }: Location): Location => ({ segment, offset: offset + 1 })

/** The number of bytes that must be read to load all the chunks in this file range that have not been removed. */
function bytesIn({ live }: Extent): number {
  const last = live.at(-1)
  return last === undefined ? 0 : last.offset + last.chunk.length - live[0]!.offset
}
