/** What the operator API answers about clients, topics and messages. `docs/reference/operator-api.yaml` describes the routes. */
import type { DeadLetter } from './groups.js'

/** `json`: JSON lines over TCP or WebSocket, as the library speaks them. `http`: a publisher or a history request. */
export const clientProtocols = ['mqtt', 'json', 'sse', 'http'] as const
export type ClientProtocol = (typeof clientProtocols)[number]

export const clientSorts = [
  'id',
  'user',
  'address',
  'server',
  'age',
  'subscriptions',
  'in-flight',
  'lag',
] as const
export type ClientSort = (typeof clientSorts)[number]

export const topicSorts = ['topic', 'messages', 'bytes', 'last'] as const
export type TopicSort = (typeof topicSorts)[number]

export const pageLimits = { default: 100, max: 1_000 } as const

/** Why a connection ends, with its description for operators. A newer server may log other reasons. */
export const disconnectReasons = {
  normal: 'the client disconnected normally',
  'connection-closed': 'the connection closed without a DISCONNECT or logout',
  'client-error': 'the client disconnected with an error code',
  'keep-alive-timeout': 'the client was silent for longer than its keep-alive allows',
  'taken-over': 'another connection took over its session',
  kicked: 'an operator kicked it',
  banned: 'its user was banned',
  'account-deleted': 'its account was deleted',
  'login-ended': 'its login expired or became invalid',
  'session-deleted': 'its session or consumer group was deleted',
  'protocol-error': 'the client violated the protocol',
  'quota-exceeded': 'it exceeded a quota',
  'messages-missed': 'messages for it were past their retention',
  moved: 'it was redirected to another server',
  'server-shutdown': 'its server was drained or shut down',
  'server-unavailable': 'its server could not serve it',
  'server-lost': 'its server crashed or was partitioned',
  unknown: 'the reason is not known',
} as const
export type DisconnectReason = keyof typeof disconnectReasons

export const describeDisconnect = (reason: string): string =>
  Object.hasOwn(disconnectReasons, reason) ? disconnectReasons[reason as DisconnectReason] : reason

/** Part of every cluster-wide response: the servers that did not answer, whose clients are therefore missing. */
export interface ClusterAnswer {
  readonly unanswered: readonly { readonly server: string; readonly reason: string }[]
}

export interface Paged {
  /** The number of matches on all pages. */
  readonly total: number
  /** The cursor of the next page; absent on the last one. */
  readonly next?: string | undefined
}

export interface ClientIdentity {
  /** Names this client in requests: its client id, or else its connection, or else its user. */
  readonly id: string
  /** The MQTT client id or the device name, abbreviated to 256 characters. */
  readonly clientId?: string | undefined
  /** The connection's id, unique in the cluster. Absent if the client is not connected. */
  readonly connection?: string | undefined
  /** The client's user. Absent until it has logged in. */
  readonly username?: string | undefined
  /** `unreachable`: the log says that it is connected to a server that did not answer. */
  readonly state: 'connecting' | 'connected' | 'offline' | 'unreachable'
  readonly protocol: ClientProtocol
  readonly address?: string | undefined
  readonly server?: string | undefined
  /** When it connected or went offline, in Unix milliseconds. */
  readonly sinceMs?: number | undefined
}

export interface ClientSummary extends ClientIdentity {
  readonly subscriptions: number
  /** Messages and jobs sent to the client and not yet acknowledged. */
  readonly inFlight: number
  /** Matching messages that have not been sent to the client yet. */
  readonly lag: number
  /** `lag` may include messages that the client will not get. */
  readonly isLagUpperBound?: boolean | undefined
  /**
   * This server has dropped messages from the client's backlog. Unless another server has them, an MQTT session then
   * ends.
   */
  readonly hasMissed?: boolean | undefined
}

export interface ClientPage extends Paged, ClusterAnswer {
  readonly clients: readonly ClientSummary[]
}

export interface SubscriptionReport {
  /** `$broadcast` stands for messages without a topic. */
  readonly filter: string
  /** The subscription's QoS. Present only for MQTT clients. */
  readonly qos?: number | undefined
  /** The subscription keeps messages while the client is offline. */
  readonly isDurable: boolean
  /** The consumer group that shares its messages. */
  readonly group?: string | undefined
  readonly noLocal?: boolean | undefined
}

export interface RefusedSubscription {
  readonly filter: string
  readonly reason: 'acl' | 'quota' | 'invalid'
}

/** A payload, or its beginning. */
export interface PayloadPreview {
  /** The size of the whole payload. */
  readonly bytes: number
  /** `hex` is used for a payload that is not printable UTF-8. */
  readonly encoding: 'text' | 'hex'
  readonly data: string
  readonly isTruncated: boolean
}

