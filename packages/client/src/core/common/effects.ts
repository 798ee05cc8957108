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

/** A delivered activity. All clients of the cluster see the same activities in the same order. */
export interface Broadcast {
  readonly activity: Activity
  /** The topic, or undefined for a broadcast to all clients. */
  readonly topic: string | undefined
  /** `authenticated_user`, set by the publisher's server. */
  readonly user: string
  /** The publisher: one session of one user. */
  readonly publisher: PublisherId
  /** The message's sequence number within its publisher: 1, 2, 3… without gaps. */
  readonly n: number
  readonly timestamp: Timestamp
  /** Position in the log. */
  readonly epoch: Epoch
  readonly index: LogIndex
  /** Whether this session published the message, in this process or in one whose session it resumed. */
  readonly own: boolean
  /** Why a message that predates the subscription is delivered. Undefined for a live message. */
  readonly past: PastMark | undefined
  /** Set if the message was published to replace or clear its topic's retained message. */
  readonly retain?: RetainMark
  /** Set if this is not a message but a notice that the retained message at this position was removed. */
  readonly removed?: 'cleared' | 'expired' | 'purged' | 'unknown'
  readonly deadLetter?: DeadLetter
  /** The encoded message properties, and whether replying to their response topic is allowed. See `MessageMeta`. */
  readonly props?: string
  readonly mayReply?: boolean
}

/** A message's position in the log. */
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
  /** A failure. `code` is undefined if the connection has ended. */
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
  /** Why the consumer ended, or undefined if the program stopped it. */
  readonly failure: { readonly info: string; readonly code: RefusalCode } | undefined
}

export interface RoomMember<State = unknown> {
  /** The authenticated name; `anonymous` for clients without a login. */
  readonly user: string
  readonly state: State
}

export type RoomEffect =
  /**
   * Changes to a room's members. The first `room-changed` of a watch lists all members. `undefined` marks a member that
   * has left.
   */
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
  /** The consumer has left its group permanently, and none of its handlers is running. */
  | ({ readonly type: 'consumed'; readonly consumer: number } & ConsumerEnd)
  /** Open a connection. Answered by `connected` or `connect-failed`, unless `disconnect` comes first. */
  | { readonly type: 'dial'; readonly endpoint: Endpoint }
  | { readonly type: 'send'; readonly command: ClientCommand }
  /** The server has denied these filters. They count as unsubscribed and get no more messages. */
  | {
      readonly type: 'denied'
      readonly filters: readonly string[]
      readonly info: string
      readonly code?: 'no-room'
    }
  /** Close the connection after flushing its output, or cancel the dial. */
  | { readonly type: 'disconnect' }
  /** Stop reading from the current connection. The next connection starts unpaused. */
  | { readonly type: 'pause' }
  | { readonly type: 'resume' }
  /**
   * `bytes` is the length of the message's line. `subscription` is set if only that subscription gets the message, as
   * in a replay.
   */
  | {
      readonly type: 'deliver'
      readonly broadcast: Broadcast
      readonly bytes: number
      readonly subscription?: number
    }
  /**
   * A message that arrived while the receive queue was full. It is dropped and redelivered later, but is passed on here
   * in case it is the reply to a pending request.
   */
  | { readonly type: 'answer'; readonly broadcast: Broadcast }
  /** A server has confirmed these filters, so messages published from now on reach this client. */
  | { readonly type: 'subscribed'; readonly filters: readonly string[] }
  /** The subscription is active on a server and receives everything published from now on. */
  | { readonly type: 'ready'; readonly subscription: number }
  /** The subscription has received its retained and replayed messages, and switches to live delivery. */
  | { readonly type: 'began'; readonly subscription: number }
  /**
   * Durable filters of the device that this program has neither subscribed nor unsubscribed. The server sends their
   * messages.
   */
  | { readonly type: 'durable'; readonly filters: readonly string[] }
  /** The message has reached the requested ack level. */
  | {
      readonly type: 'settled'
      readonly ticket: Ticket
      readonly id: number
      readonly level: AckLevel
      /**
       * The log position. Undefined if the message is not logged yet, or was logged too long ago for the server to look
       * up.
       */
      readonly place: LogPlace | undefined
    }
  /**
   * A publish has failed. With `mayHaveHappened`, it was sent and its outcome is unknown; otherwise it was certainly
   * not published. `reason` is set if a server refused it.
   */
  | {
      readonly type: 'failed'
      readonly ticket: Ticket
      readonly mayHaveHappened: boolean
      readonly info: string
      /** The code of the refusal that stopped the client. */
      readonly code?: RefusalCode
      readonly reason?: NotPublishedReason | 'conflict'
      /** On a conflict, the cursor of the current retained message. See `MessagePlace`. */
      readonly current?: string | null
    }
  /**
   * The result of `change-secret`. Without `failure`, the new password is in effect. With `mayHaveHappened`, it may
   * still take effect.
   */
  | {
      readonly type: 'secret-answered'
      readonly failure: { readonly info: string; readonly mayHaveHappened: boolean } | undefined
    }
  /** The result of `renew`. Without `failure`, the new permissions apply. */
  | {
      readonly type: 'renewed'
      readonly call: number
      readonly failure: { readonly info: string; readonly code: RefusalCode | undefined } | undefined
    }
  | { readonly type: 'history'; readonly id: number; readonly outcome: HistoryOutcome }
  | { readonly type: 'report'; readonly event: ClientEvent }
  /** The client has stopped. `error` is set if a failure forced it to. */
  | { readonly type: 'stop'; readonly error: ClientStopError | undefined }

export type ClientEvent =
  | {
      readonly event: 'online'
      readonly server: Endpoint
      readonly resumed: boolean
      /** The user that the token identifies. Absent if the client supplied the username. */
      readonly username?: string
    }
  | { readonly event: 'offline'; readonly server: Endpoint | undefined; readonly info: string }
  | { readonly event: 'redirected'; readonly to: Endpoint }
  /**
   * The client's position has moved back to `index`, because the server's log lacks the later entries that it had read.
   */
  | { readonly event: 'rewound'; readonly index: LogIndex }
  /** The client has missed activities that no server stores any more. */
  | { readonly event: 'gap'; readonly from: LogIndex; readonly to: LogIndex; readonly missed: number }
  /**
   * A user has gone online or offline. `timestamp` is undefined if the change was inferred from a list of online users.
   */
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
