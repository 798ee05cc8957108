/** Counts the stored jobs of any number of groups, in steps, with one pass over the log's topic index. */
import type { LogIndex } from '@jwp/protocol'
import { finish, type Steps } from '../../base/turn-budget.js'
import { TopicTree } from '../common/topic-tree.js'
import type { HistoryParts } from '../history/parts.js'
import type { LoggedTopic, RunVisitor } from '../history/storage/log-topics.js'
import type { Interval } from '../history/values/intervals.js'

/** The unpurged messages of a filter in (`after`, `upTo`]. `countJobs` adds them to `count`. */
export interface JobRange {
  readonly filter: string
  readonly after: LogIndex
  readonly upTo: LogIndex
  count: number
}

/** The log entries per step, and the step's cost. */
const [stepEntries, stepUs] = [2_048, 400]
/** The cost of reading one row of the history's index. */
const seriesUs = 20

export function* countJobs(needs: HistoryParts, ranges: readonly JobRange[]): Steps<void> {
  const { log, logTopics, storedHistory, history } = needs
  const visitorOf = visitorsFor(needs, ranges)
  const end = ranges.reduce((last, { upTo }) => Math.max(last, upTo), 0)
  const stored: Interval[] = []
  for (let at = ranges.reduce((first, { after }) => Math.min(first, after), end); at < end;) {
    // The log may have moved further entries to the history since the last step.
    const next = Math.min(end, at < log.base ? log.base : at + stepEntries)
    if (at < log.base) stored.push([at, next])
    else {
      finish(logTopics.walk([at, next], visitorOf))
      yield (stepUs * (next - at)) / stepEntries
    }
    at = next
  }
  for (const range of ranges)
    for (const [from, to] of stored) {
      const part: Interval = [Math.max(from, range.after), Math.min(to, range.upTo)]
      if (part[0] >= part[1]) continue
      const selection = history.select({ filters: [range.filter], broadcasts: false })
      for (const row of storedHistory.topics.matching(selection)) {
        const { count, steps } = history.storedTotals(row, part, selection)
        range.count += count
        yield steps * seriesUs
      }
    }
}

function visitorsFor(
  { policies }: HistoryParts,
  ranges: readonly JobRange[],
): (logged: LoggedTopic) => RunVisitor | undefined {
  const [lists, tree] = [new Map<string, JobRange[]>(), new TopicTree<JobRange[]>()]
  for (const range of ranges)
    if (lists.get(range.filter)?.push(range) === undefined) lists.set(range.filter, [range])
  for (const [filter, list] of lists) tree.set(filter, list)
  const visitorFor = (topic: string): RunVisitor | undefined => {
    const matching = topic === '' ? [] : tree.matchedBy(topic).flat()
    if (matching.length === 0) return undefined
    const purgedUpTo = policies.purgedUpTo(topic)
    return ({ index, timestamp, count }) => {
      const before = index - 1 + Math.max(0, purgedUpTo + 1 - timestamp)
      for (const range of matching)
        range.count += Math.max(0, Math.min(index + count - 1, range.upTo) - Math.max(before, range.after))
    }
  }
  const visitors = new Map<LoggedTopic, RunVisitor | undefined>()
  return (logged) => {
    if (!visitors.has(logged)) visitors.set(logged, visitorFor(logged.topic))
    return visitors.get(logged)
  }
}
