/** What a migration keeps of the sizes that format 1 counted towards byte limits, for `formerEndOf`. */
import type { Timestamp } from '@jwp/protocol'
import type { Chunk } from '../values/chunk-store.js'

type ChunkSize = readonly [lastTimestamp: Timestamp, bytes: number]

/** By topic, the oldest chunks, and the size of the others. Only a backlog keeps many chunks beyond a limit. */
export type FormerChunks = readonly (readonly [
  topic: string,
  unlistedBytes: number,
  oldest: readonly ChunkSize[],
])[]

/** Format 1 added this to each chunk for its index rows. */
const rowBytes = 256
const maxListed = 500_000
const minListedPerTopic = 4

export function formerChunksOf(chunks: Iterable<Chunk>, topicCount: number): FormerChunks {
  const most = Math.max(minListedPerTopic, Math.floor(maxListed / Math.max(1, topicCount)))
  const topics = new Map<string, [string, number, ChunkSize[]]>()
  const shorten = (row: [string, number, ChunkSize[]]): void => {
    for (const [, bytes] of row[2].sort(([a], [b]) => a - b).splice(most)) row[1] += bytes
  }
  for (const { topic, lastTimestamp, length } of chunks) {
    const row = topics.get(topic) ?? topics.set(topic, [topic, 0, []]).get(topic)!
    if (row[2].push([lastTimestamp, length + rowBytes]) === 2 * most) shorten(row)
  }
  topics.forEach(shorten)
  return [...topics.values()]
}
