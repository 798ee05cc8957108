/**
 * All messages between servers. `docs/reference/cluster-protocol.md` describes each. AUTHENTICATE,
 * AUTHENTICATION_SUCCESS and AUTHENTICATION_FAIL keep their names from the design that JWP is based on.
 *
 * C→P: child to parent. P→C: parent to child.
 */
import type { Address } from './address.js'
import type { ClockAddresses } from './clock-messages.js'
import type { LogAge, MemberState, Origin, SharedSetting } from './cluster-facts.js'
import type { EntryRun, LogRun } from './entry-run.js'
import type { HistoryMessage } from './history-messages.js'
import type { Epoch, LogIndex, PublisherId, ServerId, ServerName, Timestamp } from './ids.js'
import type { TreeLevels } from './levels.js'
import type { BacklogStatus } from './backlog-status.js'
import type { MachineFacts } from './machine-facts.js'
import type { Lineage } from './lineage.js'
import type { SnapshotRows } from './snapshot-rows.js'
import type { VersionRange } from './versions.js'
import type { Standing, StrictJoin, StrictStatus } from './cluster-record.js'

/**
 * The rank of a parentless server in a root election. The winner has the higher epoch number, then the higher log
 * index, then the earlier position in the succession list, then the lower id.
 */
export interface Position {
  readonly epochNumber: number
  readonly index: LogIndex
  /** The server's index in the last succession list that it knew, or `notAnHeir`. */
  readonly rank: number
  readonly id: ServerId
  /** In strict mode, the newest version of the clock's cluster record that the server has seen. */
  readonly recordVersion?: number | undefined
  /** Strict mode: the servers of its subtree, itself included. */
  readonly treeSize?: number | undefined
  /** Strict mode: the server is an in-sync member, and will ask the clock for a term. */
  readonly mayClaim?: boolean | undefined
}

export const notAnHeir = 1_000_000

export type RefusalReason =
  /** The requester is an ancestor of this server, so attaching would form a cycle. */
  | 'cycle'
  /** This server's tree has no root. `position` is that of the orphan at its top. */
  | 'orphan'
  /** The root is just merging with another tree, or the server is leaving. */
  | 'busy'
  /** A root asked to merge, but its own log takes precedence, so the refusing tree will join it instead. */
  | 'senior'
  /** This server cannot take another child. Try `redirect`. */
  | 'full'
  /** Another running server in the tree has the requester's name. */
  | 'taken'
  /** One log was restored from a backup and the other continues beyond it, so they are separate clusters. */
  | 'restored'
  /** The positive answer to a dry run: this tree has a root that would accept the requester. */
  | 'rooted'

/** An ancestor: its id, and where it is. */
export interface Ancestor {
  readonly id: ServerId
  readonly address: Address
}

/** How many clients a server has. */
export interface ServerLoad {
  readonly address: Address
  readonly clients: number
  /** The server's client limit; absent if unlimited. */
  readonly limit?: number
}

/** The log indexes of the last ban or deletion of a user, and of the last purge. 0: there is none. */
interface Revoked {
  readonly users: LogIndex
  readonly messages: LogIndex
}

