/**
 * The JSON-line protocol between clients and servers: the public ActivityStreamer commands and JWP's features.
 * These types describe well-formed lines; what arrives is `unknown` until the server's core has looked at it.
 */
import type { Endpoint } from './address.js'
import type { Epoch, LogIndex, PublisherId, SessionToken, Timestamp } from './ids.js'
import type { Lineage } from './lineage.js'
import type { RefusalCode, RefusalSubcode } from './refusal-codes.js'
import type { VersionRange } from './versions.js'
import type { MessageProperties } from './message-properties.js'

export const features = [
  'ack',
  'resume',
  'servers',
  'presence',
  'topics',
  'places',
  'refusals',
  'tickets',
  'renewal',
  'cursors',
  'history',
  'raw',
  'groups',
  'logout',
  'rooms',
  'properties',
  'retained',
  'progress',
  'pinned',
] as const
export type Feature = (typeof features)[number]

/**
 * - `held`: the server's parent keeps a copy (survives any one crash).
 * - `logged`: it has its log position (survives while the root or one of its children or this server lives).
 * - `everywhere`: every attached server has applied it (survives while one server lives).
 *
 * A higher level satisfies a lower one.
 */
export const ackLevels = ['held', 'logged', 'everywhere'] as const
export type AckLevel = (typeof ackLevels)[number]

/**
 * Why one message was not published:
 * - `forbidden`: its user may not publish there.
 * - `no-room`: a storage limit is reached.
 * - `malformed`: it is invalid or too large.
 */
export const notPublishedReasons = ['forbidden', 'no-room', 'malformed'] as const
export type NotPublishedReason = (typeof notPublishedReasons)[number]

/** The fields that a client sends to resume its session on any server. */
export interface Resume {
  /** The secret session token, from LOGIN_SUCCESS. */
  readonly session: SessionToken
  /** The publisher id from LOGIN_SUCCESS: the public session id, plus the holder's suffix if there is one. */
  readonly publisher: PublisherId
  /**
   * The part of the log that the client has received. If absent, the server uses the last DELIVERED that it knows of.
   */
  readonly lineage: Lineage | undefined
}

/** The log positions of consecutive messages of one session. Their ids, indexes and timestamps each increase by one. */
export interface MessagePlace {
  /** The id of the first message. */
  readonly id: number
  readonly count: number
  readonly epoch: Epoch
  readonly index: LogIndex
  readonly timestamp: Timestamp
  /** The messages' `ifLast` condition failed, so no subscriber gets them. */
  readonly conflict?: boolean
  /** With `conflict`: the cursor of the topic's retained message, or null if it has none. */
  readonly current?: string | null
}

export type Activity = Readonly<Record<string, unknown>>

/**
 * Where a replay starts:
 * - After a log position.
 * - At a `time`, in Unix milliseconds. If a position is also given, the earlier of the two applies. If a `cursor` is
 *   given, the replay starts exactly after it, except on older servers, which use the time.
 * - With the `last` N matching messages, optionally counted back from a position.
 */
export type ReplayStart =
  | { readonly epoch: Epoch; readonly index: LogIndex }
  | { readonly time: number; readonly cursor?: string; readonly epoch?: Epoch; readonly index?: LogIndex }
  | { readonly last: number; readonly epoch?: Epoch; readonly index?: LogIndex }

/**
 * Why a page of history may lack messages:
 * - `removed`: they were evicted or damaged, or the cursor is older than the retention.
 * - `catching-up`: this server does not have them yet. Try again, or ask another server.
 */
export type HistoryGap = 'removed' | 'catching-up'

