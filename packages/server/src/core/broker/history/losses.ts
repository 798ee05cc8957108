/** What a reader of the history cannot get from this server, so that no result is silently short. */
import type { LogIndex, Timestamp } from '@jwp/protocol'
import type { ServerOptions } from '../../options.js'
import type { Log } from '../../replication/log/log.js'
import type { Archive } from './archive.js'
import { rangesOf, within, without, type Range } from './ranges.js'
import type { PolicyTable } from './rules.js'
import type { Selection } from './selection.js'

export interface LossesNeeds {
  readonly options: Pick<ServerOptions, 'limits'>
  readonly log: Pick<Log, 'at' | 'base' | 'epochAt' | 'lastTimestamp' | 'lineage'>
  readonly archive: Pick<Archive, 'ages' | 'coverage' | 'forgotten' | 'skips' | 'topics' | 'untracked'>
  readonly policies: Pick<PolicyTable, 'all' | 'covering' | 'of'>
  /** Those of these missing ranges, and any others, that are expected from other servers. */
  readonly expected: (holes: readonly Range[]) => readonly Range[]
}

export type Interval = readonly [from: LogIndex, to: LogIndex]

export class Losses {
  readonly #needs: LossesNeeds

  constructor(needs: LossesNeeds) {
    this.#needs = needs
  }

  /** The dropped ranges of this log that the archive does not cover, in order. */
  get holes(): Range[] {
    const { log, archive } = this.#needs
    const dropped = rangesOf(log.lineage, 0, log.base)
    const holes = without(dropped, archive.coverage)
    if (holes.length === 0) return holes
    const covered = within(archive.coverage, dropped)
    const end = log.at(log.base + 1)?.timestamp ?? log.lastTimestamp
    return holes.map((hole) => ({
      ...hole,
      fromTimestamp: covered.findLast(({ to }) => to <= hole.from)?.toTimestamp ?? 0,
      toTimestamp: covered.find(({ from }) => from >= hole.to)?.fromTimestamp ?? end,
    }))
  }

  /** The holes that no copy will fill, and that a policy would still keep. */
  get missing(): Range[] {
    const { holes } = this
    return without(holes, this.#needs.expected(holes)).filter((hole) => hole.toTimestamp > this.#oldestKept)
  }

  /** The largest part of (`from`, `to`] that can be read without waiting for a copy, from its start or its end. */
  readable([from, to]: Interval, isBackward = false): Interval {
    const { log, expected } = this.#needs
    if (from >= log.base) return [from, to]
    const { holes } = this
    const awaited = within(holes, expected(holes)).filter((hole) => hole.to > from && hole.from < to)
    return isBackward
      ? [Math.min(to, awaited.at(-1)?.to ?? from), to]
      : [from, Math.max(from, awaited[0]?.from ?? to)]
  }

  /** The disjoint intervals after this index in which selected messages may be gone for good, in order. */
  after(index: LogIndex, selection: Selection): Interval[] {
    const { log, archive, expected } = this.#needs
    if (index >= log.base) return []
    let lostUpTo = Math.max(
      index,
      ...filtersOf(selection).map((filter) => archive.forgotten.of(filter).index),
    )
    for (const { topic, removedIndex, removedTimestamp } of archive.topics.withRemovals)
      if (removedIndex > lostUpTo && removedTimestamp > selection.floorOf(topic)) lostUpTo = removedIndex
    lostUpTo = Math.min(lostUpTo, log.base)
    const { holes } = this
    const lost = without(holes, expected(holes)).map(
      ({ from, to }) => [Math.max(from, lostUpTo), to] as const,
    )
    return [[index, lostUpTo] as const, ...lost].filter(([from, to]) => from < to)
  }

  /** The number of messages that `skip` entries in this dropped interval stand for. */
  skippedIn([after, upTo]: Interval): number {
    const { archive, log } = this.#needs
    return archive.skips
      .filter(([epoch, index]) => index > after && index <= upTo && log.epochAt(index) === epoch)
      .reduce((sum, [, , , from, to]) => sum + Math.max(0, to - from + 1), 0)
  }

  /** Whether a copy is expected of messages between these timestamps. */
  isAwaited(after: Timestamp, before: Timestamp): boolean {
    return this.#needs.expected(this.holes).some((range) => overlaps(range, after, before))
  }

  /** Whether selected messages between these timestamps may be missing, although their policy's age allows them. */
  isIncomplete(selection: Selection, after: Timestamp, before: Timestamp): boolean {
    const { archive, policies, expected } = this.#needs
    for (const { topic, removedTimestamp } of archive.topics.withRemovals) {
      if (removedTimestamp <= after || removedTimestamp <= selection.floorOf(topic)) continue
      if (removedTimestamp > this.#expiredUpTo(policies.of(topic || undefined)?.ageMs)) return true
    }
    const from = Math.max(after, this.#oldestKept)
    const { holes } = this
    return (
      archive.untracked > from ||
      [...holes, ...expected(holes)].some((range) => overlaps(range, from, before))
    )
  }

  /** Selected messages up to this timestamp may be gone, for whatever reason. */
  goneUpTo(selection: Selection): Timestamp {
    const { archive } = this.#needs
    let gone = this.holes.at(-1)?.toTimestamp ?? 0
    for (const filter of filtersOf(selection)) gone = Math.max(gone, archive.forgotten.of(filter).timestamp)
    for (const { topic, removedTimestamp } of archive.topics.withRemovals)
      if (removedTimestamp > gone && selection.floorOf(topic) < Infinity) gone = removedTimestamp
    return gone
  }

  get #oldestKept(): Timestamp {
    return Math.min(
      this.#expiredUpTo(),
      ...this.#needs.policies.all().map(({ ageMs }) => this.#expiredUpTo(ageMs)),
    )
  }

  #expiredUpTo(ageMs = this.#needs.options.limits.retentionMs): Timestamp {
    return this.#needs.archive.ages.olderThan(ageMs)
  }
}

const filtersOf = ({ filters, broadcasts }: Selection): readonly (string | undefined)[] =>
  broadcasts ? [undefined, ...filters] : filters

const overlaps = ({ fromTimestamp, toTimestamp }: Range, after: Timestamp, before: Timestamp): boolean =>
  toTimestamp > after && fromTimestamp + 1 < before

/** Counts within the parts of (`from`, `to`] that lie in these intervals. */
export function countIn(
  intervals: readonly Interval[],
  [from, to]: Interval,
  between: (after: LogIndex, upTo: LogIndex) => number,
): number {
  return intervals.reduce((sum, [start, end]) => {
    const [after, upTo] = [Math.max(from, start), Math.min(to, end)]
    return after < upTo ? sum + between(after, upTo) : sum
  }, 0)
}
