/**
 * The events that the broker sends to a client. The client's protocol adapter decides whether and how to encode them.
 */
import type * as Jwp from '@jwp/protocol'
import type { Epoch, LogIndex } from '@jwp/protocol'

/** What was refused. `identity`: the client may not act as this user or session. `connection`: it cannot continue. */
export type RefusedRequest =
  | { request: 'login' | 'registration' | 'renewal' | 'password change' | 'identity' | 'connection' }
  | { request: 'history' | 'membership' | 'room'; id: number }

type Position = { epoch: Epoch; index: LogIndex }
type Filters = readonly string[]
type Cursors = readonly (readonly [filter: string, index: LogIndex])[]
type OnlineUsers = { online: readonly string[]; onlineMore?: boolean; presenceDenied?: boolean }

/** The optional parts depend on the client's features. */
interface LoggedIn extends Partial<OnlineUsers> {
  strict?: boolean
  info: string
  username?: string
  ticket?: string
  expiresInMs?: number
  silenceLimitMs?: number
  features?: readonly Jwp.Feature[]
  version?: number
  session?: Jwp.SessionToken
  publisher?: Jwp.PublisherId
  /** The next sequence number. */
  expect?: number
  places?: readonly Jwp.MessagePlace[]
  /** Delivery starts after this index. */
  at?: LogIndex
  lineage?: Jwp.Lineage
  servers?: readonly Jwp.Endpoint[]
  missed?: number
  missedAfter?: LogIndex
  durable?: Filters
  cursors?: Cursors
}

/** The filters apply, or cease to, after `index`. */
export interface SubscriptionChange {
  filters: Filters
  epoch?: Epoch
  index: LogIndex
  id?: number
  denied?: Filters
  why?: string
  reason?: 'no-room'
  durable?: boolean
  startsAfter?: LogIndex
  cursors?: Cursors
  replay?: boolean
  missed?: number
  info?: string
}

/** The notices that a delivery stream carries between messages. */
export type StreamNotice =
  | ({ type: 'epoch-started' | 'position-reached' } & Position)
  | ({
      type: 'presence-changed'
      username: string
      online: boolean
      timestamp: Jwp.Timestamp
    } & Partial<Position>)
  | ({ type: 'online-users' } & OnlineUsers)
  | { type: 'retained-removed'; topic: string; timestamp: Jwp.Timestamp; cause: 'expired' | 'cleared' }
  | { type: 'retained-stale'; cause: 'purged' | 'skipped' }
  | { type: 'jobs-assigned'; id: number; first: number; count: number; attempt: number; lease?: string }

export type ClientEvent = Readonly<
  | StreamNotice
  | ({ type: 'refused' } & RefusedRequest & Jwp.Refusal)
  | ({ type: 'logged-in' } & LoggedIn)
  | { type: 'logged-out' }
  | { type: 'login-renewed'; expiresInMs?: number }
  | { type: 'registered' | 'password-changed'; info: string; ticket?: string }
  | { type: 'redirected'; to: Pick<Jwp.Address, 'host' | 'port'> }
  | { type: 'servers-changed'; servers: readonly Jwp.Endpoint[] }
  | { type: 'acknowledged'; id: number; level: Jwp.AckLevel; places?: readonly Jwp.MessagePlace[] }
  | { type: 'message-rejected'; id?: number; reason: Jwp.NotPublishedReason; info: string }
  | ({ type: 'subscribed' | 'unsubscribed' } & SubscriptionChange)
  | { type: 'replay-ended'; filters: Filters; id?: number; missed?: number }
  | { type: 'page-ended'; id: number; before: string; after: string; more: boolean; gap?: Jwp.HistoryGap }
  | { type: 'retained-ended'; id: number; absent: readonly string[] }
  | { type: 'gap'; from: LogIndex; to: LogIndex; missed: number; lineage: Jwp.Lineage }
  | { type: 'group-joined' | 'group-left' | 'room-updated'; id: number }
  | { type: 'rooms-reset' }
  | { type: 'jobs-missed'; id: number; total: number; known: number }
  | { type: 'ping' | 'pong'; nonce?: number }
  | { type: 'upload-progressed'; id: number }
>
