/** What an operator may want to know of messages on their way, and what one server tells of one. */
import type { Epoch, LogIndex, PublisherId, Timestamp } from '@jwp/protocol'
import type { Arrival } from './arrivals.js'

export interface TraceWish {
  /** `$broadcast` stands for messages without a topic. Undefined: all messages. */
  readonly filter: string | undefined
  /** At most so many messages are followed. */
  readonly perSecond: number
  readonly withActivities: boolean
}

/** All times are those of the server's own watch, as its core is told them. */
export interface Passage {
  readonly epoch: Epoch
  readonly index: LogIndex
  readonly timestamp: Timestamp
  readonly publisher: PublisherId
  readonly n: number
  readonly username: string
  readonly topic: string | undefined
  readonly bytes: number
  /** The activity as JSON, or its beginning; undefined: it was not asked for. */
  readonly activity: string | undefined
  /** Others that match, since the one that was followed before. */
  readonly passedOver: number
  /** It waited here for its place in the log: came from a client of this server, or from one below. */
  readonly arrived: Arrival | undefined
  /** This server, as the root, gave it its place. */
  readonly isPlacedHere: boolean
  readonly loggedMs: number
  /** It may be delivered; undefined: it has waited for that for too long to be followed on. */
  readonly committedMs: number | undefined
  /** Written to the clients of this server that take it, and read what they get. */
  readonly deliveredMs: number | undefined
  /** How many those are… */
  readonly clients: number
  /** …and how many more take it, and do not read. */
  readonly stuck: number
}

/** What a trace brings. */
export type TraceWord =
  /** Comes first. Of messages with timestamps from there on, servers that have the same trace choose the same ones. */
  { readonly says: 'begins'; readonly from: Timestamp } | ({ readonly says: 'passage' } & Passage)
