/** Reads past messages from the archive and the log as one sequence. */
import { ticksPerMs, type Epoch, type LogIndex, type Timestamp } from '@jwp/protocol'
import type { ServerOptions } from '../../options.js'
import type { Log } from '../../replication/log/log.js'
import { areMostOf, batchAt, fewTopicsOf, scanEpoch } from './archive-scan.js'
import { DamagedChunk, type Archive } from './archive.js'
import { cut, decodeSlices } from './chunks.js'
import type { LogTopics } from './log-topics.js'
import { rangesOf, within, without, type Range } from './ranges.js'
import type { PolicyTable } from './rules.js'
import { merge, timestampOf, type Found, type Query } from './scan.js'
import { Selection } from './selection.js'
import type { Chunk } from './store.js'
import { unarchivedOf } from './unarchived.js'

export interface HistoryNeeds {
  readonly options: Pick<ServerOptions, 'limits'>
  readonly log: Pick<Log, 'base' | 'epochAt' | 'lineage' | 'lineageUpTo'>
  readonly archive: Archive
  readonly logTopics: Pick<
    LogTopics,
    'all' | 'revision' | 'scan' | 'timestampBehind' | 'totalsAfter' | 'totalsOf'
  >
  readonly policies: Pick<PolicyTable, 'of' | 'purgedUpTo' | 'version'>
}

export interface Wanted {
  readonly filters: readonly string[]
  readonly broadcasts: boolean
  /** False for a backlog, which outlasts its topics' policies. */
  readonly obeysPolicies: boolean
  readonly mayRead?: (topic: string | undefined) => boolean
}

/** Bounds the cost of `hiddenUpTo`, per source of topics. */
const maxVisited = 10_000
const maxSelected = 1_024

export class History {
  readonly #needs: HistoryNeeds

  constructor(needs: HistoryNeeds) {
    this.#needs = needs
  }

  /** A forward scan that ends at this index stays valid as long as the result is unchanged. */
  revisionUpTo(end: LogIndex): string {
    const { archive, logTopics, policies, log } = this.#needs
    const ofArchive = `${archive.revision} ${policies.version}`
    return end <= log.base ? ofArchive : `${ofArchive} ${logTopics.revision} ${log.base}`
  }