/** The commands that a client sends. Some commands and fields require a feature, which the client requests in LOGIN. */
export type ClientCommand =
  | {
      readonly command: 'LOGIN'
      /** `anonymous` needs no password. May be omitted with a `token`, which identifies the user. */
      readonly username?: string
      readonly secret?: string | null
      /** Replaces the password when authentication is external. */
      readonly token?: string
      /** The maximum age of an authentication provider's cached response that this login may use. */
      readonly maxAgeMs?: number
      /**
       * The last login ticket issued for this password. Sent along with `secret`, it lets any server skip the password
       * hash.
       */
      readonly ticket?: string
      readonly features?: readonly Feature[]
      /** The protocol versions that the client supports (default: version 1). Requires at least one feature. */
      readonly versions?: VersionRange
      /** With the feature `ack`: when messages are acknowledged (default: `logged`). */
      readonly ackLevel?: AckLevel
      /** With the feature `resume`: the session to continue. */
      readonly resume?: Resume
      /**
       * The client knows the log positions of its messages up to this id (default: all logged ones). Requires the `ack`
       * and `places` features.
       */
      readonly placedUpTo?: number
      /**
       * An id for the process that holds the session, different for each process that may resume it. Requires the `ack`
       * or `resume` feature.
       */
      readonly holder?: string
      /** Filters to subscribe to from the start of delivery. Requires the `topics` feature. */
      readonly subscribe?: readonly string[]
      /**
       * Lists the durable filters in `subscribe` that are ahead of the position at which the session resumes, each with
       * the index up to which an earlier client process has handled its messages. Requires the `cursors` feature.
       */
      readonly cursors?: readonly (readonly [filter: string, index: LogIndex])[]
      /** Whether the client receives messages without a topic (default: true). Requires the `topics` feature. */
      readonly broadcasts?: boolean
      /**
       * The device whose backlog to use (default: the backlog that the user's unnamed devices share). Requires the
       * `topics` feature.
       */
      readonly device?: string
      /**
       * The most ACTIVITY_BROADCAST lines that may be sent without credit from RECEIVED (default: unlimited). Requires
       * the `topics` feature.
       */
      readonly window?: number
    }
  | {
      readonly command: 'REGISTER'
      readonly username: string
      readonly secret: string
      readonly features?: readonly Feature[]
    }
  /** Changes the logged-in user's password, effective from the change's position in the log. */
  | { readonly command: 'PASSWD'; readonly secret: string; readonly newSecret: string }
  /** Extends a login that expires. The fields are those of LOGIN, for the same user. Requires the `renewal` feature. */
  | {
      readonly command: 'RENEW'
      readonly username?: string
      readonly secret?: string
      readonly token?: string
    }
  | { readonly command: 'LOGOUT' }
  | {
      readonly command: 'ACTIVITY_MESSAGE'
      readonly username?: string
      readonly secret?: string | null
      readonly activity: Activity
      /** The client's sequence number for the message: 1, 2, 3… Used with the `ack` feature. */
      readonly id?: number
      /** Only this topic's subscribers get the message. If absent, all clients do. Requires the `topics` feature. */
      readonly topic?: string
      /** With a topic: store the message as the topic's retained message. An empty activity clears it. */
      readonly retain?: boolean
      /** Marks the message as a request, which is not given to responders once it is this old. Requires a topic. */
      readonly timeoutMs?: number
      /** MQTT 5 message properties. They need the feature `properties` and a topic. */
      readonly properties?: MessageProperties
      /**
       * Compare-and-set: publish only if the topic's retained message has this cursor or, for null, if there is none.
       * Requires `retain`, strict mode, and the `ack` and `places` features.
       */
      readonly ifLast?: string | null
      /** With the feature `retained` and a topic: MQTT's Message Expiry Interval. */
      readonly expirySeconds?: number
    }
  /** Publishes any bytes. An empty payload clears a retained message. Requires the `raw` and `topics` features. */
  | {
      readonly command: 'RAW_MESSAGE'
      readonly id?: number
      readonly topic: string
      readonly retain?: boolean
      readonly timeoutMs?: number
      readonly properties?: MessageProperties
      readonly base64: string
      /** `ifLast` and `expirySeconds` need the feature `retained`. */
      readonly ifLast?: string | null
      readonly expirySeconds?: number
    }
  /** Gives up a message id, in response to NOT_PUBLISHED. Requires the `refusals` and `ack` features. */
  | { readonly command: 'WITHDRAW'; readonly id: number }
  /**
   * Subscribes to filters. Answered by SUBSCRIBED, and by REPLAYED after any retained or replayed messages. Requires
   * the `topics` feature.
   */
  | {
      readonly command: 'SUBSCRIBE'
      readonly filters: readonly string[]
      /** The filters belong to the device, and stay active while it is offline, until UNSUBSCRIBE (default: false). */
      readonly durable?: boolean
      /** Also replay stored messages from this point (default: only retained messages). */
      readonly from?: ReplayStart
      /** With `from`: also replay messages without a topic (default: false). */
      readonly broadcasts?: boolean
      /** A request id, echoed in SUBSCRIBED and REPLAYED. */
      readonly id?: number
    }
  /** Unsubscribes from filters. Answered by UNSUBSCRIBED. Requires the `topics` feature. */
  | { readonly command: 'UNSUBSCRIBE'; readonly filters: readonly string[] }
  /**
   * Requests a page of stored messages. Answered by the messages, oldest first, and HISTORY_END; or by HISTORY_FAILED.
   * Requires the `history` feature.
   */
  | {
      readonly command: 'HISTORY'
      readonly id: number
      readonly filters?: readonly string[]
      /** Also messages without a topic (default: false). */
      readonly broadcasts?: boolean
      /** A cursor, or a time in Unix milliseconds. Without either bound, the page has the newest messages. */
      readonly before?: string | number
      readonly after?: string | number
      readonly limit?: number
    }
  /**
   * Reads a topic's retained message. Answered by the message, if any, and RETAINED_END; or by HISTORY_FAILED. The
   * server first waits for this session's messages up to `afterId`. Requires the `retained` feature.
   */
  | {
      readonly command: 'READ_RETAINED'
      readonly id: number
      readonly topic: string
      readonly afterId?: number
    }
  /**
   * Asks which of these topics have no retained message. Answered by RETAINED_END or HISTORY_FAILED. Requires the
   * `retained` feature.
   */
  | { readonly command: 'CHECK_RETAINED'; readonly id: number; readonly topics: readonly string[] }
  /**
   * Joins a consumer group until UNCONSUME or the end of the connection. Answered by CONSUMING or CONSUME_FAILED.
   * Repeated with the same id, it changes only `concurrency`; 0 stops new jobs. Requires the `groups` feature.
   */
  | {
      readonly command: 'CONSUME'
      readonly id: number
      readonly group: string
      readonly filter: string
      readonly concurrency?: number
      /** `maxAttempts` and `backoffMs` apply to the whole group. The last member to give a value sets it. */
      readonly maxAttempts?: number
      readonly backoffMs?: number
      /** A member that holds jobs and sends no SETTLE for this long loses them, and its membership. */
      readonly leaseMs?: number
      /** A group that only transient members have joined is deleted 10 s after the last one has left. */
      readonly transient?: boolean
      /**
       * The client's number for this member within its session. A CONSUME that repeats it with a higher `id`, at any
       * server, takes over the member's jobs.
       */
      readonly consumer?: number
      /** With `consumer`: up to this many of the member's unsettled jobs are delivered again before CONSUMING. */
      readonly resumes?: number
    }
  /**
   * Reports the outcomes of jobs by number, and renews the lease on all others. A returned job does not count as an
   * attempt.
   */
  | {
      readonly command: 'SETTLE'
      readonly id: number
      readonly done?: readonly number[]
      readonly failed?: readonly number[]
      readonly returned?: readonly number[]
      /** Why the jobs in `failed` have failed, for their dead letters. */
      readonly error?: string
    }
  /** Leaves the group and returns all unsettled jobs. Answered by UNCONSUMED once that is committed. */
  | { readonly command: 'UNCONSUME'; readonly id: number }
  /**
   * Joins the room of a topic, or changes the member's state. Answered by ROOM_UPDATED or ROOM_FAILED. It must be
   * repeated after each login. Requires a session and the `rooms` feature.
   */
  | {
      readonly command: 'JOIN_ROOM'
      readonly id: number
      readonly topic: string
      readonly state?: unknown
      /** How long the client remains in the room after its connection has dropped. */
      readonly graceMs?: number
    }
  | { readonly command: 'LEAVE_ROOM'; readonly id: number; readonly topic: string }
  /** Returns flow-control credit for this many ACTIVITY_BROADCAST lines, if LOGIN set a `window`. */
  | { readonly command: 'RECEIVED'; readonly count: number }
  /** Confirms that the client has handled the log up to `index`, an entry of `epoch`. Requires the `resume` feature. */
  | {
      readonly command: 'DELIVERED'
      readonly index: LogIndex
      readonly epoch?: Epoch
      /**
       * The durable filters that the client has handled up to a different position than `index`. A position beyond
       * `index` must include its epoch. Requires the `cursors` feature.
       */
      readonly cursors?: readonly (readonly [filter: string, index: LogIndex, epoch?: Epoch])[]
    }
  /** A liveness check, answered by PONG. Requires at least one feature. */
  | { readonly command: 'PING'; readonly nonce?: number }
  /** The answer to the server's PING. Requires at least one feature. */
  | { readonly command: 'PONG'; readonly nonce?: number }
  | { readonly command: 'INVALID_MESSAGE'; readonly info?: string }

