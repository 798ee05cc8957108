/** The parameters of a trace, and one server's record of a traced message. */
import type { Epoch, LogIndex, PublisherId, Timestamp } from '@jwp/protocol'
import type { Arrival } from './arrivals.js'

export interface TraceWish {
  /** `$broadcast` stands for messages without a topic. Undefined: all messages. */
  readonly filter: string | undefined
  /** Maximum sampling rate. */
  readonly perSecond: number
  readonly withActivities: boolean
}

/** All times are by the server's monotonic clock. */
export interface Passage {
  readonly epoch: Epoch
  readonly index: LogIndex
  readonly timestamp: Timestamp
  readonly publisher: PublisherId
  readonly n: number
  readonly username: string
  readonly topic: string | undefined
  readonly bytes: number
  /** The activity as JSON, possibly truncated; undefined if not requested. */
  readonly activity: string | undefined
  /** Matching messages skipped since the previous sample. */
  readonly passedOver: number
  /** When it was queued here, from a local client or a child. */
  readonly arrived: Arrival | undefined
  /** This server sequenced it, as the root. */
  readonly isPlacedHere: boolean
  readonly loggedMs: number
  /** Undefined: tracing gave up before it was committed. */
  readonly committedMs: number | undefined
  /** When it had been written to all local subscribers that keep up. */
  readonly deliveredMs: number | undefined
  /** The number of those subscribers. */
  readonly clients: number
  /** Further subscribers that are not reading. */
  readonly stuck: number
}

/** An event in a trace's output. */
export type TraceWord =
  /** Sent first. From this timestamp on, servers with the same trace sample the same messages. */
  { readonly says: 'begins'; readonly from: Timestamp } | ({ readonly says: 'passage' } & Passage)

export type TraceEffect =
  /** What the trace of an operator has seen. */
  { readonly type: 'traced'; readonly trace: number; readonly word: TraceWord }
