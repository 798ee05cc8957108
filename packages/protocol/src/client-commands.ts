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

/** What a client must show to go on with its session somewhere else. */
export interface Resume {
  /** The secret half, from LOGIN_SUCCESS. */
  readonly session: SessionToken
  /** From LOGIN_SUCCESS: the public half, with the mark of a holder if it had one. */
  readonly publisher: PublisherId
  /** What the client has seen. Missing: what it has confirmed with DELIVERED, as far as the asked server knows. */
  readonly lineage: Lineage | undefined
}

/** Where messages of one session stand in the log: one after the other, as their ids do, with timestamps that rise by one. */
export interface MessagePlace {
  /** Of the first of them. */
  readonly id: number
  readonly count: number
  readonly epoch: Epoch
  readonly index: LogIndex
  readonly timestamp: Timestamp
  /** Their `ifLast` did not hold, so no subscriber gets them. */
  readonly conflict?: boolean
  /** With `conflict`: the cursor of the topic's retained message, or null if it has none. */
  readonly current?: string | null
}

export type Activity = Readonly<Record<string, unknown>>

/**
 * Where a replay begins: after a place of the log; with what was ordered at a time or later (Unix milliseconds); or
 * with the last so many activities that match, of all or of those up to a place. With a time and a place: at what comes
 * first. A `cursor` beside a time is the exact start, exclusive; older servers go by the time.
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

/** What a client may say. */
export type ClientCommand =
  | {
      readonly command: 'LOGIN'
      /** `anonymous` needs no secret. Absent with a `token`: that tells. */
      readonly username?: string
      readonly secret?: string | null
      /** In place of a secret, where accounts are kept outside of the network. */
      readonly token?: string
      /** A provider's cached answer serves this login only if it is younger than this. */
      readonly maxAgeMs?: number
      /** With the secret: the last ticket that a server has issued for it. Any server then skips the password hash. */
      readonly ticket?: string
      readonly features?: readonly Feature[]
      /** With any feature: what the client can speak; absent: version 1. */
      readonly versions?: VersionRange
      /** With `ack`; default `logged`. */
      readonly ackLevel?: AckLevel
      /** With `resume`. */
      readonly resume?: Resume
      /** With `ack` and `places`: of own messages up to this id the places are known (default: of all that are logged). */
      readonly placedUpTo?: number
      /** With `ack` or `resume`: the holder of the session, a different text for each program that may hold it. */
      readonly holder?: string
      /** With `topics`: filters of the topics that the client takes from where delivery begins. */
      readonly subscribe?: readonly string[]
      /** With `cursors`: of these, the durable ones that earlier runs have handled beyond the resumed position. */
      readonly cursors?: readonly (readonly [filter: string, index: LogIndex])[]
      /** With `topics`: whether it takes what has no topic (default: true). */
      readonly broadcasts?: boolean
      /** With `topics`: what is owed belongs to this device of the user (default: none, and all without one share it). */
      readonly device?: string
      /** With `topics`: so many lines of ACTIVITY_BROADCAST may be on their way that were not returned (default: any). */
      readonly window?: number
    }
  | {
      readonly command: 'REGISTER'
      readonly username: string
      readonly secret: string
      readonly features?: readonly Feature[]
    }
  /** Of a user who is logged in: from a place of the log on, the new secret counts. */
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
      /** With `topics`: who takes this topic gets it; absent: all do. */
      readonly topic?: string
      /** With a topic: it is kept as the last one, for who comes later. One without members clears what was kept. */
      readonly retain?: boolean
      /** With a topic: it is a request, and no responder gets it later than this after its timestamp. */
      readonly timeoutMs?: number
      /** With the feature `properties` and a topic. */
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
      /** These two need the feature `retained`. */
      readonly ifLast?: string | null
      readonly expirySeconds?: number
    }
  /** With `refusals` and `ack`: no message comes under this number. The answer to NOT_PUBLISHED. */
  | { readonly command: 'WITHDRAW'; readonly id: number }
  /** With `topics`. Answered by SUBSCRIBED, and REPLAYED if something is to come before what is new. */
  | {
      readonly command: 'SUBSCRIBE'
      readonly filters: readonly string[]
      /** They are the device's, and hold until it says UNSUBSCRIBE, also while it is away (default: false). */
      readonly durable?: boolean
      /** Also what was said before, as far as it is kept (default: what is retained alone). */
      readonly from?: ReplayStart
      /** With `from`: also what has no topic (default: false). */
      readonly broadcasts?: boolean
      /** Any number: SUBSCRIBED and REPLAYED have it, too. */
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
      /** These two belong to the group: the last member that names one sets it. */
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
      /** With `consumer`: up to so many of the jobs that it still holds are delivered again before CONSUMING. */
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
  /** With `window`: so many lines of ACTIVITY_BROADCAST are returned. */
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
      /** Where accounts are kept outside of the network: the name that the user has here. */
      readonly username?: string
      readonly features?: readonly Feature[]
      /** With `tickets`, for a registered user: opaque, and as confidential as the secret. */
      readonly ticket?: string
      /** With `renewal`: the login expires after this time, unless it is renewed. */
      readonly expiresInMs?: number
      /** With any feature: the cluster is in strict mode, and so takes `ifLast`. */
      readonly strict?: boolean
      /** With any feature: the version of the protocol that is spoken. */
      readonly version?: number
      /** With `ack` or `resume`: this session's secret half… */
      readonly session?: SessionToken
      /** …the publisher of what this client sends: its public half, with the mark of its holder if it names one… */
      readonly publisher?: PublisherId
      /** …and the `id` that the server waits for: all below are logged. */
      readonly expect?: number
      /** With `places`: of the messages after `placedUpTo` and below `expect`, as far as the server knows. */
      readonly places?: readonly MessagePlace[]
      /** With `resume`: delivery starts after this index. */
      readonly at?: LogIndex
      /** With `resume`: the log up to `at`. */
      readonly lineage?: Lineage
      /** With `servers`. */
      readonly servers?: readonly Endpoint[]
      /** With `presence`: users that are connected somewhere… */
      readonly online?: readonly string[]
      /** …and there are more than are listed. */
      readonly onlineMore?: boolean
      /** The ACLs deny presence: the list is empty, with `onlineMore`, until ONLINE brings one. */
      readonly presenceDenied?: boolean
      /** Activities of this user's backlog that are no longer kept. */
      readonly missed?: number
      /** With `topics` and `device`: the durable filters of the device, if it has any. They hold. */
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
      /** With `places`: of the messages that are acknowledged here and were not before, as far as the server knows. */
      readonly places?: readonly MessagePlace[]
    }
  /** With `refusals`: this server has not published a message, and takes further ones. */
  | {
      readonly command: 'NOT_PUBLISHED'
      /** With `ack`: which one. Messages with higher numbers wait until it is withdrawn. */
      readonly id?: number
      readonly reason: NotPublishedReason
      readonly info: string
    }
  /**
   * With `resume`: the entry at `index` is of `epoch`. The client cuts its lineage to `index - 1`, extends its
   * last pair to that, and adds `[epoch, index]`.
   */
  | { readonly command: 'EPOCH'; readonly epoch: Epoch; readonly index: LogIndex }
  /** With `resume`: the entries from `from` to `to` are no longer kept; these the client has missed. */
  /** `missed`: how many activities these positions held. `lineage`: of the log up to `to`, where the client now stands. */
  | {
      readonly command: 'GAP'
      readonly from: LogIndex
      readonly to: LogIndex
      readonly missed: number
      readonly lineage: Lineage
    }
  /** With `topics`: these filters hold, or hold no longer, for what comes after this place. */
  | {
      readonly command: 'SUBSCRIBED' | 'UNSUBSCRIBED'
      readonly filters: readonly string[]
      /** Filters of SUBSCRIBE that do not hold: nothing that they match may be read, or `why` tells another reason. */
      readonly denied?: readonly string[]
      /** In UNSUBSCRIBED: the client has not asked for it, a permission was withdrawn. */
      readonly why?: string
      /** In SUBSCRIBED: a quota is why they are denied. */
      readonly reason?: 'no-room'
      /** In SUBSCRIBED: `filters` are durable. */
      readonly durable?: boolean
      /** In SUBSCRIBED: new durable filters start after this index, the device's cursor, which is beyond `index`. */
      readonly startsAfter?: LogIndex
      /** With `cursors`: the filters that another connection of the device created earlier, each with its position. */
      readonly cursors?: readonly (readonly [filter: string, index: LogIndex])[]
      readonly epoch?: Epoch
      readonly index: LogIndex
      /** As in SUBSCRIBE. */
      readonly id?: number
      /** What was retained, or is replayed, comes now, and then REPLAYED. */
      readonly replay?: boolean
      /** Of what `from` asks for so many activities are kept no longer: of all topics, so it is an upper bound. */
      readonly missed?: number
      /** What `from` asks for is not all here: why. */
      readonly info?: string
    }
  /** With `topics`: what comes now of these filters is new. */
  | {
      readonly command: 'REPLAYED'
      readonly filters: readonly string[]
      /** As in SUBSCRIBE. */
      readonly id?: number
      /** So many activities (of all topics) were dropped while this client was reading. */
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
  /** With `topics` and `resume`: up to this place there is nothing for this client but what it has got. */
  | { readonly command: 'AT'; readonly epoch: Epoch; readonly index: LogIndex }
  /** With `servers`, on change: where to go when this server dies, nearest first. */
  | { readonly command: 'SERVERS'; readonly servers: readonly Endpoint[] }
  /** With `presence`: a user has come, or gone. With `resume` also its log position. */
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
  /** With any feature, after a long silence: are you there? */
  | { readonly command: 'PING' }

export interface ActivityBroadcast {
  readonly command: 'ACTIVITY_BROADCAST'
  /** With `resume`: it was published to become its topic's retained message, or to clear it. */
  readonly retain?: 'keep' | 'clear'
  /** With `authenticated_user` set by the server. */
  readonly activity: Activity
  /** With `topics`; absent: it is for everybody. */
  readonly topic?: string
  /** It was said before the client subscribed: within the log that is kept… */
  readonly replayed?: boolean
  /** …or whenever it was, as the last one of its topic. */
  readonly retained?: boolean
  /** It belongs to the page that the next HISTORY_END ends, and does not count against `window`. */
  readonly history?: boolean
  /** It follows JOBS. */
  readonly job?: boolean
  /** These five with `resume`. */
  readonly epoch?: Epoch
  readonly index?: LogIndex
  readonly timestamp?: Timestamp
  readonly publisher?: PublisherId
  /** The publisher's own number of this activity: `id` of its ACTIVITY_MESSAGE. */
  readonly n?: number
}

export const anonymous = 'anonymous'
