/** The history as chunks. Backups and format 1 keep it in this form. */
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

/** A whole history. */
export interface HistoryContents {
  readonly add: readonly (readonly [Chunk, content: Uint8Array])[]
  readonly topics: readonly (readonly [topic: string, TopicRecord])[]
  /** Plain JSON data. */
  readonly state: unknown
}
