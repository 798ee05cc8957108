/** What replication asks of the shell. */
import type { Address, ClockAddress, LinkId, ServerMessage, Timestamp } from '@jwp/protocol'
import type { RecordWrite } from '@jwp/protocol/internal'
import type { StoreChange } from './storage/store-change.js'
import type { StopCode } from './tree/stop-code.js'

export type ReplicationEffect =
  /**
   * Open a link to a server. Answered by `link-opened` or `link-failed`, unless we `close` it first; perhaps by
   * `link-connected` before that.
   */
  | { readonly type: 'dial'; readonly link: LinkId; readonly address: Address }
  /**
   * `admits`: with this message an unknown peer becomes a child. It leaves at once, since the peer's deadline may be near,
   * and in one frame with the log that follows it would come too late. From here on the peer's frames may be long.
   */
  | {
      readonly type: 'send'
      readonly link: LinkId
      readonly message: ServerMessage
      readonly admits?: true
    }
  /** Close after what was sent has left. Nothing of this link is reported any more. */
  | { readonly type: 'close'; readonly link: LinkId }
  /** Ask for timestamps. Connect if needed; an answer that never comes is the core's business. */
  | {
      readonly type: 'ask-clock'
      readonly clock: ClockAddress
      readonly nonce: number
      readonly count: number
      readonly atLeast: Timestamp
      /** It has not answered several times: a connection that has carried a whole question in vain may be dead. */
      readonly anew?: true
    }
  /** Reads or writes the cluster's record, on a connection of its own. Answered by `record-answered`, if at all. */
  | {
      readonly type: 'ask-record'
      readonly clock: ClockAddress
      readonly nonce: number
      readonly write: RecordWrite | undefined
      /** As in `ask-clock`. */
      readonly anew: boolean
    }
  /** Remember these for the next start, newest first. Coalesce: only the last one counts. */
  | { readonly type: 'remember-contacts'; readonly contacts: readonly Address[] }
  /** Write this change, after those before it, all or nothing. Answered by `stored` or `store-failed`. */
  | { readonly type: 'store'; readonly change: StoreChange }
  /** The server is done: it has left in order, or it cannot go on. Exit with this code. */
  | { readonly type: 'stop'; readonly exitCode: number; readonly info: string; readonly code?: StopCode }
