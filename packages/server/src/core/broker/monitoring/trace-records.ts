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

/** One server's record of a traced message. All times are by that server's monotonic clock. */
export interface Passage {
  readonly epoch: Epoch
  readonly index: LogIndex
  readonly timestamp: Timestamp
  readonly publisher: PublisherId
  readonly n: number
  readonly username: string
  readonly topic: string | undefined
  readonly bytes: number
  /** The message's payload as JSON, possibly truncated. Undefined if the trace did not ask for payloads. */
  readonly activity: string | undefined
  /** Matching messages skipped since the previous sample. */
  readonly passedOver: number
  /** When the message was queued here, from a local client or a child. */
  readonly arrived: Arrival | undefined
  /** This server sequenced the message, as the root. */
  readonly isPlacedHere: boolean
  readonly loggedMs: number
  /** When the message was committed, or undefined if tracing gave up before that. */
  readonly committedMs: number | undefined
  /** When the message had been written to all local subscribers that keep up. */
  readonly deliveredMs: number | undefined
  /** The number of local subscribers that the message was written to. */
  readonly clients: number
  /** The number of local subscribers that have not received the message because they are not reading. */
  readonly stuck: number
}

/** An event in a trace's output. */
export type TraceWord =
  /** Sent first. From this timestamp on, servers with the same trace sample the same messages. */
  { readonly says: 'begins'; readonly from: Timestamp } | ({ readonly says: 'passage' } & Passage)

export type TraceEffect =
  /** An event of an operator's trace. */
  { readonly type: 'traced'; readonly trace: number; readonly word: TraceWord }
