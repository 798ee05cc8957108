/** What a migration keeps of the sizes that format 1 counted towards byte limits, for `formerEndOf`. */
import type { Timestamp } from '@jwp/protocol'

export type ChunkSize = readonly [lastTimestamp: Timestamp, bytes: number]

/** By topic, the oldest chunks, and the size of the others. Only a backlog keeps many chunks beyond a limit. */
export type FormerChunks = readonly (readonly [
  topic: string,
  unlistedBytes: number,
  oldest: readonly ChunkSize[],
])[]
