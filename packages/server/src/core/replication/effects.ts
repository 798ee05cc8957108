/** The effects that replication asks the shell to execute. */
import type { Address, ClockAddress, LinkId, ServerMessage, Timestamp } from '@jwp/protocol'
import type { RecordWrite } from '@jwp/protocol/internal'
import type { StoreChange } from './log/store-change.js'
import type { StopCode } from './election/stop-code.js'

export type ReplicationEffect =
  /**
   * Open a link to a server. Answered by `link-opened` or `link-failed`, unless we `close` it first. `link-connected`
   * may precede either.
   */
  | { readonly type: 'dial'; readonly link: LinkId; readonly address: Address }
  /**
   * Send a message. `admits` marks the message that makes an unknown peer a child, and lifts the peer's frame size
   * limit. It is flushed at once: in one frame with the log that follows, it could miss the peer's deadline.
   */
  | {
      readonly type: 'send'
      readonly link: LinkId
      readonly message: ServerMessage
      readonly admits?: true
    }
  /** Close the link after flushing its output. No further inputs are reported for it. */
  | { readonly type: 'close'; readonly link: LinkId }
  /** Request timestamps from the clock, connecting if needed. The core handles the timeout. */
  | {
      readonly type: 'ask-clock'
      readonly clock: ClockAddress
      readonly nonce: number
      readonly count: number
      readonly atLeast: Timestamp
      /**
       * The clock has timed out repeatedly, so replace a connection on which a request went unanswered: it may be dead.
       */
      readonly anew?: true
    }
  /**
   * Reads or writes the strict-mode record (term, root and members) at the clock, on a connection of its own to each
   * clock. Answered by `record-answered`, if at all.
   */
  | {
      readonly type: 'ask-record'
      readonly clock: ClockAddress
      readonly nonce: number
      readonly write: RecordWrite | undefined
      /** Replace a connection that may be dead, as in `ask-clock`. */
      readonly anew: boolean
    }
  /** Store these contacts for the next start, newest first. Writes may be coalesced, since only the last counts. */
  | { readonly type: 'remember-contacts'; readonly contacts: readonly Address[] }
  /** Write this change atomically, after all earlier ones. Answered by `stored` or `store-failed`. */
  | { readonly type: 'store'; readonly change: StoreChange }
  /** Exit with this code, after a graceful shutdown or a fatal error. */
  | { readonly type: 'stop'; readonly exitCode: number; readonly info: string; readonly code?: StopCode }
