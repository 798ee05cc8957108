/**
 * The JSON-line protocol between clients and servers: the public ActivityStreamer commands and JWP's features.
 * These types describe well-formed lines; what arrives is `unknown` until the server's core has looked at it.
 */
import type { Endpoint } from './address.js'
import type { Epoch, LogIndex, PublisherId, SessionToken, Timestamp } from './ids.js'
import type { Lineage } from './lineage.js'
import type { RefusalCode } from './refusal-codes.js'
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
 * Where a replay starts: after a log position, at a time (Unix milliseconds), or with the last N matching activities,
 * optionally counted back from a position. Given both a time and a position, the earlier applies. A `cursor` beside a
 * time is the exact, exclusive start; older servers use the time.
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

/** The commands that a client sends. "With `x`" means that a field or command needs the feature or field `x`. */
export type ClientCommand =
  | {
      readonly command: 'LOGIN'
      /** `anonymous` needs no password. May be omitted with a `token`, which identifies the user. */
      readonly username?: string
      readonly secret?: string | null
      /** Replaces the password when authentication is external. */
      readonly token?: string
      /** A provider's cached answer serves this login only if it is younger than this. */
      readonly maxAgeMs?: number
      /** With the secret: the last ticket that a server has issued for it. Any server then skips the password hash. */
      readonly ticket?: string
      readonly features?: readonly Feature[]
      /** With any feature: the protocol versions that the client supports (default: version 1). */
      readonly versions?: VersionRange
      /** With the feature `ack`: when messages are acknowledged (default: `logged`). */
      readonly ackLevel?: AckLevel
      /** With the feature `resume`: the session to continue. */
      readonly resume?: Resume
      /**
       * With `ack` and `places`: the client knows the log positions of its messages up to this id (default: all logged
       * ones).
       */
      readonly placedUpTo?: number
      /**
       * With `ack` or `resume`: an id for the process that holds the session, different for each process that may
       * resume it.
       */
      readonly holder?: string
      /** With `topics`: filters to subscribe to from the start of delivery. */
      readonly subscribe?: readonly string[]
      /**
       * With `cursors`: the durable filters in `subscribe` that earlier runs have handled beyond the resumed position.
       */
      readonly cursors?: readonly (readonly [filter: string, index: LogIndex])[]
      /** With `topics`: whether the client receives messages without a topic (default: true). */
      readonly broadcasts?: boolean
      /** With `topics`: the device whose backlog to use. By default, the one that the user's unnamed devices share. */
      readonly device?: string
      /**
       * With `topics`: the most ACTIVITY_BROADCAST lines that may be sent without credit from RECEIVED (default:
       * unlimited).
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
  /** With `renewal`: extends a login that expires. The fields are those of LOGIN, for the same user. */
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
      /** With `ack`: the client's own counter, 1, 2, 3… */
      readonly id?: number
      /** With `topics`: only this topic's subscribers get the message. If absent, all clients do. */
      readonly topic?: string
      /** With a topic: store the message as the topic's retained message. An empty activity clears it. */
      readonly retain?: boolean
      /** With a topic: marks a request, which no responder gets later than this after its timestamp. */
      readonly timeoutMs?: number
      /** MQTT 5 message properties. They need the feature `properties` and a topic. */
      readonly properties?: MessageProperties
      /** With `retain`, `ack` and `places`, in strict mode: only if this is the retained message's cursor; null: if there is none. */
      readonly ifLast?: string | null
      /** With the feature `retained` and a topic: MQTT's Message Expiry Interval. */
      readonly expirySeconds?: number
    }
  /** With `raw` and `topics`: publishes any bytes. An empty payload clears a retained message. */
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
  /** With `refusals` and `ack`: gives up a message id, in response to NOT_PUBLISHED. */
  | { readonly command: 'WITHDRAW'; readonly id: number }
  /** With `topics`. Answered by SUBSCRIBED, and by REPLAYED after any retained or replayed messages. */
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
  /** With `topics`. Answered by UNSUBSCRIBED. */
  | { readonly command: 'UNSUBSCRIBE'; readonly filters: readonly string[] }
  /** With `history`. Answered by the page's messages, oldest first, and HISTORY_END; or by HISTORY_FAILED. */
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
   * With `retained`. Answered by the topic's retained message, if any, and RETAINED_END; or by HISTORY_FAILED. The server
   * first waits for this session's messages up to `afterId`.
   */
  | {
      readonly command: 'READ_RETAINED'
      readonly id: number
      readonly topic: string
      readonly afterId?: number
    }
  /** With `retained`: asks which of these topics have no retained message. Answered by RETAINED_END or HISTORY_FAILED. */
  | { readonly command: 'CHECK_RETAINED'; readonly id: number; readonly topics: readonly string[] }
  /**
   * With `groups`: joins a consumer group until UNCONSUME or the end of the connection. Answered by CONSUMING or
   * CONSUME_FAILED. Repeated with the same id, it changes only `concurrency`; 0 stops new jobs.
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
      /** A group that only such members have joined ends 10 s after the last one has left. */
      readonly transient?: boolean
      /**
       * The client's number for this member within its session. A CONSUME that repeats it with a higher `id`, at any
       * server, takes over the member's jobs.
       */
      readonly consumer?: number
      /** With `consumer`: up to this many of the member's unsettled jobs are delivered again before CONSUMING. */
      readonly resumes?: number
    }
  /** Ends jobs by their numbers, and renews the lease on all others. A returned job costs no attempt. */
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
   * With `rooms` and a session: joins the room of a topic, or changes the member's state. Answered by ROOM_UPDATED or
   * ROOM_FAILED. It must be repeated after each login.
   */
  | {
      readonly command: 'JOIN_ROOM'
      readonly id: number
      readonly topic: string
      readonly state?: unknown
      /** How long the member stays after its connection has dropped. */
      readonly graceMs?: number
    }
  | { readonly command: 'LEAVE_ROOM'; readonly id: number; readonly topic: string }
  /** With `window`: returns flow-control credit for this many ACTIVITY_BROADCAST lines. */
  | { readonly command: 'RECEIVED'; readonly count: number }
  /** With `resume`: everything up to `index`, which is of this `epoch`, has been handled. */
  | {
      readonly command: 'DELIVERED'
      readonly index: LogIndex
      readonly epoch?: Epoch
      /** With `cursors`: durable filters that are at another position. One beyond `index` needs its epoch. */
      readonly cursors?: readonly (readonly [filter: string, index: LogIndex, epoch?: Epoch])[]
    }
  /** With any feature: answered by PONG. */
  | { readonly command: 'PING'; readonly nonce?: number }
  /** With any feature: the answer to the server's PING. */
  | { readonly command: 'PONG'; readonly nonce?: number }
  | { readonly command: 'INVALID_MESSAGE'; readonly info?: string }

