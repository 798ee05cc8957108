/** Background work on segments, one extent per step: compaction, and scrubbing for damage. */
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
  readonly onDamaged: (segment: number, chunks: readonly Chunk[]) => void
}

const start: Location = { segment: 0, offset: 0 }
/** A compaction step ends once it has read this much. */
const stepBytes = 2_097_152
const stepChunks = 512
const stepExtents = 64

export class Upkeep {
  readonly #needs: UpkeepNeeds
  #compacting: Location | undefined
  #scrubbing = start

  constructor(needs: UpkeepNeeds) {
    this.#needs = needs
  }

  /**
   * Moves some live chunks out of a segment whose live share is below `liveShare`. The last move deletes the segment.
   * @returns whether there was such a segment
   */
  async compact(liveShare: number): Promise<boolean> {
    const { index, writer } = this.#needs
    let from = this.#compacting
    // After a failed step, the segment is chosen and walked again.
    this.#compacting = undefined
    if (from === undefined || !writer.sizes.has(from.segment)) from = this.#sparsest(liveShare)
    if (from === undefined) return false
    writer.seal(from.segment)
    const moves: Addition[] = []
    for (
      let extents = 0, bytes = 0;
      extents < stepExtents && bytes < stepBytes && moves.length < stepChunks;
      extents++
    ) {
      const extent: Extent | undefined = index.extentFrom(from)
      if (extent?.segment !== from.segment) {
        if (extents === 0) throw new DamagedData(`it lacks chunks of segment ${from.segment}`)
        break
      }
      moves.push(...(await this.#load(extent)))
      bytes += bytesIn(extent)
      from = after(extent)
    }
    if (moves.length > 0) await writer.write([], moves, [])
    this.#compacting = from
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

  #sparsest(liveShare: number): Location | undefined {
    let sparsest: Location | undefined
    let least = liveShare
    for (const [segment, { length, liveBytes }] of this.#needs.writer.sizes)
      if (liveBytes / length < least) [sparsest, least] = [{ segment, offset: 0 }, liveBytes / length]
    return sparsest
  }

  /** Reads the live chunks as they are, and reports the damaged ones. */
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

/** From its first live chunk to its last. */
function bytesIn({ live }: Extent): number {
  const last = live.at(-1)
  return last === undefined ? 0 : last.offset + last.chunk.length - live[0]!.offset
}