export interface Disconnection {
  /** A key of `disconnectReasons`. */
  readonly reason: string
  readonly info: string
  /** In Unix milliseconds. */
  readonly atMs: number
  readonly server: string
  readonly address?: string | undefined
}

export interface WillReport {
  readonly topic: string
  readonly payload: PayloadPreview
  readonly qos: number
  readonly retain: boolean
  readonly delayMs: number
}

export interface MqttReport {
  /** How long the session outlives a connection; 0: it is a clean session. */
  readonly expiryMs: number
  /** The MQTT version. This field and the following ones are absent while the client is not connected. */
  readonly version?: '3.1' | '3.1.1' | '5.0' | undefined
  readonly keepAliveSeconds?: number | undefined
  /** The largest packet that the client accepts. Absent if it has set no limit. */
  readonly maximumPacketSize?: number | undefined
}

export interface ClientDetail extends ClientSummary {
  /** At most 1,000 of its subscriptions. */
  readonly filters: readonly SubscriptionReport[]
  /** The last filters that this connection was refused. */
  readonly refused: readonly RefusedSubscription[]
  /** How many messages may be in flight. Absent: only its socket limits that. */
  readonly window?: number | undefined
  readonly mqtt?: MqttReport | undefined
  readonly will?: WillReport | undefined
  readonly lastDisconnect?: Disconnection | undefined
}

export interface DeliveryReason {
  readonly code:
    | 'subscribed'
    | 'shared'
    | 'connecting'
    | 'offline'
    | 'unreachable'
    | 'no-filter'
    | 'acl'
    | 'quota'
    | 'window-full'
    | 'socket-full'
    | 'messages-missed'
  readonly info: string
  /** The subscription that matches or was refused; with `no-filter`, the nearest one. */
  readonly filter?: string | undefined
  /** With `acl`: the rule that denies it. `who` is `login` for a rule that came with the client's credentials. */
  readonly rule?: { readonly who: string; readonly filter: string } | undefined
}

/** Whether a client would get a message that is published now. */
export interface DeliveryVerdict {
  /** `later`: it waits for the client. `maybe`: one member of a group gets it, or the client's server did not answer. */
  readonly verdict: 'yes' | 'later' | 'maybe' | 'no'
  /** The deciding reason comes first. */
  readonly reasons: readonly DeliveryReason[]
}

export interface ClientAnswer extends ClusterAnswer {
  readonly client: ClientDetail
}

export interface WhyAnswer extends ClientAnswer, DeliveryVerdict {
  readonly topic: string
}

export interface MessageReport {
  /** `$broadcast` for a message without a topic. */
  readonly topic: string
  /** In Unix milliseconds. */
  readonly atMs: number
  /** The message's history cursor. */
  readonly cursor: string
  readonly username: string
  readonly retain: boolean
  readonly payload: PayloadPreview
  readonly dead?: DeadLetter | undefined
}

export interface MessagePage {
  /** The page's messages, newest first. */
  readonly messages: readonly MessageReport[]
  /** Continues with older messages, as the parameter `before`. Absent: there are none. */
  readonly before?: string | undefined
  /** Polls for newer messages, as the parameter `after`. */
  readonly after: string
}

export interface TopicReport {
  readonly topic: string
  /** How many messages this server's history has for the topic, and their approximate stored size. */
  readonly messages: number
  readonly bytes: number
  readonly last?: MessageReport | undefined
  readonly retained?: MessageReport | undefined
  /** The topic's retention policy, or absent if the default retention applies. Limits that are not set are omitted. */
  readonly policy?:
    | {
        readonly filter: string
        readonly ageMs?: number | undefined
        readonly messages?: number | undefined
        readonly bytes?: number | undefined
      }
    | undefined
  /** Connected clients that subscribe to the topic and may read it, excluding group members. */
  readonly subscribers: number
  /** Offline MQTT sessions and devices for which its messages are kept. */
  readonly offlineSubscribers: number
  /** The consumer groups that read the topic. */
  readonly groups: readonly string[]
}

export interface TopicPage extends Paged, ClusterAnswer {
  readonly topics: readonly TopicReport[]
}

export interface TopicNode {
  /** The node's full topic path. */
  readonly path: string
  /** The number of topics under `path/`. */
  readonly below: number
  /** Absent if the path is only a prefix of other topics. */
  readonly topic?: TopicReport | undefined
}

/** One level of the topic tree. `total` counts the topics under the parent. */
export interface TopicLevel extends Paged, ClusterAnswer {
  readonly nodes: readonly TopicNode[]
}
