/** All inputs to the client's state machine. */
import type { Activity, ClientCommand, Epoch, LinePosition, LogIndex, ReplayStart } from '@jwp/protocol'
import type { MessageProperties } from '@jwp/protocol/internal'

/** A caller-assigned, increasing number that identifies a published message in later effects. */
export type Ticket = number

export type HistoryRequest = Omit<Extract<ClientCommand, { command: 'HISTORY' }>, 'command'>

export interface ConsumeRequest {
  readonly group: string
  readonly filter: string
  readonly concurrency: number
  readonly leaseMs: number
  readonly maxAttempts?: number
  readonly backoffMs?: number
  readonly transient?: boolean
}

/** The outcome of a consumer's job handler. `membership` and `job` come from the `job` effect that started it. */
export interface JobResult {
  readonly membership: number
  readonly job: number
  readonly isDone: boolean
  /** What the handler has thrown. */
  readonly error?: string | undefined
}

/** `consumer` is a caller-assigned id. Each `start` is answered by `consumed`, unless the client stops first. */
export type ConsumerInput = { readonly type: 'consumer'; readonly consumer: number } & (
  | { readonly does: 'start'; readonly request: ConsumeRequest }
  | { readonly does: 'finish'; readonly results: readonly JobResult[] }
  | { readonly does: 'stop' }
)

/** Room presence. `watch` and `call` are caller-assigned ids. */
export type RoomInput = { readonly type: 'room'; readonly topic: string } & (
  | { readonly does: 'watch'; readonly watch: number }
  | { readonly does: 'unwatch' }
  /** `set` and `leave` are answered by `room-answered`, unless the client stops first. `state` is JSON. */
  | {
      readonly does: 'set'
      readonly call: number
      readonly state: string
      readonly graceMs?: number | undefined
    }
  | { readonly does: 'leave'; readonly call: number }
)

