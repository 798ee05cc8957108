/** Tracks the byte ranges of history files that hold removed messages, and still have to be overwritten with zeros. */
import { setImmediate } from 'node:timers/promises'
import type { ByteRange } from '../overwrite.js'
import { DamagedData } from '../record.js'
import type { ChunkIndex, SegmentSize } from './chunk-index.js'
import type { StoredChunk } from './rows.js'

/** Eviction and compaction delete most segments within this time, which saves overwriting them. */
const delayMs = 5_000

interface Dead {
  readonly dueMs: number
  /**
   * The byte ranges to overwrite. Undefined if the chunks were removed before the server restarted, in which case the
   * ranges must be derived from the index.
   */
  readonly ranges: ByteRange[] | undefined
}

export class DeadBytes {
  /** The pending erasures by segment, earliest first. */
  readonly #segments = new Map<number, Dead>()

  constructor(
    private readonly index: ChunkIndex,
    sizes: ReadonlyMap<number, SegmentSize>,
  ) {
    for (const [segment, { length, liveBytes, erasedBytes }] of sizes)
      if (erasedBytes < length - liveBytes) this.#segments.set(segment, { dueMs: 0, ranges: undefined })
  }

  /** The segment to overwrite next, if it is time. */
  get due(): number | undefined {
    const [first] = this.#segments
    return first !== undefined && first[1].dueMs <= performance.now() ? first[0] : undefined
  }

  add({ segment, offset, chunk }: StoredChunk): void {
    if (!this.#segments.has(segment))
      this.#segments.set(segment, { dueMs: performance.now() + delayMs, ranges: [] })
    this.#segments.get(segment)!.ranges?.push([offset, offset + chunk.length])
  }

  forget(segment: number): void {
    this.#segments.delete(segment)
  }

  /**
   * The byte ranges of a segment that still need overwriting.
   * @throws DamagedData if the index has lost a chunk, whose bytes must not be overwritten
   */
  async rangesIn(segment: number, size: SegmentSize): Promise<readonly ByteRange[]> {
    const known = this.#segments.get(segment)?.ranges
    return known ?? this.allRangesIn(segment, size)
  }

  /** As `rangesIn`, including the ranges that are already overwritten. */
  async allRangesIn(segment: number, size: SegmentSize): Promise<readonly ByteRange[]> {
    const ranges: ByteRange[] = []
    let [end, liveBytes] = [0, 0]
    let extent = this.index.extentFrom({ segment, offset: 0 })
    while (extent?.segment === segment) {
      for (const { offset, chunk } of extent.live) {
        if (offset > end) ranges.push([end, offset])
        end = offset + chunk.length
        liveBytes += chunk.length
      }
      await setImmediate()
      extent = this.index.extentFrom({ segment, offset: extent.offset + 1 })
    }
    if (liveBytes !== size.liveBytes) throw new DamagedData(`it lacks chunks of segment ${segment}`)
    return [...ranges, [end, size.length]]
  }
}
