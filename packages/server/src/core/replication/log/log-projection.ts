/**
 * A projection is state computed from the applied log, and so is the same on every server at the same index. The broker
 * supplies the list of projections, whose hooks are called in list order. Each implements only the hooks that it needs.
 */
import type { LogEntry, LogIndex, LogRun, PublisherId } from '@jwp/protocol'
import type { StoredBase } from './store-change.js'

/** Describes a restart of the log from the parent's snapshot or from our own disk. */
export interface Restart {
  /** The snapshot that the new log starts from, including its tables. */
  readonly base: StoredBase
  /** The old and the new log are identical up to this index. */
  readonly common: LogIndex
  /**
   * The old log and the root's whole log are identical up to this index. Unlike `common`, it may lie beyond the
   * snapshot. Default: `common`.
   */
  readonly commonWithRoot?: LogIndex
  /** Each publisher's last sequence number in the compacted part of the old log. */
  readonly droppedBefore: StoredBase['marks']
  /** What the projections have built from the snapshot's parts while they arrived, by projection. */
  readonly staged?: ReadonlyMap<LogProjection, unknown>
}

export interface LogProjection {
  /**
   * Applies the next batch of committed messages, whose publishers and topics may differ. Unless they are retained
   * messages, their bodies are valid only during the call.
   * @param first the index of the first of them
   */
  applyActivities?(run: LogRun, first: LogIndex): void
  /** Applies the next committed entry. Published messages go to `applyActivities` instead. */
  apply?(entry: LogEntry, index: LogIndex): void
  /** Called after a batch of entries has been applied, when the projection may notify other components. */
  endApply?(): void
  /** The entries after `end` are about to be truncated, whether or not they have been applied. */
  beforeTruncation?(end: LogIndex): void
  /** The new log has other messages under sequence numbers of this publisher that were truncated. */
  numbersReused?(publisher: PublisherId): void
  /** The log was truncated after `end`. The runs are the removed entries that had been applied, oldest first. */
  truncateTo?(end: LogIndex, removed: readonly LogRun[]): void
  /** No entry up to `index` can be truncated any more, so their undo records can be discarded. */
  settle?(index: LogIndex): void
  /** Replaces this component's state with that of a snapshot. The log itself has not been replaced yet. */
  restart?(restart: Restart): void
  /** Called once the log and all state derived from it have been reset to a snapshot at `index`. */
  endRestart?(index: LogIndex): void
}

export class LogProjections implements LogProjection {
  #list: readonly LogProjection[] | undefined
  #withApplyActivities: readonly LogProjection[] | undefined
  #withEndApply: readonly LogProjection[] | undefined

  /** @param ordered evaluated once, on first use, so that the projections can be constructed after this object */
  constructor(private readonly ordered: () => readonly LogProjection[]) {}

  get #all(): readonly LogProjection[] {
    return (this.#list ??= this.ordered())
  }

  /** Applies the next batch of committed entries, of any kind. */
  applyRun(run: LogRun, first: LogIndex): void {
    if (run.kind === 'activity') this.applyActivities(run, first)
    else for (let k = 0; k < run.count; k++) this.apply(run.entryAt(k), first + k)
  }

  applyActivities(run: LogRun, first: LogIndex): void {
    this.#withApplyActivities ??= this.#all.filter((projection) => projection.applyActivities !== undefined)
    for (const projection of this.#withApplyActivities) projection.applyActivities!(run, first)
  }

  apply(entry: LogEntry, index: LogIndex): void {
    for (const projection of this.#all) projection.apply?.(entry, index)
  }

  endApply(): void {
    this.#withEndApply ??= this.#all.filter((projection) => projection.endApply !== undefined)
    for (const projection of this.#withEndApply) projection.endApply!()
  }

  beforeTruncation(end: LogIndex): void {
    for (const projection of this.#all) projection.beforeTruncation?.(end)
  }

  numbersReused(publisher: PublisherId): void {
    for (const projection of this.#all) projection.numbersReused?.(publisher)
  }

  truncateTo(end: LogIndex, removed: readonly LogRun[]): void {
    for (const projection of this.#all) projection.truncateTo?.(end, removed)
  }

  settle(index: LogIndex): void {
    for (const projection of this.#all) projection.settle?.(index)
  }

  restart(restart: Restart): void {
    for (const projection of this.#all) projection.restart?.(restart)
  }

  endRestart(index: LogIndex): void {
    for (const projection of this.#all) projection.endRestart?.(index)
  }
}
