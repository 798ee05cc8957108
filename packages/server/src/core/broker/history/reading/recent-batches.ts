/**
 * A cache of the most recently scanned archive batches. A consumer group reads a few jobs at a time, and would
 * otherwise list and sort all chunks of a batch for each read.
 */
import type { Slice } from '../storage/chunks.js'
import type { Batch, Chunk } from '../storage/store.js'

export interface ListedBatch {
  readonly batch: Batch
  /**
   * The batch's chunks, split into lanes. A lane's chunks are in log order and do not overlap, so only the lanes need
   * merging.
   */
  readonly lanes: readonly (readonly Chunk[])[]
  /** A cache of decoded chunks. Undefined at the first visit, since a replay visits a batch only once. */
  contents: Map<Chunk, readonly Slice[]> | undefined
}

/** A cached batch takes up to 2 MB. */
const maxBatches = 4

export class RecentBatches {
  /** Least recently used first. */
  #listed: ListedBatch[] = []

  /** @param list returns the batch's chunks, in any order */
  visit(batch: Batch, list: () => Chunk[]): ListedBatch {
    const known = this.#listed.find((each) => each.batch.to === batch.to && each.batch.epoch === batch.epoch)
    if (known !== undefined) known.contents ??= new Map()
    const listed = known ?? { batch, lanes: inLanes(list()), contents: undefined }
    this.#listed = [...this.#listed.filter((each) => each !== known), listed].slice(-maxBatches)
    return listed
  }

  clear(): void {
    this.#listed = []
  }
}

function inLanes(chunks: Chunk[]): Chunk[][] {
  const lanes: Chunk[][] = []
  // The lanes (lists of non-overlapping chunks) in the order in which they were extended. Topics mostly alternate, so
  // if a chunk does not fit the latest lane, try the one that was extended longest ago.
  const turns: Chunk[][] = []
  let next = 0
  for (const chunk of chunks.sort((a, b) => a.first - b.first)) {
    const fits = (lane: Chunk[] | undefined): boolean => lane !== undefined && lane.at(-1)!.last < chunk.first
    if (fits(turns.at(-1))) turns.at(-1)!.push(chunk)
    else {
      const lane = fits(turns[next]) ? turns[next++]! : lanes[lanes.push([]) - 1]!
      lane.push(chunk)
      turns.push(lane)
    }
  }
  return lanes
}
