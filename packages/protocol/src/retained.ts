/** Retained messages: the last one of each topic is delivered first to new subscribers. */
import { asEpoch, asPublisherId, type Epoch, type LogIndex, type PublisherId, type Timestamp } from './ids.js'
import { maxTopicBytes } from './limits.js'
import { bytes, count, flag, maybe, record, text, type Check } from './shape.js'
import { maxStoredBytes } from './stored-size.js'

/** Whether an activity becomes its topic's retained message or clears it. */
export type RetainMark = 'keep' | 'clear'

export interface RetainedRow {
  readonly topic: string
  /** The finished ACTIVITY_BROADCAST line with its newline. */
  readonly line: Uint8Array
  readonly publisher: PublisherId
  readonly n: number
  readonly epoch: Epoch
  readonly index: LogIndex
  readonly timestamp: Timestamp
  /** The row came from a `retained` entry after a merge, so the log has no message at `index`. */
  readonly isMerged?: boolean | undefined
}

const fields = record({
  topic: text(maxTopicBytes),
  line: bytes(maxStoredBytes),
  publisher: text(320),
  n: count,
  epoch: text(352),
  index: count,
  timestamp: count,
  isMerged: maybe(flag),
})

export const retainedRowShape: Check<RetainedRow> = (value, where) => {
  const row = fields(value, where)
  return { ...row, publisher: asPublisherId(row.publisher), epoch: asEpoch(row.epoch) }
}
