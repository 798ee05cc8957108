/** Everything a client's core can ask of its shell. Effects are executed in the order given. */
import type {
  AckLevel,
  Activity,
  ClientCommand,
  DeadLetter,
  Endpoint,
  Epoch,
  HistoryGap,
  LogIndex,
  NotPublishedReason,
  PastMark,
  PublisherId,
  RetainMark,
  Timestamp,
  Refusal,
  RefusalCode,
} from '@jwp/protocol'
import type { Ticket } from './inputs.js'

/** One activity, as every client of the network sees it, in the order in which every client sees it. */
export interface Broadcast {
  readonly activity: Activity
  /** Undefined: it is for everybody. */
  readonly topic: string | undefined
  /** `authenticated_user`, set by the publisher's server. */
  readonly user: string
  /** The publisher: one session of one user. */
  readonly publisher: PublisherId
  /** The publisher's own number: 1, 2, 3… without gaps. */
  readonly n: number
  readonly timestamp: Timestamp
  /** Position in the log. */
  readonly epoch: Epoch
  readonly index: LogIndex
  /** We published it ourselves, in this session: this program, or the one that it goes on for. */
  readonly own: boolean
  /** Why it comes although it was said before the subscription began; undefined: it is new. */
  readonly past: PastMark | undefined
  /** It was published to become its topic's retained message, or to clear it. */
  readonly retain?: RetainMark
  /** It is no message, but reports that the retained message with this position is gone. */
  readonly removed?: 'cleared' | 'expired' | 'purged' | 'unknown'
  readonly deadLetter?: DeadLetter
  /** Its encoded properties, and the verdict on their response topic, as in `MessageMeta`. */
  readonly props?: string
  readonly mayReply?: boolean
}

/** Where a message stands in the log. */
export interface LogPlace {
  readonly epoch: Epoch
  readonly index: LogIndex
  readonly timestamp: Timestamp
}

export type HistoryOutcome =
  | {
      readonly messages: readonly Broadcast[]
      readonly before: string
      readonly after: string
      readonly more: boolean
      readonly gap: HistoryGap | undefined
      /** For a request for retained messages: the topics that have none. */
      readonly absent?: readonly string[]
    }
  /** `code` undefined: the connection has ended. */
  | { readonly info: string; readonly code: RefusalCode | undefined }

/** Run the consumer's handler, and report its result with `finish`. */
export interface JobEffect {
  readonly type: 'job'
  readonly consumer: number
  readonly membership: number
  readonly job: number
  readonly attempt: number
  readonly broadcast: Broadcast
}

export interface ConsumerEnd {
  /** Undefined: the program has stopped it. */
  readonly failure: { readonly info: string; readonly code: RefusalCode } | undefined
}

export interface RoomMember<State = unknown> {
  /** The authenticated name; `anonymous` for clients without a login. */
  readonly user: string
  readonly state: State
}

export type RoomEffect =
  /** The first one has all members. An undefined member has left. */
  | {
      readonly type: 'room-changed'
      readonly watch: number
      readonly changes: readonly (readonly [id: string, member: RoomMember | undefined])[]
    }
  | { readonly type: 'room-unwatched'; readonly watch: number; readonly failure: Refusal }
  | {
      readonly type: 'room-answered'
      readonly calls: readonly number[]
      readonly failure: Refusal | undefined
    }