export type ClientInput =
  | ConsumerInput
  | RoomInput
  | { readonly type: 'start' }
  /** The time that `nextDeadlineMs` asked for has come. */
  | { readonly type: 'tick' }
  /** The last `dial` waits for a slow look-up of its host, or that wait has ended. */
  | { readonly type: 'resolving' | 'resolved' }
  /** The last `dial` has opened. */
  | { readonly type: 'connected' }
  | { readonly type: 'connect-failed'; readonly info: string }
  /** The connection was lost. Not sent after the core's own `disconnect` effect. */
  | { readonly type: 'disconnected'; readonly info?: string | undefined }
  /** A hint that servers may be reachable again, or that the process was suspended. It ends any reconnect backoff. */
  | { readonly type: 'way-back' }
  /** A hint that the network is gone. The client leaves its server unless that answers at once. */
  | { readonly type: 'offline' }
  /** The program may end without `close`, so what it has handled is confirmed now. */
  | { readonly type: 'leaving' }
  /** Part of a line has arrived. */
  | { readonly type: 'progress' }
  /** The shell has added this password, from the program's function, to the current LOGIN. */
  | { readonly type: 'secret-fetched'; readonly secret: string }
  /** The program's function has failed, so the shell cannot send the current LOGIN. */
  | { readonly type: 'credentials-failed'; readonly info: string }
  /** The shell will not send this many RENEW commands, since the program's function was too slow for them. */
  | { readonly type: 'renewals-withdrawn'; readonly count: number }
  /**
   * One parsed line from the server, which may be any JSON value. `bytes` is its length, used to bound the receive
   * queue.
   */
  | { readonly type: 'command'; readonly value: unknown; readonly bytes?: number }
  /**
   * A line that is too long or is invalid JSON. `place` is its activity's log position, recovered from the end of the
   * line.
   */
  | {
      readonly type: 'unreadable'
      readonly place: LinePosition | undefined
      readonly info: string
      readonly isHistory?: boolean
    }
  /** Answered by `history` with the same id, unless it is cancelled. */
  | { readonly type: 'history'; readonly request: HistoryRequest }
  /** Reads a retained message. It is answered and cancelled like `history`, and shares its ids. */
  | { readonly type: 'retained'; readonly id: number; readonly topic: string }
  | { readonly type: 'cancel-history'; readonly id: number }
  /** Without a `topic`, the message is broadcast to all clients. */
  | {
      readonly type: 'publish'
      readonly ticket: Ticket
      readonly activity: Activity
      readonly topic?: string | undefined
      /** Store the message as its topic's retained message (default: false). */
      readonly retain?: boolean
      /** The activity is `{ base64 }` and represents a binary payload. Requires a topic. */
      readonly isRaw?: boolean
      /** With `retain`, publish only if the current retained message has this cursor, or for null, if there is none. */
      readonly ifLast?: string | null | undefined
      /** MQTT's Message Expiry Interval. Requires a topic. */
      readonly expirySeconds?: number | undefined
      /** Marks the message as a request whose caller waits this long for a reply. Requires a topic. */
      readonly timeoutMs?: number | undefined
      /** Message properties, which the caller must not mutate afterwards. Requires a topic. */
      readonly properties?: MessageProperties | undefined
    }
  /** Filters are reference-counted: each `subscribe` is undone by one `unsubscribe` of the same filters. */
  | {
      readonly type: 'subscribe' | 'unsubscribe'
      readonly filters: readonly string[]
      /** For `subscribe`: the filters outlive this program, until the last `unsubscribe` (default: false). */
      readonly durable?: boolean
      /**
       * A caller-assigned subscription id. With an id, the subscription gets retained or replayed messages, then
       * `began`, then live messages. Without one, past messages are discarded.
       */
      readonly subscription?: number
      /** For `subscribe` with an id: where the replay starts (default: retained messages only). */
      readonly from?: ReplayStart | undefined
      /** For `subscribe`: filters inherited from an earlier process, whose messages the server already sends. */
      readonly ongoing?: readonly string[]
    }
  /** Precedes `subscribe`: that subscription is also told when a retained message that it has received is removed. */
  | { readonly type: 'watch-removals'; readonly subscription: number; readonly filters: readonly string[] }
  /** Changes the user's password. Answered by `secret-answered`. */
  | { readonly type: 'change-secret'; readonly secret: string; readonly newSecret: string }
  /** Renews the login with fresh credentials. Answered by `renewed`. */
  | { readonly type: 'renew'; readonly call: number }
  /**
   * The caller has stopped waiting for this publish. The core emits `failed` for it, unless it has already succeeded or
   * failed.
   */
  | { readonly type: 'give-up'; readonly ticket: Ticket; readonly info: string }
  /**
   * The program has handled the message at this position and all earlier ones. Cumulative, so it need not be sent per
   * message.
   */
  | {
      readonly type: 'handled'
      readonly epoch: Epoch
      readonly index: LogIndex
      /** With the `cursors` option, the one subscription that has handled the message. */
      readonly subscription?: number
    }
  /**
   * With the `cursors` option: `suspend` stops delivery to a durable subscription that is not being read, and `resume`
   * makes it catch up.
   */
  | { readonly type: 'suspend' | 'resume'; readonly subscription: number }
  /**
   * `paused` means that the receive queue is full. The core answers with `pause` and `resume`, as pending
   * acknowledgements allow.
   */
  | {
      readonly type: 'reading'
      readonly paused: boolean
      /**
       * The queue is full by count but not by bytes, so it can still buffer the messages that precede an awaited reply
       * or acknowledgement (default: false).
       */
      readonly hasReserve?: boolean
    }
  /** Whether the program awaits replies to requests, in which case it might not consume messages until they arrive. */
  | { readonly type: 'answers'; readonly areAwaited: boolean }
  /** `gracefully`: first wait until every message has settled. */
  | { readonly type: 'close'; readonly gracefully: boolean }
