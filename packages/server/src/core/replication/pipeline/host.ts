/** What the pipeline needs from the broker, mostly for snapshots and compaction. */
import type { EntryRun, LogIndex, LogRun, PublisherId } from '@jwp/protocol'
import type { Steps } from '../../base/turn-budget.js'
import type { Restart } from '../log/log-projection.js'
import type { Tables } from '../log/store-change.js'
import type { PublishersHost } from '../publishers/host.js'

/**
 * Entries up to `oldUpTo` are older than `--retention-age`, and those up to `oldInBacklogUpTo` are older than
 * `--backlog-age`.
 */
export interface OldEntries {
  readonly oldUpTo: LogIndex
  readonly oldInBacklogUpTo: LogIndex
}

export interface PipelineHost extends PublishersHost {
  /** Access to the broker's replicated tables, for snapshots and log compaction. */
  readonly tables: {
    /** The tables as of the call, whenever the steps are taken. */
    at(index: LogIndex): Steps<Tables>
    /** Validates the table rows of a snapshot, which the wire decoder does not fully check. @throws RangeError */
    checked<Rows extends Tables>(tables: Rows): Rows
    /** Begins to build the tables of an arriving snapshot beside the current ones. `add` takes its checked parts. */
    stage(): { add(part: Tables): void; readonly staged: NonNullable<Restart['staged']> }
    /**
     * Called before a snapshot replaces the tables. The returned function is called afterwards, to republish what the
     * snapshot lacks.
     */
    beforeSnapshot(): () => void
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
         * Decides compare-and-set conditions and discards late MQTT messages, just before the root appends a batch.
         * Returns the entries to append in place of the batch's first entries; the root calls again for the rest.
         */
        nextOf(run: EntryRun, firstTimestamp: number): EntryRun
        /**
         * Returns the entries to queue again in place of those truncated because an operator promoted another server to
         * root.
         */
        afterPromotion(runs: readonly LogRun[], isAnyCommitted: boolean): LogRun[]
      }
    | undefined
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
}
