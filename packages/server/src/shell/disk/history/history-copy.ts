/** The history as of one moment, in bounded parts, for a backup. */
import type { Chunk, HistoryContents, TopicRecord } from '@jwp/server/core'
import { crc32 } from '../checksum.js'
import type { ChunkIndex } from './chunk-index.js'
import type { SegmentFiles } from './segment-files.js'

export interface HistoryPart {
  /** The chunks with their stored checksums, so that damage is still detected after a restore. */
  readonly add: (readonly [Chunk, content: Uint8Array, checksum: number])[]
  readonly topics: (readonly [string, TopicRecord])[]
  /** The history's state, present only in the last part. */
  readonly state: unknown
}

export interface HistoryCopy {
  readonly parts: Iterable<HistoryPart>
  /** Releases the copy, which pins segments and index pages. May be called twice. */
  readonly close: () => void
}

const partRows = 512
const partBytes = 524_288

type PartChunk = HistoryPart['add'][number]

export function* partsOf(index: ChunkIndex, files: SegmentFiles): Generator<HistoryPart> {
  function* chunks(): Generator<PartChunk> {
    for (const stored of index.all()) {
      const { chunk, checksum } = stored
      yield [chunk, files.readSync(stored, chunk.length) ?? Buffer.alloc(chunk.length), checksum]
    }
  }
  yield* inParts(chunks(), index.topics(), index.fact('state'))
}

export function partsInMemory({ add, topics, state }: HistoryContents): Iterable<HistoryPart> {
  function* chunks(): Generator<PartChunk> {
    for (const [chunk, content] of add) yield [chunk, content, crc32(content)]
  }
  return inParts(chunks(), topics, state)
}

function* inParts(
  chunks: Iterable<PartChunk>,
  topics: Iterable<HistoryPart['topics'][number]>,
  state: unknown,
): Generator<HistoryPart> {
  const emptyPart = (): HistoryPart => ({ add: [], topics: [], state: undefined })
  let part = emptyPart()
  let bytes = 0
  for (const chunk of chunks) {
    part.add.push(chunk)
    bytes += chunk[0].length
    if (bytes < partBytes && part.add.length < partRows) continue
    yield part
    part = emptyPart()
    bytes = 0
  }
  for (const topic of topics) {
    if (part.topics.push(topic) < partRows) continue
    yield part
    part = emptyPart()
  }
  yield { ...part, state }
}
