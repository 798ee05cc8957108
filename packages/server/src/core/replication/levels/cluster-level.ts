/**
 * The cluster's feature level, which determines the entry kinds that its log may hold. It is the highest level that any
 * entry needs, and never decreases.
 */
import { EntryRun, levelNeededBy, type LogEntry, type LogIndex } from '@jwp/protocol'
import type { LogProjection, Restart } from '../log/log-projection.js'
import type { Shared } from '../../base/shared.js'

export class ClusterLevel implements LogProjection {
  /** The feature level as of the last compacted log entry. */
  #base = 1
  /** The increases of the feature level in the entries that the log still holds. */
  #steps: (readonly [index: LogIndex, level: number])[] = []
  #highest = 1

  constructor(private readonly needs: Pick<Shared, 'platform'>) {}

  /**
   * The highest feature level seen in this server's log or a neighbour's. The applied log (`inLog`) may be at a lower
   * level, briefly or after a merge.
   */
  get now(): number {
    return this.#highest
  }

  /** The level according to the applied log. */
  get inLog(): number {
    return this.#steps.at(-1)?.[1] ?? this.#base
  }

  at(index: LogIndex): number {
    return this.#steps.findLast(([from]) => from <= index)?.[1] ?? this.#base
  }

  /** Records that a log needs this feature level, such as the log of a current or joining neighbour. */
  saw(level: number): void {
    this.#highest = Math.max(this.#highest, level)
  }

  apply(entry: LogEntry, index: LogIndex): void {
    const level = levelNeededBy([EntryRun.of(entry)], this.needs.platform)
    if (level <= this.inLog) return
    this.#steps.push([index, level])
    this.saw(level)
  }

  truncateTo(end: LogIndex): void {
    this.#steps = this.#steps.filter(([index]) => index <= end)
  }

  settle(settled: LogIndex): void {
    if ((this.#steps[0]?.[0] ?? Infinity) > settled) return
    this.#base = this.at(settled)
    this.#steps = this.#steps.filter(([index]) => index > settled)
  }

  restart({ base }: Restart): void {
    this.#base = base.level ?? 1
    this.#steps = []
    this.saw(this.#base)
  }
}