  select({ filters, broadcasts, obeysPolicies, mayRead }: Wanted): Selection {
    return new Selection(filters, broadcasts, (topic) => {
      if (mayRead?.(topic || undefined) === false) return Infinity
      const purged = this.#needs.policies.purgedUpTo(topic || undefined)
      return obeysPolicies ? Math.max(purged, this.#beyondPolicy(topic)) : purged
    })
  }

  /** The highest floor of the selected topics, including those that a scan has not reached. A lower bound. */
  hiddenUpTo(selection: Selection): Timestamp {
    const { archive, logTopics } = this.#needs
    for (const topics of [logTopics.all, archive.topics.matching(selection)]) {
      let [visited, selected] = [0, 0]
      for (const { topic } of topics) {
        if (selection.floorOf(topic) < Infinity) selected++
        if (++visited === maxVisited || selected === maxSelected) break
      }
    }
    return selection.highestFloor
  }

  /** The messages of this log, by index. The last result is at the query's bound, unless damage ends the scan. */
  *inLogOrder(query: Query): Generator<Found> {
    const { log, archive, logTopics } = this.#needs
    const { isBackward, afterIndex, beforeIndex } = query
    const ranges =
      afterIndex >= log.base ? [] : rangesOf(log.lineageUpTo(log.base), afterIndex, beforeIndex - 1)
    try {
      if (isBackward) yield* logTopics.scan(query)
      const few = ranges.length === 0 ? [] : fewTopicsOf(archive, query)
      const topics = !isBackward && areMostOf(archive, few) ? undefined : few
      if (topics?.length !== 0)
        for (const range of isBackward ? ranges.reverse() : ranges)
          yield* scanRange(archive, range, query, topics)
      if (ranges.length > 0) archive.assertIntact()
      if (!isBackward) yield* logTopics.scan(query)
      yield isBackward ? { index: afterIndex, timestamp: 0 } : { index: beforeIndex, timestamp: Infinity }
    } catch (error) {
      if (!(error instanceof DamagedChunk)) throw error
    }
  }

  /** The same by timestamp, with the messages that only the other side of a partition has ordered. */
  *inTimeOrder(query: Query): Generator<Found> {
    const { log, archive, logTopics } = this.#needs
    const { isBackward, afterTimestamp, beforeTimestamp } = query
    const topics = fewTopicsOf(archive, query)
    const scanOf = function* (range: Range): Generator<Found> {
      yield { index: 0, timestamp: isBackward ? range.toTimestamp : range.fromTimestamp }
      yield* scanRange(archive, range, query, topics)
    }
    const isInTime = (range: Range): boolean =>
      topics?.length !== 0 && range.toTimestamp > afterTimestamp && range.fromTimestamp < beforeTimestamp
    const ours = within(archive.coverage, rangesOf(log.lineage, 0, log.base)).filter(isInTime)
    const theirs = without(archive.coverage, rangesOf(log.lineage, 0, Infinity)).filter(isInTime)
    const scans = [
      logTopics.scan(query),
      ...ours.map(scanOf),
      ...theirs.map((range) => this.#unique(scanOf(range), range)),
    ]
    try {
      archive.assertIntact()
      yield* merge(scans, isBackward)
      yield { index: 0, timestamp: isBackward ? afterTimestamp : beforeTimestamp }
    } catch (error) {
      if (!(error instanceof DamagedChunk)) throw error
    }
  }

  /** An index of this log's archived part that precedes all kept messages from this timestamp on. */
  indexBefore(timestamp: Timestamp, holes: readonly Range[]): LogIndex {
    const { log, archive } = this.#needs
    const hole = holes.find(({ toTimestamp }) => toTimestamp >= timestamp)?.from ?? log.base
    try {
      for (const { epoch, to } of rangesOf(log.lineage, 0, log.base)) {
        const batch = batchAt(archive.store, epoch, timestamp)
        if (batch !== undefined && batch.from < to) return Math.min(hole, batch.from)
      }
    } catch (error) {
      if (archive.store.isLost !== true) throw error
    }
    return archive.store.isLost === true ? 0 : hole
  }

  /**
   * A merge appends the other side's messages to this log, or else logs a `skip` for their numbers. So of that side's
   * archive, the skipped numbers are the ones that this log lacks. Expired publishers have no skip.
   */
  *#unique(scan: Iterable<Found>, { toTimestamp }: Range): Generator<Found> {
    const { archive, options } = this.#needs
    const skips = archive.skips.filter(([epoch, index]) => this.#isOurs(epoch, index))
    const expiredUpTo = toTimestamp - options.limits.sessionLifetimeMs * ticksPerMs
    for (const item of scan) {
      const { run, index } = item
      if (run === undefined || timestampOf(item) <= expiredUpTo) yield item
      else
        for (const [, , publisher, from, to] of skips) {
          const [start, end] = [run.countUpTo(from - 1), run.countUpTo(to)]
          if (publisher === run.publisher && start < end) yield cut({ run, index }, start, end)
        }
    }
  }

  #isOurs(epoch: Epoch, index: LogIndex): boolean {
    return this.#needs.log.epochAt(index) === epoch
  }

  /** The newest timestamp that the topic's policy excludes, although the log or a backlog may still hold it. */
  #beyondPolicy(topic: string): Timestamp {
    const { archive, logTopics, policies } = this.#needs
    const policy = policies.of(topic || undefined)
    if (policy === undefined) return 0
    const expired = archive.ages.olderThan(policy.ageMs)
    const inLog = logTopics.totalsOf(topic).count
    if (inLog > policy.messages) return Math.max(expired, logTopics.timestampBehind(topic, policy.messages))
    const row = archive.topics.all.get(topic)
    let excess = unarchivedOf(this.#needs, topic).count + (row?.count ?? 0) - policy.messages
    if (excess < 0) return expired
    for (const chunk of excess === 0 ? [] : archive.store.ofTopic(topic, 0)) {
      // The store has evicted chunks until the next write, but the row no longer counts them.
      if (chunk.lastTimestamp < row!.oldestTimestamp) continue
      if (excess === chunk.count) return Math.max(expired, chunk.lastTimestamp)
      if (excess > chunk.count) excess -= chunk.count
      else return Math.max(expired, this.#timestampIn(chunk, excess))
    }
    return Math.max(expired, row?.removedTimestamp ?? 0)
  }

  /** Of the chunk's message with this ordinal, from 1 on. */
  #timestampIn(chunk: Chunk, ordinal: number): Timestamp {
    const content = this.#needs.archive.store.read(chunk)
    let left = ordinal
    for (const { run } of typeof content === 'string' ? [] : decodeSlices(content)) {
      if (left <= run.count) return run.firstTimestamp + left - 1
      left -= run.count
    }
    return chunk.firstTimestamp - 1
  }
}

/** Ends as soon as the store is lost, since the next result might skip messages. */
function* scanRange(
  archive: Archive,
  range: Range,
  query: Query,
  topics: ReturnType<typeof fewTopicsOf>,
): Generator<Found> {
  try {
    for (const item of scanEpoch(archive, range.epoch, narrowed(query, range), topics)) {
      archive.assertIntact()
      yield item
    }
  } catch (error) {
    // A scan relies on finding again what it has seen.
    archive.assertIntact()
    throw error
  }
  archive.assertIntact()
}

const narrowed = (query: Query, { from, to }: Range): Query => ({
  ...query,
  afterIndex: Math.max(query.afterIndex, from),
  beforeIndex: Math.min(query.beforeIndex, to + 1),
})
