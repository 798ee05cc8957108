/**
 * The storage under the history, in memory or on disk. It holds immutable chunks under two indexes, and knows nothing of
 * policies. Reads are synchronous and small. Writes are atomic, and run one at a time.
 */
import type { Epoch, LogIndex, Timestamp } from '@jwp/protocol'

/** The entries (`from`, `to`] of one epoch, archived together. Batches of one epoch never overlap. */
export interface Batch {
  readonly epoch: Epoch
  readonly from: LogIndex
  readonly to: LogIndex
  /** Of the messages in its chunks. */
  readonly firstTimestamp: Timestamp
  readonly lastTimestamp: Timestamp
}

/** Consecutive messages of one topic in one batch. Identified by (topic, lastTimestamp, batch.epoch). */
export interface Chunk {
  /** Empty for broadcasts. */
  readonly topic: string
  readonly batch: Batch
  readonly first: LogIndex
  readonly last: LogIndex
  readonly firstTimestamp: Timestamp
  readonly lastTimestamp: Timestamp
  readonly count: number
  /** The length of its content. */
  readonly length: number
}

/** Numbers that the history keeps per topic; opaque to the store. */
export type TopicRecord = readonly number[]

/** Applied in the order of the fields, all or nothing. */
export interface HistoryWrite {
  /** Unknown chunks are ignored. */
  readonly remove: readonly Chunk[]
  readonly add: readonly (readonly [Chunk, content: Uint8Array])[]
  /** Undefined deletes the record. */
  readonly topics: readonly (readonly [topic: string, TopicRecord | undefined])[]
  /** Replaces the previous state. Plain JSON data; opaque to the store. */
  readonly state: unknown
}

/** All that a store holds. */
export interface HistoryContents extends Pick<HistoryWrite, 'add' | 'state'> {
  readonly topics: readonly (readonly [topic: string, TopicRecord])[]
}

export interface HistoryStore {
  /** As last written; undefined in a new store. */
  state(): unknown
  topics(): Iterable<readonly [topic: string, TopicRecord]>
  /** Lazily, in order of `lastTimestamp`: those at or after `timestamp`, or backwards those at or before it. */
  ofTopic(topic: string, timestamp: Timestamp, isBackward?: boolean): Iterable<Chunk>
  /** Lazily, in order of `batch.to`: those at or after `to`, or backwards those at or before it. */
  ofEpoch(epoch: Epoch, to: LogIndex, isBackward?: boolean): Iterable<Chunk>
  /** The caller may keep the result. `removed`: by a write in progress. */
  read(chunk: Chunk): Uint8Array | 'damaged' | 'removed'
  /**
   * The index has proved corrupt, possibly during the last read. Until the input `history-replaced`, reads end early or
   * find nothing, so their results are incomplete.
   */
  readonly isLost?: boolean
  /** Free space, including what compaction can reclaim. Infinity in memory. */
  readonly spareBytes: number
  /** The size of the disk. Undefined in memory, or if the file system reports none. */
  readonly diskBytes?: number | undefined
  /** A lower bound for the time between the last write of the previous run and the opening of the store. */
  readonly downtimeMs: number
}

export type HistoryEffect =
  /** One at a time. Answered by `history-stored`, `history-replaced` or `store-failed`. */
  { readonly type: 'store-history'; readonly write: HistoryWrite }
