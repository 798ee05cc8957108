/** Goes round all topics, and removes the archived messages that no rule keeps. */
import type { LogIndex, Timestamp } from '@jwp/protocol'
import type { ArchiveParts } from '../archive-parts.js'
import { chunkOf, partsOf, sizeOf, slicesAfter, type Slice } from '../storage/chunks.js'
import type { History } from '../reading/history.js'
import { amountOf, type Removals } from './removals.js'
import type { Kept, Rules, Span } from './rules.js'
import type { Chunk } from '../storage/store.js'
import type { TopicRow } from '../storage/topic-rows.js'

/** The most topics to visit per step, to keep turns short. */
const maxRows = 1_000
/**
 * A policy's limit moves with every message, so trimming is rate-limited: once per topic in this interval, and at most
 * `maxCuts` chunks per step.
 */
const cutEveryMs = 20_000
const maxCuts = 128

/**
 * Decides whether a range of a topic's messages is kept. `count` and `bytes` total its archived messages up to the end
 * of the range.
 */
type Judge = (span: Span, count: number, bytes: number) => Kept

/** A range of a topic's messages, with the number of consumer group jobs in it that are still leased. */
type LeasedSpan = Span & { readonly leased: number }

export interface ExpiryNeeds extends ArchiveParts {
  readonly history: Pick<History, 'beyondAgeOrCount' | 'cutoffFloors' | 'policyEnds'>
}

export class Expiry {
  /** The position in the current pass over all topics. */
  #round: Iterator<TopicRow> | undefined
  #cutsLeft = 0
  /**
   * By topic, the ranges of the chunks that were stripped of unneeded messages and still hold unfinished consumer group
   * jobs.
   */
  readonly #leased = new WeakMap<TopicRow, LeasedSpan[]>()

  constructor(
    private readonly needs: ExpiryNeeds,
    private readonly removals: Removals,
  ) {}

  /** Continues the pass over all topics. @returns whether the pass has ended */
  advance(rules: Rules): boolean {
    const { archive, log } = this.needs
    const archivedUpTo = archive.endIn(log)
    this.removals.beginStep()
    this.#cutsLeft = maxCuts
    this.#round ??= archive.topics.all.values()
    for (let k = 0; k < maxRows; k++) {
      const row = this.#round.next().value as TopicRow | undefined
      if (row !== undefined && row.count > 0) this.#expire(row, rules, archivedUpTo)
      if (row !== undefined) this.removals.review(row, rules)
      if (row !== undefined && !this.removals.isSpent) continue
      this.#round = undefined
      return row === undefined
    }
    return false
  }

  restart(): void {
    this.#round = undefined
  }

  #expire(row: TopicRow, rules: Rules, archivedUpTo: LogIndex): void {
    const { removals } = this
    const { topic } = row
    const inLog = this.needs.logTopics.totalsAfter(topic, archivedUpTo)
    const judge: Judge = (span, count, bytes) =>
      rules.keeps(topic, span, {
        count: inLog.count + row.count - count,
        bytes: inLog.bytes + row.bytes - bytes,
      })
    const countBefore = row.count
    let leasedBytes = 0
    const shouldEvict = (chunk: Chunk): boolean | 'skip' => {
      const span = removals.spanOf(chunk)
      const kept = judge(span, chunk.count, sizeOf(chunk))
      if (kept !== 'some') return kept === 'none'
      if (row.thinned.bytes - leasedBytes - sizeOf(chunk) < rules.backlogBytes) return false
      const left = this.#keepLeased(chunk, span, rules)
      leasedBytes += left
      return left === 0 || 'skip'
    }
    const oldest = { first: row.oldestIndex, index: row.oldestIndex, timestamp: row.oldestTimestamp }
    const kept = judge(oldest, 1, 0)
    if (kept !== 'all') removals.evict(row, rules, shouldEvict)
    if (row.count === 0 || removals.isSpent) return
    // If chunks were evicted after one that is kept for unfinished jobs, the store still lists them until the next
    // write. Stop, so that the steps below do not process them again.
    if (leasedBytes > 0 && row.count < countBefore) return
    // A chunk is rewritten at most once per write.
    if (this.#trim(row, rules)) return
    if (kept !== 'all') this.#thin(row, rules, judge)
  }

