/**
 * The level of this network: which kinds of entries its log may hold. It is the highest that an entry of the log needs,
 * and it never falls.
 */
import { EntryRun, levelNeededBy, type LogEntry, type LogIndex, type Platform } from '@jwp/protocol'
import type { LogProjection, Restart } from './log-projection.js'

export interface NetworkLevelNeeds {
  readonly platform: Pick<Platform, 'decodeUtf8'>
}

export class NetworkLevel implements LogProjection {
  readonly #needs: NetworkLevelNeeds
  /** Where the kept log begins. */
  #base = 1
  /** Where it rose since then. */
  #steps: (readonly [index: LogIndex, level: number])[] = []
  #highest = 1

  constructor(needs: NetworkLevelNeeds) {
    this.#needs = needs
  }

  /** As far as it was heard of here: the log may say so only in a moment, or again after two logs became one. */
  get now(): number {
    return this.#highest
  }

  /** What the applied log says. */
  get inLog(): number {
    return this.#steps.at(-1)?.[1] ?? this.#base
  }

  at(index: LogIndex): number {
    return this.#steps.findLast(([from]) => from <= index)?.[1] ?? this.#base
  }

  /** A server that is attached to this one, or will be, has a log of this level. */
  saw(level: number): void {
    this.#highest = Math.max(this.#highest, level)
  }

  apply(entry: LogEntry, index: LogIndex): void {
    const level = levelNeededBy([EntryRun.of(entry)], this.#needs.platform)
    if (level <= this.inLog) return
    this.#steps.push([index, level])
    this.saw(level)
  }

  cutTo(end: LogIndex): void {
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

  endRestart(): void {
    // It is known already.
  }
}
