/** The commands that a protocol adapter sends to the broker on behalf of a client. */
import type { LogIndex, MessageMeta, ReplayStart } from '@jwp/protocol'
import type { MessageProperties } from '@jwp/protocol/internal'
import type { ClientState } from './client-state.js'
import type { LoginCredentials, LoginRequest } from './login-request.js'
import type { Decoded } from './invalid-command.js'

/** A value for `Message.replaces` that matches any retained message, but fails if the topic has none. */
export const anyRetained = -1

export interface Message {
  /** The members of a JSON object in UTF-8, without its braces; with `isRaw`, any bytes. */
  readonly payload: Uint8Array
  readonly isRaw?: boolean
  /** Metadata to store beside a raw payload. Used only with `isRaw`. */
  readonly meta?: MessageMeta
  /** The properties from a JSON client. MQTT properties arrive already encoded, in `meta`. */
  readonly properties?: MessageProperties | undefined
  /** For a request message, how much longer the caller will wait for a reply. */
  readonly timeoutMs?: number | undefined
  /** Compare-and-set: the timestamp that the topic's retained message must have; 0: there must be none. */
  readonly replaces?: number | undefined
  /** The expiry interval from a JSON or HTTP client. An MQTT client's interval arrives in `meta`. */
  readonly expirySeconds?: number | undefined
  /** The topic, or undefined for a broadcast. */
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
  /** How long the member may hold a job. If absent, jobs never time out. */
  readonly leaseMs?: number | undefined
  /**
   * Lets a group member resume after reconnecting. `number` identifies the member within its session, and `generation`
   * orders its successive joins.
   */
  readonly consumer?: { readonly number: number; readonly generation: number } | undefined
  /**
   * For a member that reconnects, the most jobs of its previous membership to hand back to it before the join is
   * confirmed.
   */
  readonly resumes?: number | undefined
}

/** A request to join a room, to change a member's state, or to leave. */
export interface RoomRequest {
  readonly room: string
  /** The member's state, encoded like `Message.payload`, or undefined to leave the room. */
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
      /** The request id, which the responses echo. */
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
      /**
       * The answer must wait until the client's own messages up to this sequence number are applied. The client may
       * still be resending them.
       */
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
      /** The durable filters whose confirmed position differs from `index`. */
      readonly cursors?: Decoded<readonly (readonly [filter: string, index: LogIndex, epoch?: unknown])[]>
    }
  /** Returns credit to the client's flow-control window. */
  | { readonly type: 'credit'; readonly count: number }
  | { readonly type: 'ping'; readonly nonce?: number }
  /** `impersonate`: the client tries to authenticate as a server. */
  | { readonly type: 'pong' | 'logout' | 'impersonate' }

/**
 * Decodes an input just before it runs, since a login queued before it determines the client's features.
 * @throws InvalidCommand
 */
export type Decoder<Input> = (input: Input, client: Pick<ClientState, 'certificate' | 'features'>) => Command

export type CommandOf<Type extends Command['type']> = Extract<Command, { readonly type: Type }>
