/** What a protocol adapter asks of the broker for a client. */
import type { LogIndex, MessageMeta, ReplayStart } from '@jwp/protocol'
import type { MessageProperties } from '@jwp/protocol/internal'
import type { ClientState } from './client-state.js'
import type { LoginCredentials, LoginRequest } from './login-request.js'
import type { Decoded } from './invalid-command.js'

/** As `Message.replaces`: the topic must have a retained message, whichever it is. */
export const anyRetained = -1

export interface Message {
  /** The members of a JSON object in UTF-8, without its braces; with `isRaw`, any bytes. */
  readonly payload: Uint8Array
  readonly isRaw?: boolean
  /** With `isRaw`: stored beside the payload. */
  readonly meta?: MessageMeta
  /** Those of a JSON client. MQTT's arrive encoded, in `meta`. */
  readonly properties?: MessageProperties | undefined
  /** A request: how long its caller still waits. */
  readonly timeoutMs?: number | undefined
  /** Compare-and-set: the timestamp that the topic's retained message must have; 0: there must be none. */
  readonly replaces?: number | undefined
  /** That of a JSON or HTTP client. MQTT's arrives in `meta`. */
  readonly expirySeconds?: number | undefined
  /** Undefined: a broadcast. */
  readonly topic: string | undefined
  readonly isRetained: boolean
}

/** A request to join a consumer group. */
export interface ConsumeRequest {
  readonly name: string
  readonly filter: string
  readonly lifetime: 'durable' | 'shared' | 'transient'
  readonly capacity: number
  readonly maxAttempts?: number | undefined
  readonly backoffMs?: number | undefined
  /** Absent: its jobs never time out. */
  readonly leaseMs?: number | undefined
  /** Names the member within its session, and orders its memberships. Absent: it cannot resume. */
  readonly consumer?: { readonly number: number; readonly generation: number } | undefined
  /** How many jobs of an earlier membership it takes back before it is confirmed. */
  readonly resumes?: number | undefined
}

/** A request to join a room, to change a member's state, or to leave. */
export interface RoomRequest {
  readonly room: string
  /** As `Message.payload`. Undefined: it leaves. */
  readonly payload: Uint8Array | undefined
}

export const outcomes = ['done', 'failed', 'returned'] as const
export type Outcome = (typeof outcomes)[number]

export type Command =
  | { readonly type: 'login'; readonly request: LoginRequest }
  | { readonly type: 'renew'; readonly credentials: Decoded<LoginCredentials> }
  | { readonly type: 'register'; readonly credentials: Decoded<Omit<LoginCredentials, 'token'>> }
  | {
      readonly type: 'change-password'
      readonly passwords: Decoded<{ readonly next: string; readonly current: string | undefined }>
    }
  | {
      readonly type: 'publish'
      /** The publisher's sequence number, required with `numbersMessages`. */
      readonly id: number | undefined
      readonly message: Decoded<Message>
      /** Credentials that the client repeats with the message. */
      readonly username?: string | undefined
      readonly secret?: Decoded<string | undefined>
    }
  /** No message will come under this sequence number. */
  | { readonly type: 'withdraw'; readonly id: number | undefined }
  | {
      readonly type: 'subscribe'
      readonly filters: readonly string[]
      readonly from?: ReplayStart | undefined
      /** Repeated in the answers. */
      readonly id?: number | undefined
      readonly isDurable?: boolean
      readonly replaysBroadcasts?: boolean
    }
  | { readonly type: 'unsubscribe'; readonly filters: readonly string[] }
  /** One page of past messages. `before` and `after` are cursors, or times in Unix milliseconds. */
  | {
      readonly type: 'history'
      readonly id: number
      readonly filters: readonly string[]
      readonly broadcasts: boolean
      readonly before?: string | number | undefined
      readonly after?: string | number | undefined
      readonly limit?: number | undefined
    }
  /** Reads retained messages. With `isCheck`, it only asks which topics have none. */
  | {
      readonly type: 'retained'
      readonly id: number
      /** Topics, without wildcards. */
      readonly filters: readonly string[]
      readonly isCheck: boolean
      /** The answer must reflect the session's messages up to this number, which the client may still be resending. */
      readonly afterId?: number | undefined
    }
  /** Joins a consumer group, or changes the capacity of the membership with this id. */
  | { readonly type: 'consume'; readonly id: number; readonly request: Decoded<ConsumeRequest> }
  /** Job numbers by outcome. */
  | ({ readonly type: 'settle'; readonly id: number; readonly error?: string | undefined } & Readonly<
      Record<Outcome, readonly number[]>
    >)
  | { readonly type: 'unconsume'; readonly id: number }
  | { readonly type: 'room'; readonly id: number; readonly request: Decoded<RoomRequest> }
  /** The client has handled everything up to this position. */
  | {
      readonly type: 'confirm'
      readonly index: LogIndex
      readonly epoch: string | undefined
      /** Durable filters that are at another position. */
      readonly cursors?: Decoded<readonly (readonly [filter: string, index: LogIndex, epoch?: unknown])[]>
    }
  /** Returns credit to the client's flow-control window. */
  | { readonly type: 'credit'; readonly count: number }
  | { readonly type: 'ping'; readonly nonce?: number }
  /** `impersonate`: the client tries to authenticate as a server. */
  | { readonly type: 'pong' | 'logout' | 'impersonate' }

/**
 * Called just before the input runs, since an earlier login decides the features.
 * @throws InvalidCommand
 */
export type Decoder<Input> = (input: Input, client: Pick<ClientState, 'certificate' | 'features'>) => Command

export type CommandOf<Type extends Command['type']> = Extract<Command, { readonly type: Type }>