/** What a server sends to a client. Refusals of releases up to cc1a9ffd have no `code`. */
export type ServerCommand =
  | {
      readonly command: 'LOGIN_SUCCESS'
      readonly info: string
      /** With external authentication: the user's name in this cluster. */
      readonly username?: string
      readonly features?: readonly Feature[]
      /** With `tickets`, for a registered user: opaque, and as confidential as the secret. */
      readonly ticket?: string
      /** With `renewal`: the login expires after this time, unless it is renewed. */
      readonly expiresInMs?: number
      /** With any feature: the cluster is in strict mode, and so supports `ifLast`. */
      readonly strict?: boolean
      /** With any feature: the version of the protocol that is spoken. */
      readonly version?: number
      /** With `ack` or `resume`: the secret session token. */
      readonly session?: SessionToken
      /** The client's publisher id: the public session id, plus a suffix if it named a `holder`. */
      readonly publisher?: PublisherId
      /** The next message id that the server expects. All lower ones are logged. */
      readonly expect?: number
      /** With `places`: the known log positions of the messages after `placedUpTo` and below `expect`. */
      readonly places?: readonly MessagePlace[]
      /** With `resume`: delivery starts after this index. */
      readonly at?: LogIndex
      /** With `resume`: the log up to `at`. */
      readonly lineage?: Lineage
      /** With the feature `servers`: the failover addresses. */
      readonly servers?: readonly Endpoint[]
      /** With `presence`: the users that are online anywhere in the cluster. */
      readonly online?: readonly string[]
      /** The `online` list is truncated. */
      readonly onlineMore?: boolean
      /** The ACLs deny presence: the list is empty, with `onlineMore`, until ONLINE brings one. */
      readonly presenceDenied?: boolean
      /** Activities of this user's backlog that are no longer kept. */
      readonly missed?: number
      /** With `topics` and `device`: the device's durable filters, if any. They are already active. */
      readonly durable?: readonly string[]
      /** With `cursors`: durable filters with a position of their own. What lies between it and `at` needs a replay. */
      readonly cursors?: readonly (readonly [filter: string, index: LogIndex])[]
      /** With `cursors` and `missed`: the loss lies between this index and `at`. What is before it may still be kept. */
      readonly missedAfter?: LogIndex
    }
  | { readonly command: 'LOGIN_FAILED'; readonly info: string; readonly code?: RefusalCode }
  /** With `logout`: what the client has confirmed is committed. */
  | { readonly command: 'LOGOUT_SUCCESS' }
  | { readonly command: 'REDIRECT'; readonly hostname: string; readonly port: number | string }
  | { readonly command: 'REGISTER_SUCCESS'; readonly info: string }
  | { readonly command: 'REGISTER_FAILED'; readonly info: string; readonly code?: RefusalCode }
  | { readonly command: 'RENEW_SUCCESS'; readonly expiresInMs?: number }
  /** The login continues until it expires. */
  | { readonly command: 'RENEW_FAILED'; readonly info: string; readonly code?: RefusalCode }
  /** With `tickets`: the ticket of the new secret. */
  | { readonly command: 'PASSWD_SUCCESS'; readonly info: string; readonly ticket?: string }
  /** Unless the code is `outcome-unknown`, the old password stays valid. */
  | { readonly command: 'PASSWD_FAILED'; readonly info: string; readonly code?: RefusalCode }
  | { readonly command: 'AUTHENTICATION_FAIL'; readonly info: string; readonly code?: RefusalCode }
  | { readonly command: 'INVALID_MESSAGE'; readonly info: string; readonly code?: RefusalCode }
  | ActivityBroadcast
  /** With `ack`, cumulative: every id up to this one has reached `level`. */
  | {
      readonly command: 'ACTIVITY_ACK'
      readonly id: number
      readonly level: AckLevel
      /** With `places`: the known log positions of the newly acknowledged messages. */
      readonly places?: readonly MessagePlace[]
    }
  /** With `refusals`: the server has refused one message, and the connection stays open. */
  | {
      readonly command: 'NOT_PUBLISHED'
      /** With `ack`: the refused message's id. Later messages wait until it is withdrawn. */
      readonly id?: number
      readonly reason: NotPublishedReason
      readonly info: string
    }
  /**
   * With `resume`: the entry at `index` belongs to `epoch`. The client truncates its lineage to `index - 1`, extends
   * its last pair to that index, and adds `[epoch, index]`.
   */
  | { readonly command: 'EPOCH'; readonly epoch: Epoch; readonly index: LogIndex }
  /**
   * With `resume`: the client has missed the entries from `from` to `to`, which are no longer stored. `missed` counts
   * the activities among them. `lineage` describes the log up to `to`, the client's new position.
   */
  | {
      readonly command: 'GAP'
      readonly from: LogIndex
      readonly to: LogIndex
      readonly missed: number
      readonly lineage: Lineage
    }
  /** With `topics`: these filters start or stop applying after this log position. */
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
      /** In SUBSCRIBED: new durable filters start after this index, the device's cursor, which is beyond `index`. */
      readonly startsAfter?: LogIndex
      /** With `cursors`: the filters that another connection of the device created earlier, each with its position. */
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
  /** With `topics`: the replay has ended, and further messages for these filters are live. */
  | {
      readonly command: 'REPLAYED'
      readonly filters: readonly string[]
      /** The `id` of the SUBSCRIBE command. */
      readonly id?: number
      /** How many activities, of any topic, were dropped during the replay. */
      readonly missed?: number
    }
  /** Directly follows a page's messages. `more`: there are further ones in the direction of the request. */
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
  /** With `retained`, in log order: the retained message with this timestamp was removed, but not by a message. */
  | {
      readonly command: 'RETAINED_REMOVED'
      readonly topic: string
      readonly timestamp: Timestamp
      readonly cause: 'expired' | 'cleared'
    }
  /** With `retained`: some topics were `purged`, or the stream may have `skipped` changes of retained messages. */
  | { readonly command: 'RETAINED_STALE'; readonly cause: 'purged' | 'skipped' }
  | { readonly command: 'CONSUMING' | 'UNCONSUMED'; readonly id: number }
  /** The membership was refused or has ended. With a temporary code, the client may join again. */
  | {
      readonly command: 'CONSUME_FAILED'
      readonly id: number
      readonly info: string
      readonly code: RefusalCode
    }
  /** Directly precedes `count` messages marked `job`, which have the numbers from `first` on. They are outside the stream. */
  | {
      readonly command: 'JOBS'
      readonly id: number
      readonly first: number
      readonly count: number
      readonly attempt: number
      /** With `consumer`. A job that comes again under the same lease is the same run, not a new one. */
      readonly lease?: string
    }
  /** With `consumer`: the group has missed up to `total` jobs. Earlier members were told of `known` of them. */
  | { readonly command: 'JOBS_MISSED'; readonly id: number; readonly total: number; readonly known: number }
  /** This JOIN_ROOM or LEAVE_ROOM is committed. Earlier ones for the same topic get no answer of their own. */
  | { readonly command: 'ROOM_UPDATED'; readonly id: number }
  /** The request was refused. After ROOM_UPDATED with the same id: the membership has ended. */
  | {
      readonly command: 'ROOM_FAILED'
      readonly id: number
      readonly info: string
      readonly code: RefusalCode
    }
  /** With `rooms`: a merge has changed members without a message. Subscribe again to get the current ones. */
  | { readonly command: 'ROOMS_RESET' }
  /** With `topics` and `resume`: the client has been sent all its messages up to this log position. */
  | { readonly command: 'AT'; readonly epoch: Epoch; readonly index: LogIndex }
  /** With `servers`, on change: where to go when this server dies, nearest first. */
  | { readonly command: 'SERVERS'; readonly servers: readonly Endpoint[] }
  /** With `presence`: a user has gone online or offline. With `resume`, it includes the log position. */
  | {
      readonly command: 'PRESENCE'
      readonly username: string
      readonly online: boolean
      readonly timestamp: Timestamp
      readonly epoch?: Epoch
      readonly index?: LogIndex
    }
  /** With `presence`: the users connected now, after a gap, a merge or an ACL change. Like the list in LOGIN_SUCCESS. */
  | {
      readonly command: 'ONLINE'
      readonly online: readonly string[]
      readonly onlineMore?: boolean
      readonly presenceDenied?: boolean
    }
  | { readonly command: 'PONG'; readonly nonce?: number }
  /** With any feature: a liveness check after a long silence. */
  | { readonly command: 'PING' }

export interface ActivityBroadcast {
  readonly command: 'ACTIVITY_BROADCAST'
  /** With `resume`: the message was published to replace or clear its topic's retained message. */
  readonly retain?: 'keep' | 'clear'
  /** With `authenticated_user` set by the server. */
  readonly activity: Activity
  /** With `topics`: the message's topic; absent for a broadcast to all clients. */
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
