/** Takes messages out of the archive, and records that for readers and for the operator. */
import type { LogIndex } from '@jwp/protocol'
import { timestampAt, topicAt } from '@jwp/protocol/internal'
import type { LossCause } from '../../common/loss-ledger.js'
import { DamagedChunk } from '../storage/archive.js'
import type { ArchiveParts } from '../archive-parts.js'
import { countIn, lastOf, uniformSlices, type Slice } from '../storage/chunks.js'
import { later } from '../loss/expiry-marks.js'
import type { Interval } from '../storage/intervals.js'
import { intervalsOf, type Loss, type TopicLoss } from '../loss/lost-topics.js'
import type { Rules, Span } from './rules.js'
import type { Chunk } from '../storage/store.js'
import type { TopicRow } from '../storage/topic-rows.js'

/** The most chunks to process per step, to keep turns short. Reading a chunk counts as `readCost` chunks. */
const maxChunks = 4_096
const readCost = 8
/**
 * The most topics that get their own record of lost messages. Beyond this, losses are recorded more coarsely: by ranges
 * of topic names, by policy and by durable filter.
 */
const maxRemovalMarks = 8_192

/** A count of messages of one topic, and the log index of the last of them. */
interface Amount {
  readonly count: number
  readonly index: LogIndex
}

interface RemovedCounts {
  readonly count: number
  readonly reliable: Amount
  readonly leased: number
}

export const amountOf = (slices: readonly Slice[]): Amount => ({
  count: countIn(slices),
  index: slices.length === 0 ? 0 : lastOf(slices.at(-1)!),
})

export const intervalOf = (slice: Slice): Interval => [slice.index - 1, lastOf(slice)]

export class Removals {
  #chunksLeft = 0
  /** The revision of the durable filters for which loss tracking was last started. */
  #trackedFor: number | undefined

  constructor(private readonly needs: ArchiveParts) {}

  get isSpent(): boolean {
    return this.#chunksLeft <= 0
  }

  beginStep(): void {
    this.#chunksLeft = maxChunks
  }

  /** Counts a chunk against the step's budget. */
  spend(): void {
    this.#chunksLeft--
  }

  /** The chunk's position in this log. The indexes are 0 if its messages are from the other side of a partition. */
  spanOf({ batch, first, last, lastTimestamp: timestamp }: Chunk): Span {
    const isOurs = this.needs.log.epochAt(first) === batch.epoch
    return isOurs ? { first, index: last, timestamp } : { first: 0, index: 0, timestamp }
  }

  /** Reads a chunk, or returns undefined if it is damaged. */
  read(chunk: Chunk): readonly Slice[] | undefined {
    this.#chunksLeft -= readCost
    try {
      const slices = this.needs.archive.read(chunk)
      return slices.length === 0 ? undefined : slices
    } catch (error) {
      if (error instanceof DamagedChunk) return undefined
      throw error
    }
  }

  /**
   * Removes the topic's oldest chunks while the condition holds. Call at most once per topic and write.
   * @param cause given if the chunks are evicted for lack of space
   */
  evict(
    row: TopicRow,
    rules: Rules,
    shouldEvict: (chunk: Chunk) => boolean | 'skip',
    cause?: LossCause,
  ): void {
    const { archive } = this.needs
    let isOldest = true
    for (const chunk of archive.store.ofTopic(row.topic, 0)) {
      const span = this.spanOf(chunk)
      if (isOldest) [row.oldestIndex, row.oldestTimestamp] = [span.index, span.timestamp]
      const verdict = !this.isSpent && shouldEvict(chunk)
      if (verdict === false) return
      if (verdict === 'skip') {
        isOldest = false
        continue
      }
      this.spend()
      const reliable = this.#reliableIn(chunk, row, span, rules)
      const parts = rules.containsWindow([span.first, span.index])
        ? this.read(chunk)?.map(intervalOf)
        : undefined
      archive.delete(chunk)
      this.removed(row.topic, { ...span, parts }, chunk.count, reliable, rules, cause)
    }
  }

  /** Records that messages were removed. @param reliable those of them that an MQTT session would get */
  removed(topic: string, span: Span, count: number, reliable: Amount, rules: Rules, cause?: LossCause): void {
    const leased = Math.min(count, rules.leasedIn(topic, span).length)
    this.#record(topic, span, { count, reliable, leased }, rules, cause)
  }