export type ClientEffect =
  | JobEffect
  | RoomEffect
  /** The consumer has joined its group for the first time. */
  | { readonly type: 'consuming'; readonly consumer: number }
  /** It has left for good, and none of its handlers runs. */
  | ({ readonly type: 'consumed'; readonly consumer: number } & ConsumerEnd)
  /** Open a connection. Answered by `connected` or `connect-failed`, unless `disconnect` comes first. */
  | { readonly type: 'dial'; readonly endpoint: Endpoint }
  | { readonly type: 'send'; readonly command: ClientCommand }
  /** Nothing more comes for these filters: we may not read what they match. They count as unsubscribed. */
  | {
      readonly type: 'denied'
      readonly filters: readonly string[]
      readonly info: string
      readonly code?: 'no-room'
    }
  /** Close the connection, or give up dialling, after what was sent has left. */
  | { readonly type: 'disconnect' }
  /** Do not read the connection for now; its successor is read again. */
  | { readonly type: 'pause' }
  | { readonly type: 'resume' }
  /** Deprecated names of `pause` and `resume`, for drivers written against release fe26327. */
  | { readonly type: 'hold' }
  | { readonly type: 'release' }
  /** `bytes`: length of the line that it came in, in bytes. `subscription`: who gets what is past. */
  | {
      readonly type: 'deliver'
      readonly broadcast: Broadcast
      readonly bytes: number
      readonly subscription?: number
    }
  /**
   * It came while there was no room, and is thrown away like all that comes then: it will be delivered later. But the
   * program may wait for an answer, and this may be it.
   */
  | { readonly type: 'answer'; readonly broadcast: Broadcast }
  /** A server has confirmed these filters: whoever publishes now reaches us. */
  | { readonly type: 'subscribed'; readonly filters: readonly string[] }
  /** A server serves this subscription: whatever is published from now on comes to it. */
  | { readonly type: 'ready'; readonly subscription: number }
  /** It has had what was said before, and gets from now on what its filters match. */
  | { readonly type: 'began'; readonly subscription: number }
  /** The device has these filters for good, and this program has not said what it wants of them. What they match comes. */
  | { readonly type: 'durable'; readonly filters: readonly string[] }
  /** The message is as safe as was asked for. */
  | {
      readonly type: 'settled'
      readonly ticket: Ticket
      readonly id: number
      readonly level: AckLevel
      /** Undefined: it has none yet, or was logged too long ago for the server to look. */
      readonly place: LogPlace | undefined
    }
  /**
   * `mayHaveHappened`: it was sent, and its fate is unknown; else it surely was not published. `reason`: a server has
   * refused it.
   */
  | {
      readonly type: 'failed'
      readonly ticket: Ticket
      readonly mayHaveHappened: boolean
      readonly info: string
      /** Of the refusal that stopped the client. */
      readonly code?: RefusalCode
      readonly reason?: NotPublishedReason | 'conflict'
      /** With a conflict: as in `MessagePlace`. */
      readonly current?: string | null
    }
  /** To `change-secret`. `failure` undefined: the new one counts. `mayHaveHappened`: or it may count later. */
  | {
      readonly type: 'secret-answered'
      readonly failure: { readonly info: string; readonly mayHaveHappened: boolean } | undefined
    }
  /** To `renew`. `failure` undefined: the new permissions apply. */
  | {
      readonly type: 'renewed'
      readonly call: number
      readonly failure: { readonly info: string; readonly code: RefusalCode | undefined } | undefined
    }
  | { readonly type: 'history'; readonly id: number; readonly outcome: HistoryOutcome }
  | { readonly type: 'report'; readonly event: ClientEvent }
  /** The client is done. `error`: why it had to give up. */
  | { readonly type: 'stop'; readonly error: ClientStopError | undefined }

export type ClientEvent =
  | {
      readonly event: 'online'
      readonly server: Endpoint
      readonly resumed: boolean
      /** Whose token it was; absent: we have said our name ourselves. */
      readonly username?: string
    }
  | { readonly event: 'offline'; readonly server: Endpoint | undefined; readonly info: string }
  | { readonly event: 'redirected'; readonly to: Endpoint }
  /** The server's log lacks what this client has read beyond `index`. */
  | { readonly event: 'rewound'; readonly index: LogIndex }
  /** Activities that are no longer kept anywhere: we missed these. */
  | { readonly event: 'gap'; readonly from: LogIndex; readonly to: LogIndex; readonly missed: number }
  /** A user has come or gone; `timestamp` undefined: we learned it from a list, and cannot tell when that was. */
  | {
      readonly event: 'presence'
      readonly username: string
      readonly online: boolean
      readonly timestamp: Timestamp | undefined
    }
  | {
      readonly event: 'warning'
      readonly info: string
      readonly code?: 'replay-incomplete' | 'new-session' | 'presence-denied'
    }

export interface ClientStopError {
  readonly kind: 'login-failed' | 'refused' | 'taken-over'
  readonly info: string
  readonly code?: RefusalCode | undefined
}
