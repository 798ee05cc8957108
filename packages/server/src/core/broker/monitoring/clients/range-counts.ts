/** Counts the messages that clients wait for, with one pass over the log's topic index for any number of clients. */
import { broadcastFilter, metaOf, type LogIndex, type LogRun } from '@jwp/protocol'
import type { Subject } from '../../acl/rule.js'
import type { FilterRange } from '../../common/client-view.js'
import { firstWhere } from '../../common/first-where.js'
import { TopicTree } from '../../common/topic-tree.js'
import { united, type Interval } from '../../history/intervals.js'
import type { LoggedTopic, RunVisitor } from '../../history/log-topics.js'
import { isPastExpiry } from '../../history/message-expiry.js'
import type { HistoryParts } from '../../history/parts.js'
import { forEach, type Job } from '../job.js'

/** The messages in any of these ranges that the subject may read. `countRanges` fills in the rest. */
export interface Tally {
  readonly subject: Subject
  readonly ranges: readonly FilterRange[]
  count: number
  isUpperBound: boolean
}

export const tallyOf = (subject: Subject, ranges: readonly FilterRange[] = []): Tally => ({
  subject,
  ranges: ranges.filter(({ after, upTo }) => after < upTo),
  count: 0,
  isUpperBound: false,
})

/** A set of log indexes that grows at its end. */
class IndexSet {
  readonly #lasts: LogIndex[] = []
  /** The size of the set up to each of those. */
  readonly #sums: number[] = []

  add(first: LogIndex, count: number): void {
    this.#sums.push((this.#sums.at(-1) ?? 0) + count)
    this.#lasts.push(first + count - 1)
  }

  countIn(intervals: readonly Interval[]): number {
    return intervals.reduce((sum, [after, upTo]) => sum + this.#upTo(upTo) - this.#upTo(after), 0)
  }

  #upTo(index: LogIndex): number {
    const k = firstWhere(this.#lasts, (last) => last >= index)
    const before = this.#sums[k - 1] ?? 0
    return k === this.#lasts.length ? before : Math.max(before, this.#sums[k]! - (this.#lasts[k]! - index))
  }
}

interface TopicMessages {
  readonly topic: string
  readonly all: IndexSet
  readonly reliable: IndexSet
}

interface FilterMessages {
  needsReliable: boolean
  readonly topics: TopicMessages[]
}

export function* countRanges(needs: HistoryParts, all: readonly Tally[]): Job<void> {
  const tallies = all.filter(({ ranges }) => ranges.length > 0)
  if (tallies.length === 0) return
  const byFilter = new Map<string, FilterMessages>()
  const tree = new TopicTree<FilterMessages>()
  let [after, upTo] = [Infinity, 0]
  for (const { ranges } of tallies) {
    yield* forEach(ranges, (range) => {
      let messages = byFilter.get(range.filter)
      if (messages === undefined) {
        byFilter.set(range.filter, (messages = { needsReliable: false, topics: [] }))
        tree.set(range.filter, messages)
      }
      messages.needsReliable ||= range.isReliableOnly === true
      ;[after, upTo] = [Math.min(after, range.after), Math.max(upTo, range.upTo)]
    })
    yield
  }
  const { base } = needs.log
  const visitors = new Map<LoggedTopic, RunVisitor>()
  yield* needs.logTopics.walk([Math.max(after, base), upTo], (logged) => {
    if (visitors.has(logged)) return visitors.get(logged)
    const filters = tree.matchedBy(logged.topic || broadcastFilter)
    if (filters.length > 0) visitors.set(logged, collectorOf(needs, logged.topic, filters))
    return filters.length > 0 ? visitors.get(logged) : undefined
  })
  for (const tally of tallies) {
    yield* countInLog(needs, tally, byFilter)
    if (tally.ranges.some((range) => range.after < base)) yield* countInArchive(needs, tally, base)
    yield
  }
}

function collectorOf(needs: HistoryParts, topic: string, filters: readonly FilterMessages[]): RunVisitor {
  const messages = { topic, all: new IndexSet(), reliable: new IndexSet() }
  for (const { topics } of filters) topics.push(messages)
  const needsReliable = filters.some((each) => each.needsReliable)
  const purgedUpTo = needs.policies.purgedUpTo(topic || undefined)
  return ({ index, timestamp, count }) => {
    const [first, last] = [index + Math.max(0, purgedUpTo + 1 - timestamp), index + count - 1]
    if (first <= last) messages.all.add(first, last + 1 - first)
    for (let at = first; needsReliable && at <= last;) {
      const run = needs.log.runFrom(at, last)
      for (let k = 0; k < run.count; k++, at++) if (isReliable(needs, run, k)) messages.reliable.add(at, 1)
    }
  }
}

function isReliable(needs: HistoryParts, run: LogRun, k: number): boolean {
  const { qos, ttl } = metaOf(run.bodyAt(k), needs.platform)
  return qos !== 0 && ttl !== 0 && (ttl === undefined || !isPastExpiry(needs, run, k))
}

function* countInLog(
  needs: HistoryParts,
  tally: Tally,
  byFilter: ReadonlyMap<string, FilterMessages>,
): Job<void> {
  const byTopic = yield* rangesByTopic(tally, (filter) => byFilter.get(filter)!.topics)
  yield* forEach(byTopic, ([{ topic, all, reliable }, ranges]) => {
    if (!mayRead(needs, tally, topic)) return
    const whole = intervalsOf(ranges.filter(({ isReliableOnly }) => isReliableOnly !== true))
    tally.count += all.countIn(whole) + reliable.countIn(intervalsOf(ranges)) - reliable.countIn(whole)
  })
}

/** It reads the archive's index, which does not have the QoS of each message. */
function* countInArchive(needs: HistoryParts, tally: Tally, base: LogIndex): Job<void> {
  const { archive, history } = needs
  const wantedBy = (filter: string) =>
    filter === broadcastFilter ? { filters: [], broadcasts: true } : { filters: [filter], broadcasts: false }
  const byTopic = yield* rangesByTopic(tally, (filter) => archive.topics.matching(wantedBy(filter)))
  for (const [row, ranges] of byTopic) {
    if (!mayRead(needs, tally, row.topic)) continue
    const selection = history.select(wantedBy(row.topic || broadcastFilter))
    const mayHaveUnwanted =
      row.unreliableUpTo > row.thinned.upTo && ranges.some(({ isReliableOnly }) => isReliableOnly === true)
    for (const [after, upTo] of intervalsOf(ranges)) {
      if (after >= base) break
      const { count } = history.archivedTotals(row, [after, Math.min(upTo, base)], selection)
      tally.count += count
      tally.isUpperBound ||= mayHaveUnwanted && count > 0
    }
    yield
  }
}

/** A message counts once, however many of the filters match it. */
function* rangesByTopic<Topic>(
  { ranges }: Tally,
  topicsOf: (filter: string) => Iterable<Topic>,
): Job<Map<Topic, FilterRange[]>> {
  const byTopic = new Map<Topic, FilterRange[]>()
  for (const [k, range] of ranges.entries()) {
    yield* forEach(topicsOf(range.filter), (topic) => {
      if (byTopic.get(topic)?.push(range) === undefined) byTopic.set(topic, [range])
    })
    if (k % 64 === 63) yield
  }
  return byTopic
}

const intervalsOf = (ranges: readonly FilterRange[]): readonly Interval[] =>
  united(ranges.map(({ after, upTo }) => [after, upTo]))

const mayRead = ({ permissions }: HistoryParts, { subject }: Tally, topic: string): boolean =>
  permissions.now.allows(subject, 'subscribe', topic || undefined)
