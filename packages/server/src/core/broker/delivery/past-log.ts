/**
 * A stable view of the history up to an index. It keeps entries that are truncated meanwhile, since the reader's stream
 * treats them as delivered when they reappear.
 */
import type { LogIndex, LogRun } from '@jwp/protocol'
import type { Slice } from '../history/chunks.js'
import type { History } from '../history/history.js'
import type { Interval } from '../history/losses.js'
import { clip, type Found, type Query } from '../history/scan.js'

export class PastLog {
  /** The view equals this server's history up to this index. */
  #common: LogIndex
  /** The truncated messages after it. */
  #truncated: Slice[] = []
  /** What a snapshot has replaced. */
  readonly lost: Interval[] = []

  constructor(
    private readonly history: Pick<History, 'inLogOrder'>,
    readonly end: LogIndex,
  ) {
    this.#common = end
  }

  /** As `History.inLogOrder`. */
  *scan(query: Query): Generator<Found> {
    const { isBackward, beforeIndex } = query
    const truncated = this.#truncated.flatMap((slice) => clip(slice, query) ?? [])
    const common = Math.min(beforeIndex, this.#common + 1)
    if (isBackward) yield* truncated.reverse()
    let reached = 0
    for (const found of this.history.inLogOrder({ ...query, beforeIndex: common })) {
      reached = found.index
      yield found
    }
    if (isBackward || reached < common) return
    yield* truncated
    yield { index: beforeIndex, timestamp: Infinity }
  }

  /** @param runs the truncated entries, oldest first */
  truncateTo(end: LogIndex, runs: readonly LogRun[]): void {
    const slices: Slice[] = []
    let index = end + 1
    for (const run of runs) {
      const count = Math.min(run.count, this.#common + 1 - index)
      if (count > 0 && run.kind === 'activity') slices.push({ run: run.slice(0, count), index })
      index += run.count
    }
    this.#truncated = [...slices, ...this.#truncated]
    this.#common = Math.min(this.#common, end)
  }

  restartAt(common: LogIndex): void {
    if (common < this.#common) this.lost.push([common, this.#common])
    this.#common = Math.min(this.#common, common)
  }
}