export type ServerMessage =
  | {
      /**
       * C→P, first on a link: a request to become a child. With `root`, it asks to merge two trees. With `dry`, it only
       * asks whether it would succeed.
       */
      readonly type: 'AUTHENTICATE'
      /** The secret that the receiver accepts. */
      readonly secret: string
      /** The secret that the sender accepts. */
      readonly mysecret: string
      readonly name: ServerName
      readonly hostname: string
      readonly port: number
      readonly id: ServerId
      readonly lineage: Lineage
      /** The sender has dropped its log up to this index, and cannot truncate below it. */
      readonly base: LogIndex
      /** The length of the sender's log. A root does not count the uncommitted entries of its own term. */
      readonly length: LogIndex
      /** Servers in the sender's subtree, itself included. */
      readonly size: number
      /** When the sender became a root, in Unix milliseconds; 0 if it is not one. */
      readonly sinceMs: number
      readonly root: boolean
      readonly dry: boolean
      /** The sender cannot reach the servers that it was redirected to, and asks to exceed `--max-children`. */
      readonly insists?: boolean | undefined
      /** The newest feature level that the sender supports. */
      readonly speaks: number
      /** The feature levels of the sender, or of its tree if it is a root. */
      readonly levels: TreeLevels
      /** The origin of the sender's log; absent if the log is empty. */
      readonly origin?: Origin | undefined
      /** Absent if the sender has applied no ban, deletion or purge. */
      readonly revoked?: Revoked | undefined
      /** The sender's values of the options that must match on all servers. Absent in a dry run. */
      readonly settings?: readonly SharedSetting[] | undefined
      /** In all messages, `strict` is absent if the sender is not in strict mode. */
      readonly strict?: StrictJoin | undefined
    }
  /** P→C: the secret is wrong, or the link's first message was not a valid opener. The link closes. */
  | {
      readonly type: 'AUTHENTICATION_FAIL'
      readonly info: string
      /**
       * The sender's protocol versions, if there is none in common. Like `info`, this field is the same in every
       * version.
       */
      readonly versions?: VersionRange
    }
  | {
      /** P→C: you are my child. LOG follows at once. */
      readonly type: 'AUTHENTICATION_SUCCESS'
      readonly id: ServerId
      /** The child's ancestors, parent first and root last. It contacts them if its parent fails. */
      readonly path: readonly Ancestor[]
      /** The root's in-sync children, in the order in which they became in sync. */
      readonly succession: readonly Ancestor[]
      readonly rootLineage: Lineage
      /** Highest epoch number seen. */
      readonly epochNumber: number
      /**
       * Each resumption of a client session gets an increasing number, which shows which one is the latest. This is the
       * highest that the sender has seen, if any, and the child must assign higher ones.
       */
      readonly resumedStamp?: number | undefined
      /** All servers in the tree have applied the log up to here. */
      readonly everywhere: LogIndex
      readonly contacts: readonly Address[]
      readonly clock: ClockAddresses
      /** The newest feature level that the sender supports. */
      readonly speaks: number
      /** The feature levels of the whole tree. */
      readonly levels: TreeLevels
      /**
       * The child's address as the parent has recorded it. If the child gave a loopback address, the parent substitutes
       * the one from which it connected.
       */
      readonly you: Address
      /** The root has accounts or ACLs; absent: unknown. */
      readonly hasRules?: boolean | undefined
      /** Absent if the sender has applied no ban, deletion or purge that the child lacks. */
      readonly revoked?: Revoked | undefined
      /** The time since the root's log was first created. */
      readonly age?: LogAge | undefined
      readonly strict?: Standing | undefined
      readonly settings?: readonly SharedSetting[] | undefined
    }
  | {
      readonly type: 'REFUSE'
      readonly why: RefusalReason
      /**
       * With the reason `orphan`: how the topmost server of the sender's tree, which has lost its parent, ranks in the
       * root election.
       */
      readonly position?: Position
      /** With the reason `full`: the server to try instead. */
      readonly redirect?: Address
      /** With the reason `busy`: what the root is waiting for, if an operator may have to act. */
      readonly info?: string | undefined
      /** With the reason `rooted`: the feature levels of the whole tree. */
      readonly levels?: TreeLevels | undefined
    }
  | {
      /** Up, hop by hop to the root: may this server join our tree? */
      readonly type: 'CHECK'
      readonly nonce: number
      readonly id: ServerId
      readonly name: ServerName
      readonly hostname: string
      readonly port: number
      readonly root: boolean
      readonly size: number
      readonly sinceMs: number
      readonly length: LogIndex
      /** The joining server's feature levels, as in AUTHENTICATE. */
      readonly levels: TreeLevels
      readonly origin?: Origin | undefined
    }
  | {
      /** The answer to CHECK, down the same hops. */
      readonly type: 'CHECK_RESULT'
      readonly nonce: number
      readonly ok: boolean
      readonly why?: RefusalReason
      /** An error message if the logs cannot merge because some servers do not support the feature level. */
      readonly info?: string
      readonly position?: Position
      /** The root's lineage, when ok. */
      readonly rootLineage?: Lineage
      /** Whether the root has accounts or ACLs; absent if unknown. */
      readonly hasRules?: boolean | undefined
      readonly epochNumber: number
    }
  | {
      /**
       * Parent to child: replicates the log from index `from` on. It may have no entries, to advance only the commit
       * index.
       */
      readonly type: 'LOG'
      readonly from: LogIndex
      readonly runs: readonly LogRun[]
      readonly commit: LogIndex
      /** The sender is the root and wants an ACK. */
      readonly ack: boolean
      /** Every server in the tree has applied the log up to here, as far as the sender knows. */
      readonly everywhere?: LogIndex
      /**
       * Asks the receiver to report promptly once these entries are applied, because a publisher is waiting at the ack
       * level `everywhere`.
       */
      readonly prompt?: boolean
      /** A piggybacked HELD: the parent has all UP batches up to this one. */
      readonly held?: number
      /**
       * Without entries: the sender's log was truncated to `from - 1`, and the receiver's entries beyond that are
       * stale.
       */
      readonly cut?: boolean
    }
  | ({
      /**
       * P→C, before the first LOG, if the common prefix is no longer stored. It replaces the log up to `index` with the
       * tables as of that index.
       */
      readonly type: 'SNAPSHOT'
      readonly index: LogIndex
      readonly lineage: Lineage
      readonly lastTimestamp: Timestamp
      /** The cluster's feature level at `index` (default: 1). */
      readonly level?: number | undefined
      /** The number of SNAPSHOT_PARTs that preceded this message, which carries the last rows. */
      readonly parts: number
    } & SnapshotRows)
  | ({
      /**
       * P→C: rows of a snapshot that is too large for one message. They take effect only with the SNAPSHOT that
       * follows.
       */
      readonly type: 'SNAPSHOT_PART'
      readonly index: LogIndex
      /** The part's number, from 0. */
      readonly part: number
    } & SnapshotRows)
  /** Root's child → root: my log equals yours up to `index`. */
  | { readonly type: 'ACK'; readonly index: LogIndex }
  /** C→P: entries that have no log position yet. `batch` increases by one per message on this link. */
  | {
      readonly type: 'UP'
      readonly batch: number
      readonly runs: readonly EntryRun[]
      /** A client is waiting for these entries at the ack level `everywhere`. */
      readonly prompt?: boolean
      /** A client is waiting at the ack level `held`, so send HELD immediately instead of with the next LOG. */
      readonly confirm?: boolean
    }
  /** P→C: the parent has a copy of all UP batches up to this one. */
  | { readonly type: 'HELD'; readonly batch: number }
  /** Parent to child, on change: the child's ancestors, the root's possible successors and the clock's address. */
  | {
      readonly type: 'PATH'
      readonly path: readonly Ancestor[]
      readonly succession: readonly Ancestor[]
      readonly epochNumber: number
      /**
       * The highest number that the sender has seen assigned to a session resumption. The child must assign higher
       * ones, so that resumptions stay ordered.
       */
      readonly resumedStamp?: number | undefined
      readonly clock: ClockAddresses
      readonly strict?: Standing | undefined
    }
  /**
   * Child to parent, on change and rate limited: the log index that its whole subtree has applied, the number of
   * servers in it, and a sample of their addresses.
   */
  | {
      readonly type: 'REPORT'
      readonly applied: LogIndex
      readonly size: number
      readonly members: readonly Address[]
      /**
       * The configured parents of this subtree's servers that do not seem to be in the tree. They may belong to another
       * tree, with which this one should merge.
       */
      readonly strangers?: readonly Address[]
      /** The sender is being drained: it takes no children, and would rather not be the next root. */
      readonly draining?: boolean
      /** The sender is draining because its disk has stalled, so it acknowledges nothing. */
      readonly diskStalled?: boolean
      /** The feature levels of the whole subtree. */
      readonly levels: TreeLevels
      /** Servers that were recently lost, have left, or have returned. */
      readonly states?: readonly MemberState[] | undefined
    }
  /** P→C: all servers in the tree have applied up to `index`. */
  | { readonly type: 'EVERYWHERE'; readonly index: LogIndex }
  /**
   * Parent to child, on change, rate limited: a sample of the tree's servers, for the child to remember as contacts.
   */
  | {
      readonly type: 'SOME'
      readonly members: readonly Address[]
      /** Servers that were recently lost, have left, or have returned. */
      readonly states?: readonly MemberState[] | undefined
      /** The feature levels of the whole tree. */
      readonly levels: TreeLevels
      /** A server may be on the other side of a partition, so the log must be kept beyond its age limit. */
      readonly unreachable?: boolean | undefined
    }
  /**
   * Both ways, on change, rate limited: how many clients there are, and which servers have the fewest. C→P: in my
   * subtree; P→C: in the whole tree. Servers that take no part in balancing are not counted.
   */
  | {
      readonly type: 'LOADS'
      readonly servers: number
      readonly clients: number
      /** The least loaded servers, those with spare capacity first. */
      readonly least: readonly ServerLoad[]
      /** The lowest `--quota-memory` among the servers; absent if none has one. */
      readonly quotaMemory?: number | undefined
    }
  /** Up, hop by hop to the root: may another server be started, given a cluster size limit of `most`? */
  | { readonly type: 'GROW'; readonly nonce: number; readonly most: number }
  /**
   * The answer to GROW, down the same hops. `ok` grants the exclusive right to start a server. Otherwise the cluster is
   * full at `servers`, or, if that is below `most`, another server is being started.
   */
  | {
      readonly type: 'GROW_RESULT'
      readonly nonce: number
      readonly ok: boolean
      readonly servers: number
    }
  /** Up, hop by hop to the root: the new server has joined or has failed to start, so others may start one. */
  | { readonly type: 'GROW_OVER' }
  | {
      /**
       * Flooded through the tree: asks whether any server knows this user. Without `salt` and `verifier`, it asks for
       * the salt with which to hash the password. Each hop uses its own nonces.
       */
      readonly type: 'LOGIN_REQUEST'
      readonly nonce: number
      readonly username: string
      /** The password salt, in hex. */
      readonly salt?: string
      /** scrypt of the secret that was given and this salt, hex. */
      readonly verifier?: string
    }
  /** The answer to LOGIN_REQUEST, back along the same hops: these credentials are registered. Each hop stores them. */
  | {
      readonly type: 'LOGIN_ALLOWED'
      readonly nonce: number
      readonly username: string
      readonly salt: string
      readonly verifier: string
      /** The account id, as in `RegisterBody`. */
      readonly account?: string | undefined
    }
  | {
      /** A whole branch's answer to LOGIN_REQUEST: none of its servers knows these credentials. */
      readonly type: 'LOGIN_DENIED'
      readonly nonce: number
      /**
       * The password salts that the branch's servers store for this username. Sent if the request's password hash was
       * missing or did not match.
       */
      readonly salts: readonly string[]
      /** A server of the branch was too busy to be asked, so the result is inconclusive. */
      readonly busy: boolean
    }
  | {
      /** Sent in both directions when the link is idle, and occasionally when it is busy. */
      readonly type: 'HEARTBEAT'
      readonly sentMs: number
      /** The peer's last `sentMs`, plus the time since it was received. */
      readonly echoMs: number | undefined
      /**
       * From a child, the log index that its whole subtree has applied. From a parent, the index that all servers have
       * applied.
       */
      readonly applied?: LogIndex
    }
  /** Child to parent, forwarded to the root: a server in the sender's subtree has been lost, or may have been. */
  | { readonly type: 'LOST' }
  /** P→C, down to all servers: asks which servers in the subtree have connected users. */
  | { readonly type: 'ROLL_CALL'; readonly number: number }
  /** C→P: the whole subtree's answer to ROLL_CALL. `homes` has the publisher ids of the servers with users. */
  | { readonly type: 'ROLL_ANSWER'; readonly number: number; readonly homes: readonly PublisherId[] }
  /**
   * Sent to parent and children when a server leaves. Its children attach to `to`, or hold an election if that is
   * undefined.
   */
  | { readonly type: 'LEAVE'; readonly to: Address | undefined; readonly hasFailed?: boolean | undefined }
  /** Opens a link from a root to a known server, to ask which tree that server is in. */
  | {
      readonly type: 'PROBE'
      readonly secret: string
      readonly id: ServerId
      readonly address: Address
      readonly length: LogIndex
      readonly size: number
      readonly sinceMs: number
      readonly strict?: StrictJoin | undefined
      /** The feature levels of the sender's tree. */
      readonly levels: TreeLevels
      readonly origin?: Origin | undefined
    }
  /** The answer to PROBE: the sender's root, if any, and in `own` its tree's statistics if the sender is that root. */
  | {
      readonly type: 'PROBE_RESULT'
      readonly root: Ancestor | undefined
      readonly own: { readonly length: LogIndex; readonly size: number; readonly sinceMs: number } | undefined
      /** The feature levels of the sender's tree. Sent only if the sender is its root. */
      readonly levels?: TreeLevels | undefined
      readonly origin?: Origin | undefined
    }
  /** May open a link, and may repeat: the sender has `clients` clients, and offers to move `count` of them. */
  | {
      readonly type: 'OFFER'
      readonly secret: string
      readonly clients: number
      readonly count: number
      /** The sender is full, so any server with spare capacity should accept, whatever its own load. */
      readonly full?: boolean
      /** The sender's disk has stalled, so accept only after completing a write. */
      readonly diskStalled?: boolean
    }
  /** The answer to OFFER: send `count` clients within two seconds. `clients` is the sender's load including them. */
  | { readonly type: 'OFFER_RESULT'; readonly count: number; readonly clients: number }
  | HistoryMessage
  /** A status request from a tool, sent first on a link. */
  | { readonly type: 'STATUS'; readonly secret: string }
  | { readonly type: 'STATUS_RESULT'; readonly status: ServerStatus }

