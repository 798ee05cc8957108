/** What replication needs to know about the broker's publishers. */
import type { EntryRun, LogIndex, NumberRange, PublisherId } from '@jwp/protocol'
import type { StorageHost } from '../storage/host.js'

export interface PublishersHost extends Pick<StorageHost, 'cursors'> {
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
}
