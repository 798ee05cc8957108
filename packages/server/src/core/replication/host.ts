/**
 * The interface through which replication calls the layer above it. Replication knows entries and their publishers, but
 * not what they mean.
 */
import type {
  EntryRun,
  LinkId,
  LogIndex,
  LogRun,
  NumberRange,
  PendingEntry,
  PublisherId,
  ServerMessage,
  ServerMessageOf,
  ServerStatus,
  Timestamp,
} from '@jwp/protocol'
import type { Steps } from '../base/turn-budget.js'
import type { LogFollower } from './log/log-follower.js'
import type { LogProjection, Restart } from './log/log-projection.js'
import type { TableChanges, Tables } from './log/store-change.js'
import type { LinkOwner } from './links/link-owner.js'
import type { TreeListener } from './tree/tree-listener.js'

/** Returns the entries that would restore those of some recorded revocations that the tables no longer have. */
export type MissingRevocations = () => Pick<PendingEntry, 'body' | 'kind'>[]

/**
 * Entries up to `oldUpTo` are older than `--retention-age`, and those up to `oldInBacklogUpTo` are older than
 * `--backlog-age`.
 */
export interface OldEntries {
  readonly oldUpTo: LogIndex
  readonly oldInBacklogUpTo: LogIndex
}

export interface EntryScreen {
  /** @returns the entry's own body, a body to replace it, or undefined to reject the entry */
  admit(entry: PendingEntry): Uint8Array | undefined
  /** Called after every queued entry has been passed to `admit`. */
  end(): void
}

/**
 * @param timestamp the message's in the abandoned log, or Infinity if it has had none
 * @returns the message itself, or the entry that replaces it
 */
export type MessageScreen = (message: PendingEntry, timestamp: Timestamp) => PendingEntry