  /**
   * Reduces a chunk that exceeds the MQTT sessions' quota to its leased jobs, which have their own quota.
   * @returns the remaining size, or 0 if the chunk has no leased jobs and is left unchanged
   */
  #keepLeased(chunk: Chunk, span: Span, rules: Rules): number {
    const { topic } = chunk
    const leased = new Set(rules.leasedIn(topic, span))
    if (leased.size === 0) return 0
    if (leased.size >= chunk.count || rules.cursorsOf(topic).reliable >= span.index) return sizeOf(chunk)
    const jobs = partsOf(this.removals.read(chunk) ?? [], ({ index }, k) => leased.has(index + k))
    if (jobs.length === 0) return 0
    const rest = chunkOf(jobs)
    const gone = { count: chunk.count - rest[0].count, index: span.index }
    this.needs.archive.rewrite(chunk, rest)
    this.removals.removed(topic, span, gone.count, gone, rules)
    return sizeOf(rest[0])
  }

  /** The timestamp up to which a policy's age or count limit trims the oldest chunk, or 0. */
  #cutByPolicy(row: TopicRow, rules: Rules): Timestamp {
    const { time, policies, history } = this.needs
    if (time.nowMs < row.nextCutMs || this.#cutsLeft <= 0 || !policies.of(row.topic || undefined)) return 0
    row.nextCutMs = time.nowMs + cutEveryMs
    const timestamp = this.#cutOfOldest(row, rules, history.beyondAgeOrCount(row.topic))
    if (timestamp > 0) this.#cutsLeft--
    return timestamp
  }

  /**
   * Returns `timestamp` if the oldest chunk can be trimmed up to it: the chunk ends later, and no backlog needs it.
   * Otherwise 0.
   */
  #cutOfOldest(row: TopicRow, rules: Rules, timestamp: Timestamp): Timestamp {
    if (timestamp <= row.trimmedUpTo || timestamp >= row.oldestTimestamp) return 0
    const [chunk] = this.needs.archive.store.ofTopic(row.topic, row.oldestTimestamp)
    if (chunk === undefined) return 0
    const { first, index } = this.removals.spanOf(chunk)
    // A chunk from the other side of a partition has no index in this log (`index` is 0). Trimming by timestamp may
    // then affect messages at any index, so check the whole log.
    const span = { first, index: index || Infinity, timestamp }
    return rules.keeps(row.topic, span, { count: Infinity, bytes: 0 }) === 'none' ? timestamp : 0
  }

  /**
   * Removes expired and purged messages from chunks that also hold later ones. @returns whether there were any such
   * chunks
   */
  #trim(row: TopicRow, rules: Rules): boolean {
    const { archive, policies } = this.needs
    const { removals } = this
    const upTo = Math.max(
      policies.purgedUpTo(row.topic || undefined),
      this.#cutOfOldest(row, rules, rules.beyondBytes(row.topic)),
      this.#cutOfOldest(row, rules, rules.cutoffOf(row.topic)),
      this.#cutByPolicy(row, rules),
    )
    if (upTo <= row.trimmedUpTo) return false
    row.trimmedUpTo = upTo
    // Usually at most one chunk straddles `upTo`. The two sides of a partition overlap in time, however, so there can
    // be one for each archived range that contains that timestamp.
    const sides = archive.coverage.filter((it) => it.fromTimestamp < upTo && upTo < it.toTimestamp)
    const mixed: Chunk[] = []
    for (const chunk of archive.store.ofTopic(row.topic, Math.max(upTo + 1, row.oldestTimestamp))) {
      if (chunk.firstTimestamp <= upTo) mixed.push(chunk)
      if (sides.length <= 1 || mixed.length === sides.length) break
    }
    for (const chunk of mixed) {
      const slices = removals.read(chunk)
      if (slices === undefined) {
        archive.delete(chunk)
        continue
      }
      const rest = chunkOf(slicesAfter(slices, upTo))
      const { first, index } = removals.spanOf(chunk)
      const gone = { count: chunk.count - rest[0].count, index: Math.min(index, rest[0].first - 1) }
      archive.rewrite(chunk, rest)
      removals.removed(row.topic, { first, index: gone.index, timestamp: upTo }, gone.count, gone, rules)
    }
    return mixed.length > 0
  }

  /**
   * Some chunks are kept only for MQTT sessions or unfinished consumer group jobs. Removes all other messages from
   * them, and updates the topic's totals.
   */
  #thin(row: TopicRow, rules: Rules, judge: Judge): void {
    const { archive } = this.needs
    const { removals } = this
    const { topic, thinned } = row
    this.#thinSettled(row, rules, judge)
    for (const chunk of archive.store.ofTopic(topic, Math.max(thinned.upTo + 1, row.oldestTimestamp))) {
      const span = removals.spanOf(chunk)
      const [count, bytes] = [thinned.count + chunk.count, thinned.bytes + sizeOf(chunk)]
      if (removals.isSpent || judge(span, count, bytes) === 'all') return
      removals.spend()
      Object.assign(thinned, { upTo: chunk.lastTimestamp, count, bytes })
      this.#thinChunk(chunk, row, rules)
    }
  }

  /**
   * Removes finished consumer group jobs from chunks that were kept for unfinished ones, so that one slow job does not
   * keep them all.
   */
  #thinSettled(row: TopicRow, rules: Rules, judge: Judge): void {
    const earlier = this.#leased.get(row)
    if (earlier === undefined) return
    const unchanged: LeasedSpan[] = []
    this.#leased.set(row, unchanged)
    for (const span of earlier) {
      if (span.timestamp < row.oldestTimestamp || span.timestamp > row.thinned.upTo) continue
      if (this.removals.isSpent || rules.leasedIn(row.topic, span).length >= span.leased) unchanged.push(span)
      else {
        const [chunk] = this.needs.archive.store.ofTopic(row.topic, span.timestamp)
        this.removals.spend()
        if (chunk?.last === span.index && judge(span, row.thinned.count, row.thinned.bytes) !== 'all')
          this.#thinChunk(chunk, row, rules)
      }
    }
  }

  #thinChunk(chunk: Chunk, row: TopicRow, rules: Rules): void {
    const { archive } = this.needs
    const { removals } = this
    const wanted = this.#wantedOf(chunk, row, rules)
    if (wanted === undefined) return
    const dropped = chunk.count - amountOf(wanted).count
    if (dropped > 0) removals.thinned(row.topic, removals.spanOf(chunk), dropped, rules)
    if (wanted.length === 0) return archive.delete(chunk)
    const rest = dropped > 0 ? chunkOf(wanted) : undefined
    if (rest !== undefined) archive.rewrite(chunk, rest)
    const span = removals.spanOf({ ...chunk, ...rest?.[0] })
    const leased = rules.leasedIn(row.topic, span).length
    if (leased > 0) (this.#leased.get(row) ?? this.#leased.set(row, []).get(row)!).push({ ...span, leased })
  }

  /** Like `Rules.wantedOf`, but reads the chunk only if necessary. Returns undefined if the chunk stays unchanged. */
  #wantedOf(chunk: Chunk, row: TopicRow, rules: Rules): readonly Slice[] | undefined {
    const span = this.removals.spanOf(chunk)
    const hasSession = rules.cursorsOf(row.topic).reliable < span.index
    if (hasSession && row.unreliableUpTo < chunk.firstTimestamp) return undefined
    const hasReliable = hasSession && row.reliableUpTo >= chunk.firstTimestamp
    if (!hasReliable && rules.leasedIn(row.topic, span).length === 0) return []
    const slices = this.removals.read(chunk)
    return slices && rules.wantedOf(row.topic, span, slices)
  }
}