/**
 * Stands in for a handshake message whose sender has no protocol version in common with this server (see
 * `server-wire.ts`). Only its versions can be relied on. The receiver creates it, and it is never sent.
 */
export interface ForeignMessage {
  readonly type: 'FOREIGN'
  readonly versions: VersionRange | undefined
  /** The secret that the peer presented, if its message was the first on the link. */
  readonly secret?: string
}

export type ServerMessageType = ServerMessage['type']
export type ServerMessageOf<Type extends ServerMessageType> = Extract<ServerMessage, { type: Type }>

/**
 * One server's status, as `/status` and `jwp tree` show it. Addresses include secrets only if the requester knew this
 * server's.
 */
export interface ServerStatus {
  readonly id: ServerId
  /** The software version. */
  readonly version: string
  /** The supported protocol versions. */
  readonly protocol: VersionRange
  /** The newest feature level that this server supports; absent below level 6. */
  readonly speaks?: number | undefined
  /** The feature levels of the whole tree; absent if the server predates them. */
  readonly levels?: TreeLevels | undefined
  readonly name: ServerName
  readonly hostname: string
  readonly port: number
  readonly role: 'root' | 'child' | 'orphan'
  readonly epoch: Epoch | undefined
  readonly parent: Address | undefined
  readonly ancestry: readonly Ancestor[]
  readonly succession: readonly Ancestor[]
  readonly children: readonly {
    readonly id: ServerId
    readonly address: Address
    readonly size: number
    readonly core: boolean
  }[]
  /** Connected clients. */
  readonly clients: number
  /** The limit on logged-in clients; absent if unlimited. */
  readonly maxClients?: number | undefined
  /** Messages received from clients since startup. */
  readonly messagesIn?: number | undefined
  readonly log: {
    readonly first: LogIndex
    readonly last: LogIndex
    readonly commit: LogIndex
    readonly applied: LogIndex
    readonly everywhere: LogIndex
    readonly bytes: number
  }
  /**
   * The history, which keeps messages after the log has dropped them. `toCopy` is the remaining fraction of a running
   * copy from other servers, and `missing` counts the ranges that no server has.
   */
  readonly history?:
    | (Readonly<Record<'bytes' | 'messages' | 'capacity' | 'toCopy' | 'missing', number>> & {
        /**
         * Disk space in bytes. When `free` falls below `floor`, the history stops growing, except for messages that
         * still await delivery. Below `reserve`, the space for those stops growing too.
         */
        readonly disk?: Readonly<Record<'free' | 'floor' | 'reserve', number>> | undefined
      })
    | undefined
  /** The usage of each quota. Absent in releases without quotas. */
  readonly quotas?: readonly QuotaStatus[] | undefined
  /** The counts of lost messages. Absent in releases that do not count them. */
  readonly losses?: readonly LossStatus[] | undefined
  /** Absent for the first seconds after a start, and in releases up to feature level 7. */
  readonly backlogs?: BacklogStatus | undefined
  /** Entries from this server and its subtree that are not in the log yet. */
  readonly pending: number
  readonly users: number
  /** Users that are connected somewhere. */
  readonly online: number
  readonly contacts: number
  readonly clock: {
    readonly host: string
    readonly port: number
    readonly mode: 'clock' | 'hybrid' | 'not-root'
    /** Why the mode is `hybrid` although a clock answers. Absent in releases before feature level 6. */
    readonly refusal?: string | undefined
  }
  /** The machine's wall clock and, once known, the log's time, both in Unix milliseconds. */
  readonly times?: { readonly machineMs: number; readonly logMs?: number | undefined } | undefined
  /** Facts about the server's host. Sent only over server links. */
  readonly machine?: MachineFacts | undefined
  /** The one-way latency to the parent; absent without a parent or a measurement. */
  readonly parentLatencyMs?: number | undefined
  /** The last time that the server lost its parent and then found another or became the root. */
  readonly search?: { readonly lost: ServerId; readonly tookMs: number; readonly agoMs: number } | undefined
  /** Servers that have dropped out of the tree within the last hour without shutting down. */
  readonly lost?: readonly { readonly name: ServerName; readonly agoMs: number }[] | undefined
  /** The servers configured with `--peers`. */
  readonly peers?: readonly Address[] | undefined
  /** The options that must match on all servers. */
  readonly settings?: readonly SharedSetting[] | undefined
  /** Absent if the server is not in strict mode. */
  readonly strict?: StrictStatus | undefined
  readonly leaving: boolean
  /** The server is moving its clients and children elsewhere, so that it can be stopped. */
  readonly draining?: boolean | undefined
  /** The server's disk has exceeded `--disk-timeout`, and has not recovered. */
  readonly diskStalled?: boolean | undefined
  readonly lastTimestamp: Timestamp
  /** The number of publishers that the log tracks; informational only. */
  readonly publishers: number
}

/** The number of messages of one kind that a server has lost for one cause since it started. */
export interface LossStatus {
  /**
   * The kind of message lost: `pending` (in a backlog, session or group), `history` (which a policy should keep) or
   * `jobs`.
   */
  readonly kind: string
  readonly cause: string
  /** An upper bound on the number of lost messages. */
  readonly count: number
  /** The time since the most recent loss. */
  readonly agoMs: number
}

/** One limit that all users share, as a server sees it. */
export interface QuotaStatus {
  readonly name: string
  readonly unit: 'bytes' | 'count'
  readonly used: number
  readonly limit: number
  /** Requests that this server has refused since it started. */
  readonly refusals: number
}
