/** What a merge needs from the broker. */
import type { EntryRun, LogIndex, PendingEntry, ServerMessageOf, Timestamp } from '@jwp/protocol'

/** Returns the entries that would restore those of some recorded revocations that the tables no longer have. */
export type MissingRevocations = () => Pick<PendingEntry, 'body' | 'kind'>[]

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

export interface MergeHost {
  readonly tables: {
    /** Records which rights are revoked now. Undefined if none is. */
    revocations(): MissingRevocations | undefined
    /** Records which rights these entries revoke. Undefined if they revoke none. */
    revocationsAmong(runs: readonly EntryRun[]): MissingRevocations | undefined
  }
  /**
   * Checks the writes that this server accepted before it joined a cluster with an unrelated log, against that
   * cluster's accounts and ACLs (`quarantine.ts`).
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
  /** The jobs whose acknowledgements a truncation has undone, and the entries that name them in the new log. */
  readonly finishedJobs: {
    readonly readyAtMs: number
    isPending(): boolean
    entries(): Pick<PendingEntry, 'body' | 'kind'>[]
  }
}
