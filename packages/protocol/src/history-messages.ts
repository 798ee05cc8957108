/** The messages that copy history between tree neighbours. */
import type { Epoch, LogIndex, PublisherId, Timestamp } from './ids.js'
import { maxFrameBytes, maxTopicBytes } from './limits.js'
import { bytes, count, flag, list, maybe, pair, record, text } from './shape.js'
import { skippedTopicListShape, type SkippedTopicList } from './skipped-topics.js'

/** The entries (`from`, `to`] of one epoch. Their timestamps lie within (`fromTimestamp`, `toTimestamp`]. */
interface Range {
  readonly epoch: Epoch
  readonly from: LogIndex
  readonly to: LogIndex
  readonly fromTimestamp: Timestamp
  readonly toTimestamp: Timestamp
}

type Positions = readonly (readonly [string, { readonly index: LogIndex; readonly timestamp: Timestamp }])[]

/** The messages that a server stores for a log range, and those that it knows to be removed. */
interface Part {
  readonly range: Range
  /** Each chunk holds consecutive messages of one topic. */
  readonly chunks: readonly Uint8Array[]
  /** The removed messages, by topic. */
  readonly removed: readonly (readonly [topic: string, Loss])[]
  /**
   * Summarises removals from topics that no longer have their own item in `removed`. For each retention policy, it
   * gives the position of the newest message removed from any such topic.
   */
  readonly forgotten: Positions
  /**
   * For each filter whose messages are kept for a subscriber, the position of the newest matching message that was
   * removed, where that is more exact than `forgotten`.
   */
  readonly tracked?: Positions | undefined
  /**
   * Summarises removed messages by alphabetical ranges of topic names. `unnamed` is the newest removal that is not
   * attributed to a range.
   */
  readonly byName?: NamedLosses | undefined
  /**
   * For each topic, the log index of the newest removed QoS 1 or 2 message, if it is older than the one in `removed`.
   */
  readonly removedReliable?: readonly (readonly [topic: string, LogIndex])[] | undefined
  readonly untracked: Timestamp
  /** Like `forgotten` and `byName`, for the messages that had not expired. */
  readonly missed?: { readonly rows: Positions; readonly byName: NamedLosses } | undefined
  readonly skips: readonly { index: LogIndex; publisher: PublisherId; from: number; to: number }[]
  /** For each `skip` entry's index, the log ranges of the messages that it replaces. */
  readonly skipOrigins?: readonly (readonly [LogIndex, readonly Range[]])[] | undefined
  /** For each `skip` entry's index, the topics that it lists. */
  readonly skipTopics?: readonly (readonly [LogIndex, SkippedTopicList])[] | undefined
  readonly ages: readonly (readonly [upTo: Timestamp, ageMs: number])[]
}

interface NamedLosses {
  readonly ranges: readonly NamedLoss[]
  readonly unnamed: Positions[number][1]
}

/**
 * Describes a set of removed messages: the position of the newest, and log index intervals that contain all of them.
 */
type Loss = Positions[number][1] & { readonly intervals?: Intervals | undefined }

type NamedLoss = Loss & Readonly<Record<'low' | 'high', string> & Record<'reliableIndex', number>>

type Intervals = readonly (readonly [from: LogIndex, to: LogIndex])[]

