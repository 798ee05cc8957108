/** What a protocol adapter asks of the broker for a client. */
import type { LogIndex, ReplayStart } from '@jwp/protocol'
import type { LoginCredentials, LoginRequest } from './accounts/login-request.js'
import type { Wish } from './groups/membership.js'
import type { Outcome } from './groups/rows.js'
import type { Decoded } from './invalid-command.js'

export interface Message {
  /** The members of a JSON object in UTF-8, without its braces; with `isRaw`, any bytes. */
  readonly payload: Uint8Array
  readonly isRaw?: boolean
  /** Undefined: a broadcast. */
  readonly topic: string | undefined
  readonly isRetained: boolean
}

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
  /** Joins a consumer group, or changes the capacity of the membership with this id. */
  | { readonly type: 'consume'; readonly id: number; readonly wish: Decoded<Wish> }
  /** Job numbers by outcome. */
  | ({ readonly type: 'settle'; readonly id: number } & Readonly<Record<Outcome, readonly number[]>>)
  | { readonly type: 'unconsume'; readonly id: number }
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

export type CommandOf<Type extends Command['type']> = Extract<Command, { readonly type: Type }>