  /**
   * A fast path for a flood of new topics, used once the table of per-topic loss records is full. It drops in bulk the
   * messages of new topics that do not fit the archive and match no policy or filter. Dropping them one by one would
   * cost more than delivering them.
   * @param slices may mix topics
   * @returns the remaining messages, in single-topic slices
   */
  withoutFlood(slices: readonly Slice[], rules: Rules, hasRoom: (topic: string) => boolean): Slice[] {
    const { archive, persistent } = this.needs
    if (archive.topics.withRemovals.size < maxRemovalMarks) return uniformSlices(slices, persistent.voids)
    const losses: TopicLoss[] = []
    const rest = uniformSlices(slices, persistent.voids, (slice, from, to) => {
      const topic = topicAt(slice.run, from)
      if (topic === undefined || archive.topics.all.has(topic) || hasRoom(topic) || rules.names(topic))
        return true
      losses.push({
        topic,
        after: slice.index + from - 1,
        index: slice.index + to - 1,
        timestamp: timestampAt(slice.run, to - 1),
        reliableIndex: rules.lastReliableIn(slice, from, to),
      })
      return false
    })
    const last = losses.at(-1)
    if (last === undefined) return rest
    this.#trackDurable(rules)
    archive.forgotten.addUnwanted(losses)
    if (!rules.isExpired(last.topic, last)) archive.untracked = Math.max(archive.untracked, last.timestamp)
    return rest
  }

  /**
   * Records that `count` messages were removed from this range, leaving those that MQTT sessions or unfinished consumer
   * group jobs need (`Rules.wantedOf`).
   */
  thinned(topic: string, span: Span, count: number, rules: Rules): void {
    const reliable =
      rules.cursorsOf(topic).reliable < span.index ? amountOf([]) : { count, index: span.index }
    this.#record(topic, span, { count, reliable, leased: 0 }, rules)
  }

  #record(
    topic: string,
    span: Span,
    { count, reliable, leased }: RemovedCounts,
    rules: Rules,
    cause?: LossCause,
  ): void {
    if (rules.isPurged(topic, span)) return
    const { lossLedger } = this.needs
    const cursors = rules.cursorsOf(topic)
    const pending =
      topic === '' && rules.isInOfflineBacklog(span)
        ? count
        : Math.max(
            leased,
            Math.min(count, span.index - cursors.all),
            Math.min(reliable.count, reliable.index - cursors.reliable),
          )
    const name = topic || undefined
    const limit = rules.isPastBacklogAge(span) ? 'backlog-age' : 'backlog-bytes'
    if (pending > 0) lossLedger.record({ kind: 'pending', cause: cause ?? limit, count: pending, name })
    else if (cause !== undefined && rules.isWantedByPolicy(topic, span))
      lossLedger.record({ kind: 'history', cause, count, name })
    const { first, index, timestamp, parts = [[first - 1, index]] } = span
    this.#mark(topic, { index, timestamp, intervals: parts }, reliable.index, rules)
  }

  /** Replaces the topic's own loss record by a coarser one, once no reader needs it to be exact. */
  review(row: TopicRow, rules: Rules): void {
    const { topic, removedIndex: index, removedTimestamp: timestamp, removedReliableIndex, removedIn } = row
    if (timestamp === 0 || rules.isMissed(topic, { index, timestamp })) return
    this.needs.archive.topics.clearRemoved(row)
    if (!rules.isPurged(topic, { index, timestamp }))
      this.#mark(topic, { index, timestamp, intervals: removedIn }, removedReliableIndex, rules)
  }

  /**
   * An upper bound of the chunk's messages that an MQTT session would get. The chunk is read only if a session depends
   * on the answer.
   */
  #reliableIn(chunk: Chunk, row: TopicRow, { index }: Span, rules: Rules): Amount {
    if (row.reliableUpTo < chunk.firstTimestamp) return amountOf([])
    const isOpen = row.unreliableUpTo >= chunk.firstTimestamp && rules.cursorsOf(row.topic).reliable < index
    const slices = isOpen ? this.read(chunk) : undefined
    return slices === undefined ? { count: chunk.count, index } : amountOf(rules.reliableOf(slices))
  }

  #mark(topic: string, message: Loss, reliableIndex: LogIndex, rules: Rules): void {
    const { archive } = this.needs
    const { topics, forgotten } = archive
    if (!rules.isMissed(topic, message)) return forgotten.add(topic, message, reliableIndex)
    const row = topics.all.get(topic)
    const isMarked = row !== undefined && row.removedTimestamp > 0
    if (topics.withRemovals.size - Number(isMarked) < maxRemovalMarks)
      return topics.markRemoved(topic, message, reliableIndex, rules.containsWindow)
    this.#trackDurable(rules)
    if (row !== undefined && row.count > 0)
      return topics.markRemoved(topic, message, reliableIndex, rules.containsWindow)
    const last = later(message, { index: row?.removedIndex ?? 0, timestamp: row?.removedTimestamp ?? 0 })
    const intervals = [...intervalsOf(message), ...(row?.removedIn ?? [])]
    forgotten.add(topic, { ...last, intervals }, Math.max(reliableIndex, row?.removedReliableIndex ?? 0))
    if (isMarked) topics.clearRemoved(row)
    if (!rules.isExpired(topic, last)) archive.untracked = Math.max(archive.untracked, last.timestamp)
  }

  /**
   * Starts recording lost messages per durable filter. Call before discarding any per-topic record of losses, whether
   * local or in copied history.
   */
  #trackDurable({ durable }: Rules): void {
    if (this.#trackedFor !== durable.revision) this.needs.archive.forgotten.track(durable.keys())
    this.#trackedFor = durable.revision
  }
}