export type HistoryMessage =
  /**
   * Flooded through the tree when more history may be available to copy. `foreign` lists ranges of stored messages that
   * belong to a log which was replaced in a merge, and so are not part of the current log.
   */
  | {
      readonly type: 'HISTORY_NEWS'
      readonly foreign: readonly Range[]
      /**
       * The ages of stored messages, by timestamp. Sent only from a parent to its new child.
       */
      readonly ages?: readonly (readonly [upTo: Timestamp, ageMs: number])[] | undefined
    }
  /**
   * Flooded through the tree: asks which ranges of history the receiver's branch stores. Each hop uses its own nonces.
   */
  | { readonly type: 'HISTORY_QUERY'; readonly nonce: number }
  | {
      readonly type: 'HISTORY_RANGES'
      readonly nonce: number
      readonly disk: readonly Range[]
      readonly memory: readonly Range[]
    }
  /**
   * Requests a range of history. The request is forwarded to a server that stores the end of the range: on disk if
   * `disk` is set, otherwise in memory. `omit` lists topics to leave out.
   */
  | {
      readonly type: 'HISTORY_FETCH'
      readonly nonce: number
      readonly range: Range
      readonly disk: boolean
      readonly omit: readonly string[]
    }
  /**
   * Answers HISTORY_FETCH with the newest part of the range. `part` is absent if the source server is gone or has found
   * corruption.
   */
  | { readonly type: 'HISTORY_PART'; readonly nonce: number; readonly part?: Part | undefined }
  /**
   * Asks the receiver's branch for the matching messages in the log range (`after`, `upTo`]. `epoch` is that of `upTo`.
   */
  | {
      readonly type: 'HISTORY_READ'
      readonly nonce: number
      readonly filters: readonly string[]
      readonly broadcasts: boolean
      /**
       * The filters whose lost messages the answer reports separately, in `lostDurable`. If `reliableOnly` is set, only
       * QoS 1 and 2 messages count.
       */
      readonly durable: readonly string[]
      readonly reliableOnly: boolean
      readonly after: LogIndex
      readonly upTo: LogIndex
      readonly epoch: Epoch
    }
  /**
   * Answers HISTORY_READ with the messages up to `to`, and the intervals of the requested range in which every server
   * of the branch may have lost messages.
   */
  | {
      readonly type: 'HISTORY_EXCERPT'
      readonly nonce: number
      readonly to: LogIndex
      readonly messages?: Uint8Array | undefined
      readonly lost: Intervals
      readonly lostDurable: Intervals
      /** The answer may be incomplete because a server has just been lost, so the request should be repeated. */
      readonly isProvisional: boolean
    }

const maxRows = 100_000
const topic = text(maxTopicBytes)
const range = record({ epoch: text(352), from: count, to: count, fromTimestamp: count, toTimestamp: count })
const ranges = list(range, maxRows)
const filters = list(topic, 1_024)
const intervals = list(pair(count, count), maxRows)
const position = record({ index: count, timestamp: count })
const positions = list(pair(topic, position), maxRows)
const loss = { index: count, timestamp: count, intervals: maybe(intervals) }
const namedLoss = record({ low: topic, high: topic, ...loss, reliableIndex: count })
const byName = record({ ranges: list(namedLoss, 1_024), unnamed: position })
const part = record({
  range,
  chunks: list(bytes(maxFrameBytes), maxRows),
  removed: list(pair(topic, record(loss)), maxRows),
  forgotten: positions,
  tracked: maybe(positions),
  byName: maybe(byName),
  removedReliable: maybe(list(pair(topic, count), maxRows)),
  untracked: count,
  missed: maybe(record({ rows: positions, byName })),
  skips: list(record({ index: count, publisher: text(352), from: count, to: count }), maxRows),
  skipOrigins: maybe(list(pair(count, ranges), maxRows)),
  skipTopics: maybe(list(pair(count, skippedTopicListShape), maxRows)),
  ages: list(pair(count, count), maxRows),
})

export const historyChecks = {
  HISTORY_NEWS: record({ foreign: ranges, ages: maybe(list(pair(count, count), maxRows)) }),
  HISTORY_QUERY: record({ nonce: count }),
  HISTORY_RANGES: record({ nonce: count, disk: ranges, memory: ranges }),
  HISTORY_FETCH: record({ nonce: count, range, disk: flag, omit: list(topic, maxRows) }),
  HISTORY_PART: record({ nonce: count, part: maybe(part) }),
  HISTORY_READ: record({
    nonce: count,
    filters,
    broadcasts: flag,
    durable: filters,
    reliableOnly: flag,
    after: count,
    upTo: count,
    epoch: text(352),
  }),
  HISTORY_EXCERPT: record({
    nonce: count,
    to: count,
    messages: maybe(bytes(maxFrameBytes)),
    lost: intervals,
    lostDurable: intervals,
    isProvisional: flag,
  }),
}
