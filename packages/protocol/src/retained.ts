/** The last activity that its publisher has asked to keep, of one topic: who comes later gets it first. */
import { asEpoch, asPublisherId, type Epoch, type LogIndex, type PublisherId, type Timestamp } from './ids.js'
import { maxFinishedLineBytes, maxTopicBytes } from './limits.js'
import { bytes, count, flag, maybe, record, text, type Check } from './shape.js'

/** What an activity does to its topic: it is kept, or what was kept is no more. */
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
  /** It came from a `retained` entry: the log has no message at `index`. */
  readonly isMerged?: boolean | undefined
}

const fields = record({
  topic: text(maxTopicBytes),
  line: bytes(maxFinishedLineBytes),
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
