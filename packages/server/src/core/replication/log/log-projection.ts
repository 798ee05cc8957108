/**
 * State that is a function of the applied log, and so the same on every server at the same index. The host supplies one
 * ordered list, through which all are applied, truncated, settled and restarted. Each implements the hooks it needs.
 */
import type { LogEntry, LogIndex, LogRun } from '@jwp/protocol'
import type { StoredBase } from '../storage/store-change.js'

/** The log begins anew: from a snapshot of the parent, or from our own disk. */
export interface Restart {
  /** The baseline under the new log, with its tables. */
  readonly base: StoredBase
  /** So much of the log that ends now is the new one's, too. */
  readonly common: LogIndex
  /** The same, with the entries that will follow the baseline. Default: `common`. */
  readonly commonWithRoot?: LogIndex
  /** How far each publisher had come in what the log that ends now no longer kept. */
  readonly droppedBefore: StoredBase['marks']
}

export interface LogProjection {
  /**
   * The next committed entries, a run of activities that may be mixed. Unless they are retained, their bodies are
   * valid only during the call.
   * @param first the index of the first of them
   */
  applyActivities?(run: LogRun, first: LogIndex): void
  /** The next committed entry; no activity. */
  apply?(entry: LogEntry, index: LogIndex): void
  /** A run of entries has been applied: what concerns other pieces may be said now. */
  endApply?(): void
  /** The log was cut after `end`; of what was applied these entries are gone, oldest first. */
  truncateTo?(end: LogIndex, cut: readonly LogRun[]): void
  /** No entry up to here will be cut any more: what would have undone them can be forgotten. */
  settle?(index: LogIndex): void
  /** The log still has its old state; the projection takes over the new base as a whole. */
  restart?(restart: Restart): void
  /** The log and all other projections stand on the new base. */
  endRestart?(index: LogIndex): void
}

export class LogProjections implements LogProjection {
  #list: readonly LogProjection[] | undefined
  #ofActivities: readonly LogProjection[] | undefined
  #ofEnds: readonly LogProjection[] | undefined

  /** @param ordered is asked once, at the first change: the projections may be made later than this list */
  constructor(private readonly ordered: () => readonly LogProjection[]) {}

  get #all(): readonly LogProjection[] {
    return (this.#list ??= this.ordered())
  }

  /** The next committed entries of whatever kind. */
  applyRun(run: LogRun, first: LogIndex): void {
    if (run.kind === 'activity') this.applyActivities(run, first)
    else for (let k = 0; k < run.count; k++) this.apply(run.entryAt(k), first + k)
  }

  applyActivities(run: LogRun, first: LogIndex): void {
    this.#ofActivities ??= this.#all.filter((projection) => projection.applyActivities !== undefined)
    for (const projection of this.#ofActivities) projection.applyActivities!(run, first)
  }

  apply(entry: LogEntry, index: LogIndex): void {
    for (const projection of this.#all) projection.apply?.(entry, index)
  }

  endApply(): void {
    this.#ofEnds ??= this.#all.filter((projection) => projection.endApply !== undefined)
    for (const projection of this.#ofEnds) projection.endApply!()
  }

  truncateTo(end: LogIndex, cut: readonly LogRun[]): void {
    for (const projection of this.#all) projection.truncateTo?.(end, cut)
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