export interface ReplicationHost {
  /** The publishers that are connected to this server. */
  readonly publishers: {
    isLocal(publisher: PublisherId): boolean
    all(): Iterable<PublisherId>
    /** How many local publishers are paused until the log shrinks. */
    backpressured(): number
    /** The parent has a copy of these entries. */
    held(range: NumberRange): void
    /** The publisher's entries up to `n` are covered by a snapshot at `index`. */
    logged(publisher: PublisherId, n: number, index: LogIndex): void
    /** Every server has applied the log up to `index`. */
    stable(index: LogIndex): void
    /** Entries that this server published itself are in no log any more. */
    ownEntriesLost(): void
    arrived(run: EntryRun, from: 'client' | 'server'): void
  }
  /** Access to the broker's replicated tables, for snapshots and log compaction. */
  readonly tables: {
    /** The tables as of the call, whenever the steps are taken. */
    at(index: LogIndex): Steps<Tables>
    /**
     * Returns the table changes to write to disk when the log is compacted: those in `unstored`, plus the effects of
     * the compacted entries `runs`, at indexes (`after`, `upTo`].
     */
    changes(
      unstored: TableChanges | undefined,
      runs: readonly LogRun[],
      after: LogIndex,
      upTo: LogIndex,
    ): TableChanges
    /** Validates the table rows of a snapshot, which the wire decoder does not fully check. @throws RangeError */
    checked<Rows extends Tables>(tables: Rows): Rows
    /** Begins to build the tables of an arriving snapshot beside the current ones. `add` takes its checked parts. */
    stage(): { add(part: Tables): void; readonly staged: NonNullable<Restart['staged']> }
    /**
     * Called before a snapshot replaces the tables. The returned function is called afterwards, to republish what the
     * snapshot lacks.
     */
    beforeSnapshot(): () => void
    /** Records which rights are revoked now. Undefined if none is. */
    revocations(): MissingRevocations | undefined
    /** Records which rights these entries revoke. Undefined if they revoke none. */
    revocationsAmong(runs: readonly EntryRun[]): MissingRevocations | undefined
    /**
     * The oldest backlog that the log should keep beyond its retention: the user or device `recipient` still needs the
     * entries after `from`. `from` is Infinity if there is no such backlog.
     */
    oldestNeeded(): { readonly from: LogIndex; readonly recipient: string | undefined }
    /**
     * The log must keep the entries after this index even beyond its limits, because the `$sys/clients` events derived
     * from them have not been published yet.
     */
    droppableUpTo(): LogIndex
  }
  /** The index up to which the log must be compacted to stay within its heap limit, or 0 if it fits. */
  readonly logMemory: { readonly excessUpTo: LogIndex }
  /** Hooks for conditional publishes, present only in strict mode. */
  readonly conditions?:
    | {
        /**
         * Decides compare-and-set conditions just before the root appends a batch. Returns the entries to append in
         * place of the batch's first entries; the root calls again for the rest.
         */
        nextOf(run: EntryRun, firstTimestamp: number): EntryRun
        /**
         * Returns the entries to queue again in place of those truncated because an operator promoted another server to
         * root.
         */
        afterPromotion(runs: readonly LogRun[], isAnyCommitted: boolean): LogRun[]
      }
    | undefined
  /** The table of publishers, which has a limit. */
  readonly publisherQuota: {
    /** Whether the table of publishers is nearly full. */
    readonly isCrowded: boolean
    /** Whether this publisher's user has nearly used up its quota of publishers. */
    isSurplus(publisher: PublisherId): boolean
  }
  readonly expiredPublishers: {
    /**
     * The last sequence number that this publisher had when it expired, as of the applied index. Returns 0 if its
     * numbering may begin at 1.
     */
    duplicatesUpTo(publisher: PublisherId): number
  }
  /**
   * Checks the writes that this server accepted before it joined a cluster with an unrelated log, against that
   * cluster's accounts and ACLs (`log/quarantine.ts`).
   */
  readonly screening: {
    /** The log has accounts or ACLs. */
    hasRules(): boolean
    /** Called when this server joins a cluster with an unrelated log, before its own log is replaced. */
    begin(): void
    /** While true, `screen` must not be called. */
    readonly isBusy: boolean
    /**
     * Called when entries that still await the ACL check (`queued`) appear in the cluster's log (`by`), under the same
     * sequence numbers. Another server may have checked its own copies of them, and rejected some.
     */
    overtaken(queued: readonly EntryRun[], by: EntryRun): void
    /**
     * Starts checking the queued entries against the cluster's accounts and ACLs.
     * @param rules whether this server knows all of those rules or only some. With `later` it knows none, so every
     * entry is admitted for now.
     */
    screen(queued: readonly EntryRun[], rules: 'complete' | 'incomplete' | 'later'): EntryScreen
  }
  /** Finds the messages that a merge must not log again. `common` is the last index that the two logs share. */
  readonly mergeScreen: {
    /** The last ban or deletion, and the last purge, among the applied entries after this index. */
    latest(after?: LogIndex): ServerMessageOf<'AUTHENTICATE'>['revoked']
    /** For this side's own purges. Call before applied entries are truncated. */
    ofOwnSide(common: LogIndex): MessageScreen | undefined
    /** For the other side's purges, bans and deletions. Call once its log has been applied here. */
    ofOtherSide(common: LogIndex, undone: readonly EntryRun[]): MessageScreen | undefined
  }
  /** Stores the messages that are still needed after the log has dropped them. */
  readonly historyWriter: {
    /** Whether the history writer accepts no more entries until a later turn. */
    readonly isBusy: boolean
    /**
     * Moves the messages up to `upTo` to the history, possibly only some of them.
     * @returns the index up to which the log may be compacted; call again for the rest
     */
    take(upTo: LogIndex, old: OldEntries): LogIndex
  }
  /** Notes the publishers of the entries that the log drops while a merge may follow, for `describeDropped`. */
  readonly droppedPublishers: {
    /** Called before the log drops its entries up to this index. */
    record(upTo: LogIndex): void
    forget(): void
  }
  /**
   * Describes the entries after this index that the log has dropped, as JSON for the `skip` entry that replaces them in
   * a merge. It is called before a snapshot replaces the log. The returned function is called afterwards, with each
   * publisher's last sequence number in the new log.
   */
  describeDropped(after: LogIndex): ((loggedOf: (publisher: PublisherId) => number) => unknown) | undefined
  /** The jobs whose acknowledgements a truncation has undone, and the entries that name them in the new log. */
  readonly finishedJobs: {
    readonly readyAtMs: number
    isPending(): boolean
    entries(): Pick<PendingEntry, 'body' | 'kind'>[]
  }
  /** The log index up to which each session has confirmed delivery. It is stored with the log, but not replicated. */
  readonly cursors: {
    readonly hasChanged: boolean
    restore(publisher: PublisherId, index: LogIndex): void
    takeChanges(): (readonly [PublisherId, LogIndex])[]
    truncateTo(end: LogIndex): void
    forget(publisher: PublisherId): void
  }
  /**
   * The logical clock that orders the resumptions of a session across servers. Parents pass its value on to their
   * children.
   */
  readonly stamps: {
    stampForChildren(): { readonly resumedStamp?: number }
    sawStamp(stamp: number | undefined): void
  }
  /** Handlers for the server-to-server messages that belong to the broker rather than to replication. */
  readonly messages: {
    /** Returns false if the host does not expect this message from that direction. */
    handle(link: LinkId, message: ServerMessage, from: 'child' | 'parent'): boolean
    offered(link: LinkId, message: ServerMessageOf<'OFFER'>): void
    linkGone(link: LinkId): void
    status(): ServerStatus
  }
  readonly linkOwners: Readonly<Record<'offer' | 'capacity-request' | 'refuge', LinkOwner>>
  /** The broker's steps in a graceful shutdown. */
  readonly shutdown: {
    begin(): void
    /** Continues the shutdown, and returns whether the host's part is done. */
    advance(): boolean
    nextDeadlineMs(): number | undefined
    /**
     * How long the shutdown has spent closing client connections. This time does not count against the wait for
     * replication.
     */
    readonly closingMs: number
    /** Whether the broker still has entries to publish before the server may stop. */
    readonly isPublishing: boolean
  }
  /**
   * Listeners for tree changes: `first` runs before replication reacts, `beforeLog` before log replication resumes, and
   * `afterLog` afterwards.
   */
  readonly treeListeners: Readonly<Record<'beforeLog' | 'afterLog', readonly TreeListener[]>> & {
    readonly first: TreeListener
  }
  readonly logFollower: LogFollower
  /** All projections, including replication's own, in the order in which they are applied. */
  readonly projections: readonly LogProjection[]
}