/** The commands that a server sends to a client. */
export type ServerCommand =
  | {
      readonly command: 'LOGIN_SUCCESS'
      readonly info: string
      /** With external authentication: the user's name in this cluster. */
      readonly username?: string
      readonly features?: readonly Feature[]
      /**
       * An opaque ticket that lets a registered user's next login skip the password hash. It is as confidential as the
       * password. Requires the `tickets` feature.
       */
      readonly ticket?: string
      /** The login expires after this time, unless it is renewed. Requires the `renewal` feature. */
      readonly expiresInMs?: number
      /**
       * The server disconnects a client that sends nothing for this long, and sends PING within three quarters of it.
       * Requires the `progress` feature.
       */
      readonly silenceLimitMs?: number
      /** The cluster is in strict mode, and so supports `ifLast`. Sent to clients that use at least one feature. */
      readonly strict?: boolean
      /** The agreed protocol version. Sent to clients that use at least one feature. */
      readonly version?: number
      /** The secret session token. Requires the `ack` or `resume` feature. */
      readonly session?: SessionToken
      /** The client's publisher id: the public session id, plus a suffix if it named a `holder`. */
      readonly publisher?: PublisherId
      /** The next message id that the server expects. All lower ones are logged. */
      readonly expect?: number
      /**
       * The known log positions of the client's messages after `placedUpTo` and below `expect`. Requires the `places`
       * feature.
       */
      readonly places?: readonly MessagePlace[]
      /** The log index after which delivery starts. Requires the `resume` feature. */
      readonly at?: LogIndex
      /** The log's epochs up to index `at`. Requires the `resume` feature. */
      readonly lineage?: Lineage
      /** With the feature `servers`: the failover addresses. */
      readonly servers?: readonly Endpoint[]
      /** The users that are online anywhere in the cluster. Requires the `presence` feature. */
      readonly online?: readonly string[]
      /** The `online` list is truncated. */
      readonly onlineMore?: boolean
      /**
       * The ACLs do not let this client see who is online. `online` is then empty and `onlineMore` is set. If access is
       * granted later, an ONLINE command brings the list.
       */
      readonly presenceDenied?: boolean
      /** Activities of this user's backlog that are no longer kept. */
      readonly missed?: number
      /**
       * The durable filters of the device named in LOGIN, if any. They are already active. Requires the `topics`
       * feature.
       */
      readonly durable?: readonly string[]
      /**
       * Durable filters with a log position of their own. Messages between that position and `at` need a replay.
       * Requires the `cursors` feature.
       */
      readonly cursors?: readonly (readonly [filter: string, index: LogIndex])[]
      /**
       * The `missed` messages lie between this log index and `at`. Earlier ones may still be stored. Requires the
       * `cursors` feature.
       */
      readonly missedAfter?: LogIndex
    }
  | {
      readonly command: 'LOGIN_FAILED'
      readonly info: string
      readonly code?: RefusalCode
      readonly subcode?: RefusalSubcode
    }
  /** Reports that the read position which the client confirmed is committed. Requires the `logout` feature. */
  | { readonly command: 'LOGOUT_SUCCESS' }
  | { readonly command: 'REDIRECT'; readonly hostname: string; readonly port: number | string }
  | { readonly command: 'REGISTER_SUCCESS'; readonly info: string }
  | {
      readonly command: 'REGISTER_FAILED'
      readonly info: string
      readonly code?: RefusalCode
      readonly subcode?: RefusalSubcode
    }
  | { readonly command: 'RENEW_SUCCESS'; readonly expiresInMs?: number }
  /** The renewal was refused. The existing login stays valid until it expires. */
  | {
      readonly command: 'RENEW_FAILED'
      readonly info: string
      readonly code?: RefusalCode
      readonly subcode?: RefusalSubcode
    }
  /** The password has changed. Clients with the `tickets` feature also get a login ticket for the new one. */
  | { readonly command: 'PASSWD_SUCCESS'; readonly info: string; readonly ticket?: string }
  /** Unless the code is `outcome-unknown`, the old password stays valid. */
  | { readonly command: 'PASSWD_FAILED'; readonly info: string; readonly code?: RefusalCode }
  | { readonly command: 'AUTHENTICATION_FAIL'; readonly info: string; readonly code?: RefusalCode }
  | {
      readonly command: 'INVALID_MESSAGE'
      readonly info: string
      readonly code?: RefusalCode
      readonly subcode?: RefusalSubcode
    }
  | ActivityBroadcast
  /** A cumulative acknowledgement: every message up to `id` has reached `level`. Requires the `ack` feature. */
  | {
      readonly command: 'ACTIVITY_ACK'
      readonly id: number
      readonly level: AckLevel
      /** The known log positions of the newly acknowledged messages. Requires the `places` feature. */
      readonly places?: readonly MessagePlace[]
    }
  /** The server has refused one message, and the connection stays open. Requires the `refusals` feature. */
  | {
      readonly command: 'NOT_PUBLISHED'
      /** The refused message's id, if the client uses the `ack` feature. Later messages wait until it is withdrawn. */
      readonly id?: number
      readonly reason: NotPublishedReason
      readonly info: string
    }
  /**
   * The entry at `index` belongs to `epoch`. The client truncates its lineage to `index - 1`, extends its last pair to
   * that index, and adds `[epoch, index]`. Requires the `resume` feature.
   */
  | { readonly command: 'EPOCH'; readonly epoch: Epoch; readonly index: LogIndex }
  /**
   * The client has missed the entries from `from` to `to`, which are no longer stored. `missed` counts the activities
   * among them. `lineage` describes the log up to `to`, the client's new position. Requires the `resume` feature.
   */
  | {
      readonly command: 'GAP'
      readonly from: LogIndex
      readonly to: LogIndex
      readonly missed: number
      readonly lineage: Lineage
    }
  /** These filters start or stop applying after this log position. Requires the `topics` feature. */
  | {
      readonly command: 'SUBSCRIBED' | 'UNSUBSCRIBED'
      readonly filters: readonly string[]
      /** The filters of SUBSCRIBE that were rejected, for lack of read permission unless `why` gives another reason. */
      readonly denied?: readonly string[]
      /**
       * The reason for a denial. In UNSUBSCRIBED, it means that the server removed the filters because a permission was
       * revoked.
       */
      readonly why?: string
      /** In SUBSCRIBED: the filters were denied because of a quota. */
      readonly reason?: 'no-room'
      /** In SUBSCRIBED: `filters` are durable. */
      readonly durable?: boolean
      /**
       * In SUBSCRIBED: the log index up to which the device has confirmed delivery, if that is beyond `index`. The new
       * durable filters then start after it instead.
       */
      readonly startsAfter?: LogIndex
      /**
       * The filters that another connection of the device created earlier, each with its position. Requires the
       * `cursors` feature.
       */
      readonly cursors?: readonly (readonly [filter: string, index: LogIndex])[]
      readonly epoch?: Epoch
      readonly index: LogIndex
      /** The `id` of the SUBSCRIBE command. */
      readonly id?: number
      /** Retained or replayed messages follow, and then REPLAYED. */
      readonly replay?: boolean
      /** How many activities since `from` are no longer stored. It counts all topics, so it is an upper bound. */
      readonly missed?: number
      /** Why the replay is incomplete. */
      readonly info?: string
    }
  /** The replay has ended, and further messages for these filters are live. Requires the `topics` feature. */
  | {
      readonly command: 'REPLAYED'
      readonly filters: readonly string[]
      /** The `id` of the SUBSCRIBE command. */
      readonly id?: number
      /** How many activities, of any topic, were dropped during the replay. */
      readonly missed?: number
    }
  /**
   * Ends a page of history, directly after its messages. `more` is true if further messages exist in the requested
   * direction.
   */
  | {
      readonly command: 'HISTORY_END'
      readonly id: number
      /** The cursors for older and for newer messages. */
      readonly before: string
      readonly after: string
      readonly more: boolean
      readonly gap?: HistoryGap
    }
  | {
      readonly command: 'HISTORY_FAILED'
      readonly id: number
      readonly info: string
      readonly code: RefusalCode
    }
  /** `absent`: the requested topics that have no retained message. */
  | { readonly command: 'RETAINED_END'; readonly id: number; readonly absent: readonly string[] }
  /**
   * The retained message with this timestamp was removed other than by a publish. Sent in log order. Requires the
   * `retained` feature.
   */
  | {
      readonly command: 'RETAINED_REMOVED'
      readonly topic: string
      readonly timestamp: Timestamp
      readonly cause: 'expired' | 'cleared'
    }
  /**
   * The client's retained messages may be stale: topics were `purged`, or delivery may have `skipped` changes. Requires
   * the `retained` feature.
   */
  | { readonly command: 'RETAINED_STALE'; readonly cause: 'purged' | 'skipped' }
  | { readonly command: 'CONSUMING' | 'UNCONSUMED'; readonly id: number }
  /** The membership was refused or has ended. With a temporary code, the client may join again. */
  | {
      readonly command: 'CONSUME_FAILED'
      readonly id: number
      readonly info: string
      readonly code: RefusalCode
    }
  /**
   * Announces `count` messages marked `job`, numbered from `first`, which follow directly. They do not advance the
   * client's log position.
   */
  | {
      readonly command: 'JOBS'
      readonly id: number
      readonly first: number
      readonly count: number
      readonly attempt: number
      /** The lease id, sent if CONSUME set `consumer`. A job redelivered under the same lease is not a new attempt. */
      readonly lease?: string
    }
  /**
   * Reports jobs that were removed before any member of the consumer group got them: at most `total`, of which `known`
   * were already reported to earlier members. Sent if CONSUME set `consumer`.
   */
  | { readonly command: 'JOBS_MISSED'; readonly id: number; readonly total: number; readonly known: number }
  /**
   * Confirms that the JOIN_ROOM or LEAVE_ROOM with this id is committed. Earlier requests for the same topic that are
   * still unanswered get no answer of their own.
   */
  | { readonly command: 'ROOM_UPDATED'; readonly id: number }
  /**
   * The room request with this id was refused. If ROOM_UPDATED has already confirmed that request, this instead means
   * that the client is no longer a member of the room.
   */
  | {
      readonly command: 'ROOM_FAILED'
      readonly id: number
      readonly info: string
      readonly code: RefusalCode
    }
  /**
   * A merge after a partition has changed room members without a message. Subscribe again to get the current ones.
   * Requires the `rooms` feature.
   */
  | { readonly command: 'ROOMS_RESET' }
  /** The client has been sent all its messages up to this log position. Requires the `topics` and `resume` features. */
  | { readonly command: 'AT'; readonly epoch: Epoch; readonly index: LogIndex }
  /** The failover addresses, nearest first, sent whenever they change. Requires the `servers` feature. */
  | { readonly command: 'SERVERS'; readonly servers: readonly Endpoint[] }
  /** A user has gone online or offline. Requires the `presence` feature; the `resume` feature adds the log position. */
  | {
      readonly command: 'PRESENCE'
      readonly username: string
      readonly online: boolean
      readonly timestamp: Timestamp
      readonly epoch?: Epoch
      readonly index?: LogIndex
    }
  /**
   * Replaces the list of online users from LOGIN_SUCCESS after a gap, a merge or an ACL change. Requires the `presence`
   * feature.
   */
  | {
      readonly command: 'ONLINE'
      readonly online: readonly string[]
      readonly onlineMore?: boolean
      readonly presenceDenied?: boolean
    }
  | { readonly command: 'PONG'; readonly nonce?: number }
  /** A liveness check after a long silence. Sent to clients that use at least one feature. */
  | { readonly command: 'PING' }
  /**
   * More of an incomplete line has arrived. `id` is the last message that has arrived whole, or 0. Requires the
   * `progress` feature.
   */
  | { readonly command: 'PROGRESS'; readonly id: number }

export interface ActivityBroadcast {
  readonly command: 'ACTIVITY_BROADCAST'
  /** The message was published to replace or clear its topic's retained message. Requires the `resume` feature. */
  readonly retain?: 'keep' | 'clear'
  /** The published JSON object, with `authenticated_user` set by the server. */
  readonly activity: Activity
  /** The message's topic; absent for a broadcast to all clients. Requires the `topics` feature. */
  readonly topic?: string
  /** The message predates the subscription, and is part of a replay. */
  readonly replayed?: boolean
  /** The message predates the subscription, and is its topic's retained message. */
  readonly retained?: boolean
  /** The message belongs to the page that the next HISTORY_END ends, and does not count against `window`. */
  readonly history?: boolean
  /** The message is a consumer group job, announced by JOBS. */
  readonly job?: boolean
  /** This field and the next four are sent with the feature `resume`. */
  readonly epoch?: Epoch
  readonly index?: LogIndex
  readonly timestamp?: Timestamp
  readonly publisher?: PublisherId
  /** The publisher's own number of this activity: `id` of its ACTIVITY_MESSAGE. */
  readonly n?: number
}

export const anonymous = 'anonymous'
