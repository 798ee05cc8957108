/** All inputs to the core. The shell produces them from sockets, timers and jobs. */
import type {
  ClientId,
  ForeignMessage,
  LinkId,
  PublisherId,
  ServerMessage,
  ServerStatus,
} from '@jwp/protocol'
import type { RetentionChange } from './broker/retention/retention-changes.js'
import type { AccessChange } from './broker/acl/access-changes.js'
import type { NewAccount } from './broker/operators/account-additions.js'
import type { AccountChange } from './broker/operators/account-changes.js'
import type { Command } from './broker/common/commands.js'
import type { Chunk } from './broker/history/values/chunk-store.js'
import type { Decoded } from './broker/common/invalid-command.js'
import type { TraceWish } from './broker/monitoring/trace-records.js'
import type { ClientAction } from './broker/operators/client-actions.js'
import type { Removal } from './broker/operators/removals.js'
import type { LiveLimits } from './live-limits.js'
import type { ClientInput } from './protocols/inputs.js'
import type { ClockAnswer } from './replication/pipeline/sequencer.js'
import type { JobResult } from './broker/logins/jobs.js'
import type { StartFailed } from './broker/placement/provisioning.js'
import type { RecordAnswer } from './replication/strict/arbiter.js'

export type ServerInput =
  /** Sent once, before any other input. */
  | { readonly type: 'start' }
  /** The deadline from `nextDeadlineMs` has passed. */
  | {
      readonly type: 'tick'
      /** Input that arrived after this time may still be unread. Default: all input has been read. */
      readonly readUpToMs?: number
    }
  /** Sends the heartbeats that are due. A busy process uses this between other inputs, while its timers cannot fire. */
  | { readonly type: 'send-heartbeats' }
  /**
   * Sent after each burst of inputs. Flushes the batched output: replication messages for each link, and deliveries for
   * clients.
   */
  | { readonly type: 'turn-ended' }
  | ClientInput
  | ClockAnswer
  | RecordAnswer
  | JobResult
  | StartFailed

  // Links to other servers
  /** A peer has connected from `remoteHost`. Accepted links have even ids. */
  | { readonly type: 'link-accepted'; readonly link: LinkId; readonly remoteHost: string }
  /** The TCP connection of a dialled link is established; the handshake is pending. */
  | { readonly type: 'link-connected'; readonly link: LinkId }
  /** A dialled link is open. `roundTripMs` is measured on the handshake. */
  | { readonly type: 'link-opened'; readonly link: LinkId; readonly roundTripMs?: number }
  /** A dialled link did not open. `refused`: nothing listens there, so the process is dead. */
  | {
      readonly type: 'link-failed'
      readonly link: LinkId
      readonly why: 'refused' | 'unreachable'
      readonly info: string
    }
  /** An open link has closed, or sent an invalid frame. Not sent for links that the core closed. */
  | { readonly type: 'link-closed'; readonly link: LinkId; readonly info: string }
  | { readonly type: 'link-message'; readonly link: LinkId; readonly message: ServerMessage | ForeignMessage }
  /** Part of a message has arrived; the peer cannot send heartbeats until it is complete. */
  | { readonly type: 'link-progress'; readonly link: LinkId }
  /** The link's send buffer is above its high-water mark: send nothing long until `link-drained`. */
  | { readonly type: 'link-blocked'; readonly link: LinkId }
  | { readonly type: 'link-drained'; readonly link: LinkId }

  // Wall clock
  /** Sent when the wall clock diverges from the monotonic input time, after it was set or the machine slept. */
  | { readonly type: 'calendar'; readonly unixMs: number }

  // Clients
  /**
   * Logs an empty first entry under this publisher id, so that all servers remember the id until it expires. It counts
   * against the quota of the user who owns the session `beside`.
   */
  | { readonly type: 'record-publisher'; readonly publisher: PublisherId; readonly beside?: PublisherId }
  /** A command from a protocol adapter that decodes in the shell. */
  | { readonly type: 'client-command'; readonly client: ClientId; readonly command: Decoded<Command> }
  /** An unparsable line; `info` is the protocol's error text. */
  | { readonly type: 'client-garbled'; readonly client: ClientId; readonly info: string }
  /** The client has half-closed (FIN) and may still read. `client-closed` follows soon. */
  | { readonly type: 'client-ended'; readonly client: ClientId }
  /**
   * Also sent for connections that the server closed. `isReset`: the close was abrupt, so the last writes may be
   * unread.
   */
  | { readonly type: 'client-closed'; readonly client: ClientId; readonly isReset?: boolean }
  /** The client's send buffer is above its high-water mark: it reads the log at its own pace from now on. */
  | { readonly type: 'client-blocked'; readonly client: ClientId }
  | { readonly type: 'client-drained'; readonly client: ClientId }
  /** More of an incomplete message has arrived: `bytes` in all, within `forMs`. */
  | {
      readonly type: 'client-progress'
      readonly client: ClientId
      readonly bytes: number
      readonly forMs: number
    }
  /** `--max-rate` has paused or resumed reading from the client. */
  | { readonly type: 'client-throttled'; readonly client: ClientId; readonly isOn: boolean }
  /** The incomplete input and unsent output of all clients exceed their limit by `excessBytes`. */
  | {
      readonly type: 'buffers-full'
      readonly buffers: readonly (readonly [ClientId, bytes: number])[]
      readonly excessBytes: number
    }

  // Disk
  /** Changes up to this number are persisted. Only with `disk`. */
  | { readonly type: 'stored'; readonly number: number }
  | { readonly type: 'history-stored' }
  /** The history's store cannot read these chunks, so the core checks all that it has stored. */
  | { readonly type: 'history-damaged'; readonly chunks: readonly Chunk[] }
  /** A write has failed, and so will all later ones. `info` says why. */
  | { readonly type: 'store-failed'; readonly info: string }

  /** An authenticated operator changes an ACL rule. Answered by `answer-operator`. */
  | { readonly type: 'change-access'; readonly request: number; readonly change: AccessChange }
  /** An operator deletes all consumer groups of this name. Answered by `answer-operator`. */
  | { readonly type: 'delete-group'; readonly request: number; readonly name: string; readonly by?: string }
  /** An operator retries the dead letters of the consumer groups with this name. Answered by `answer-operator`. */
  | { readonly type: 'retry-group'; readonly request: number; readonly name: string; readonly by?: string }
  /** An operator kicks a connection or publishes a message. Answered by `answer-operator`. */
  | { readonly type: 'client-action'; readonly request: number; readonly action: ClientAction }
  /** An operator removes what users have stored. Answered by `answer-operator`. */
  | {
      readonly type: 'remove-stored'
      readonly request: number
      readonly removal: Removal
      readonly by: string
    }
  /** An operator sets or removes a retention policy, or purges. Answered by `answer-operator`. */
  | { readonly type: 'change-retention'; readonly request: number; readonly change: RetentionChange }

  /** An operator starts or cancels a drain. Answered by `answer-operator`. */
  | { readonly type: 'drain'; readonly request: number; readonly isOn: boolean }
  /** An operator makes this strict server the root. Answered by `answer-operator`. */
  | { readonly type: 'promote'; readonly request: number }
  /** An operator traces messages; `traced` reports them until `end-trace`. */
  | { readonly type: 'trace'; readonly trace: number; readonly wish: TraceWish }
  | { readonly type: 'end-trace'; readonly trace: number }
  /** An operator raises the cluster's feature level. Answered by `answer-operator`. */
  | { readonly type: 'raise-level'; readonly request: number; readonly level: number; readonly by?: string }
  /** An operator adds a batch of accounts. Answered by `answer-operator`. */
  | {
      readonly type: 'add-accounts'
      readonly request: number
      readonly accounts: readonly NewAccount[]
      readonly by: string
    }
  /** An operator changes an account. Answered by `answer-operator`. */
  | { readonly type: 'change-account'; readonly request: number; readonly change: AccountChange }

  /** An operator has changed the limits. Nothing that exceeds them is evicted at once. */
  | { readonly type: 'limits'; readonly limits: LiveLimits; readonly settings?: ServerStatus['settings'] }

  /** SIGTERM or Ctrl-C: shut down gracefully. */
  | { readonly type: 'leave' }

export type ServerInputType = ServerInput['type']
export type ServerInputOf<Type extends ServerInputType> = Extract<ServerInput, { type: Type }>
