/** What storage needs from the broker. */
import type { LogIndex, LogRun, PublisherId } from '@jwp/protocol'
import type { TableChanges } from '../../base/table-changes.js'

export interface StorageHost {
  readonly tables: {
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
  }
  /** The log index up to which each session has confirmed delivery. It is stored with the log, but not replicated. */
  readonly cursors: {
    readonly hasChanged: boolean
    restore(publisher: PublisherId, index: LogIndex): void
    takeChanges(): (readonly [PublisherId, LogIndex])[]
    truncateTo(end: LogIndex): void
    forget(publisher: PublisherId): void
  }
}
