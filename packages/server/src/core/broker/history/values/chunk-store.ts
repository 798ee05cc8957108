/**
 * The history as chunks. Backups and format 1 keep it in this form. A program that drives `ServerCore` may also give it
 * a `HistoryStore`, in memory or on disk, in which the core then keeps its files as opaque chunks (`store-files.ts`).
 * Reads are synchronous and small. Writes are atomic, and run one at a time.
 */
import type { Epoch, LogIndex, Timestamp } from '@jwp/protocol'

/** The entries (`from`, `to`] of one epoch, stored together. Batches of one epoch never overlap. */
export interface Batch {
  readonly epoch: Epoch
  readonly from: LogIndex
  readonly to: LogIndex
  /** The first and last timestamps of the messages in the batch's chunks. */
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
  /** The length of the chunk's encoded content, in bytes. */
  readonly length: number
}

/** Numbers that the history keeps per topic; opaque to the store. */
export type TopicRecord = readonly number[]

/** An atomic write. Its fields are applied in the order of their declaration. */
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
  /** The state from the last write, or undefined in a new store. */
  state(): unknown
  topics(): Iterable<readonly [topic: string, TopicRecord]>
  /** Iterates lazily over a topic's chunks by `lastTimestamp`, forwards or backwards from `timestamp` inclusive. */
  ofTopic(topic: string, timestamp: Timestamp, isBackward?: boolean): Iterable<Chunk>
  /** Iterates lazily over an epoch's chunks by `batch.to`, forwards or backwards from `to` inclusive. */
  ofEpoch(epoch: Epoch, to: LogIndex, isBackward?: boolean): Iterable<Chunk>
  /**
   * Reads a chunk's content, which the caller may keep. Returns `removed` if a write in progress has deleted the chunk.
   */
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
  /** A lower bound for the time between the previous server process's last write and the opening of the store. */
  readonly downtimeMs: number
}
