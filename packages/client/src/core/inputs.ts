/** Every fact that can change a client's core. */
import type { Activity, ClientCommand, Epoch, LinePosition, LogIndex, ReplayStart } from '@jwp/protocol'
import type { MessageProperties } from '@jwp/protocol/internal'

/** The caller's own number for one message, which later effects name. Later ones are higher. */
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

/** A handler has returned or thrown. The numbers are those of its `job` effect. */
export interface JobResult {
  readonly membership: number
  readonly job: number
  readonly isDone: boolean
  /** What the handler has thrown. */
  readonly error?: string | undefined
}

/** `consumer` is the program's own number. Each `start` is answered by `consumed`, unless the client stops first. */
export type ConsumerInput = { readonly type: 'consumer'; readonly consumer: number } & (
  | { readonly does: 'start'; readonly request: ConsumeRequest }
  | { readonly does: 'finish'; readonly results: readonly JobResult[] }
  | { readonly does: 'stop' }
)

/** Room presence. `watch` and `call` are the program's own numbers. */
export type RoomInput = { readonly type: 'room'; readonly topic: string } & (
  | { readonly does: 'watch'; readonly watch: number }
  | { readonly does: 'unwatch' }
  /** These two are answered by `room-answered`, unless the client stops first. `state` is JSON. */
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
  /** The last `dial` has opened. */
  | { readonly type: 'connected' }
  | { readonly type: 'connect-failed'; readonly info: string }
  /** The connection is gone. Not sent after a `disconnect` of ours. */
  | { readonly type: 'disconnected'; readonly info?: string | undefined }
  /** Something tells that servers may be reachable again, or that time has passed unnoticed: a pause is over. */
  | { readonly type: 'way-back' }
  /** One line of the server, parsed: any JSON value. `bytes`: its length, to bound what waits. */
  | { readonly type: 'command'; readonly value: unknown; readonly bytes?: number }
  /** A line that cannot be taken: too long, or no JSON. `place`: of the activity in it, as its end tells. */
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
  /** `topic` undefined: it is for everybody. */
  | {
      readonly type: 'publish'
      readonly ticket: Ticket
      readonly activity: Activity
      readonly topic?: string | undefined
      /** With a topic: keep it as the last one, for who subscribes later (default: false). */
      readonly retain?: boolean
      /** With a topic: the activity is `{ base64 }`, and stands for those bytes. */
      readonly isRaw?: boolean
      /** With `retain`: only if this is the cursor of the retained message; null: if there is none. */
      readonly ifLast?: string | null | undefined
      /** With a topic: MQTT's Message Expiry Interval. */
      readonly expirySeconds?: number | undefined
      /** With a topic: it is a request, whose caller waits for this long. */
      readonly timeoutMs?: number | undefined
      /** With a topic. The caller must not change them afterwards. */
      readonly properties?: MessageProperties | undefined
    }
  /** The program takes topics that match. Each `subscribe` is undone by one `unsubscribe` of the same filters. */
  | {
      readonly type: 'subscribe' | 'unsubscribe'
      readonly filters: readonly string[]
      /** Of `subscribe`: they are to outlive this program, until the last `unsubscribe` (default: false). */
      readonly durable?: boolean
      /**
       * The program's number for this subscription. With it, the subscription gets what was said before, and then what
       * is new: `began` says from when on. Without it, what was said before is thrown away.
       */
      readonly subscription?: number
      /** Of `subscribe`, with a number: what was said before (default: only what is retained). */
      readonly from?: ReplayStart | undefined
      /** Of `subscribe`: these go on where an earlier program was, so what they match comes by itself. */
      readonly ongoing?: readonly string[]
    }
  /** Precedes `subscribe`: that subscription is also told when a retained message that it has received is removed. */
  | { readonly type: 'watch-removals'; readonly subscription: number; readonly filters: readonly string[] }
  /** Its user wants another secret. Answered by `secret-answered`. */
  | { readonly type: 'change-secret'; readonly secret: string; readonly newSecret: string }
  /** Renews the login with fresh credentials. Answered by `renewed`. */
  | { readonly type: 'renew'; readonly call: number }
  /** The caller no longer waits for this message. Answered by `failed`, unless it has settled. */
  | { readonly type: 'give-up'; readonly ticket: Ticket; readonly info: string }
  /** The program is done with the broadcast at this place, and with all before it. Need not be said of each. */
  | {
      readonly type: 'handled'
      readonly epoch: Epoch
      readonly index: LogIndex
      /** With the option `cursors`: this is said of one subscription only. */
      readonly subscription?: number
    }
  /** With `cursors`: a durable subscription that is not being read gets nothing, until it catches up at `resume`. */
  | { readonly type: 'suspend' | 'resume'; readonly subscription: number }
  /** `paused`: there is no room for more broadcasts. Answered by `hold` and `release`, as acknowledgements allow. */
  | {
      readonly type: 'reading'
      readonly paused: boolean
      /** Messages that must be read to reach a reply or an acknowledgement can still be buffered (default: false). */
      readonly hasReserve?: boolean
    }
  /** The program waits for an answer to what it has published, and may not read before it has that. */
  | { readonly type: 'answers'; readonly areAwaited: boolean }
  /** `gracefully`: first wait until every message has settled. */
  | { readonly type: 'close'; readonly gracefully: boolean }
