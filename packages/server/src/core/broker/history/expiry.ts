/** Goes round all topics, and removes the archived messages that no rule keeps. */
import type { LogIndex, Timestamp } from '@jwp/protocol'
import type { ArchiveParts } from './archive-parts.js'
import { chunkOf, sizeOf, slicesAfter } from './chunks.js'
import type { History } from './history.js'
import { amountOf, type Removals } from './removals.js'
import type { Kept, Rules, Span } from './rules.js'
import type { Chunk } from './store.js'
import type { TopicRow } from './topic-rows.js'

/** Per step, to keep turns short. */
const maxRows = 1_000
/** A policy's limit moves with every message, so it cuts a topic's oldest chunk this rarely, and this many per step. */
const cutEveryMs = 20_000
const maxCuts = 128

/** @param count and `bytes`: of the topic's archived messages up to the span's end */
type Judge = (span: Span, count: number, bytes: number) => Kept

export interface ExpiryNeeds extends ArchiveParts {
  readonly history: Pick<History, 'beyondAgeOrCount' | 'policyEnds'>
}

export class Expiry {
  /** The position of the round. */
  #round: Iterator<TopicRow> | undefined
  #cutsLeft = 0

  constructor(
    private readonly needs: ExpiryNeeds,
    private readonly removals: Removals,
  ) {}

  /** Continues the round. @returns whether it has ended */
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
    const goes = (chunk: Chunk): boolean => {
      const kept = judge(removals.spanOf(chunk), chunk.count, sizeOf(chunk))
      return kept === 'reliable' ? row.thinned.bytes - sizeOf(chunk) >= rules.backlogBytes : kept === 'none'
    }
    const oldest = { first: row.oldestIndex, index: row.oldestIndex, timestamp: row.oldestTimestamp }
    const kept = judge(oldest, 1, 0)
    if (kept !== 'all') removals.evict(row, rules, goes)
    if (row.count === 0 || removals.isSpent) return
    // A chunk is rewritten at most once per write.
    if (this.#trim(row, rules)) return
    if (kept !== 'all') this.#thin(row, rules, judge)
  }

  /** Up to where a policy's age or count ends within the oldest chunk, unless a backlog has those messages; else 0. */
  #cutByPolicy(row: TopicRow, rules: Rules): Timestamp {
    const { time, policies, history } = this.needs
    const { topic, oldestIndex, oldestTimestamp } = row
    if (time.nowMs < row.nextCutMs || this.#cutsLeft <= 0 || !policies.of(topic || undefined)) return 0
    row.nextCutMs = time.nowMs + cutEveryMs
    const timestamp = history.beyondAgeOrCount(topic)
    if (timestamp <= row.trimmedUpTo || timestamp >= oldestTimestamp) return 0
    this.#cutsLeft--
    const span = { first: 0, index: oldestIndex || Infinity, timestamp }
    return rules.keeps(topic, span, { count: Infinity, bytes: 0 }) === 'none' ? timestamp : 0
  }

  /** Cuts messages out of the chunks that also hold later ones. @returns whether there were any */
  #trim(row: TopicRow, rules: Rules): boolean {
    const { archive } = this.needs
    const { removals } = this
    const upTo = Math.max(rules.cutOf(row.topic), this.#cutByPolicy(row, rules))
    if (upTo <= row.trimmedUpTo) return false
    row.trimmedUpTo = upTo
    // Only the sides of a partition overlap in time.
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

  /** Leaves only their messages in the chunks that are kept for MQTT sessions alone, and counts them for the quota. */
  #thin(row: TopicRow, rules: Rules, judge: Judge): void {
    const { archive } = this.needs
    const { removals } = this
    const { topic, thinned } = row
    for (const chunk of archive.store.ofTopic(topic, Math.max(thinned.upTo + 1, row.oldestTimestamp))) {
      const span = removals.spanOf(chunk)
      const [count, bytes] = [thinned.count + chunk.count, thinned.bytes + sizeOf(chunk)]
      if (removals.isSpent || judge(span, count, bytes) === 'all') return
      removals.spend()
      Object.assign(thinned, { upTo: chunk.lastTimestamp, count, bytes })
      if (row.unreliableUpTo < chunk.firstTimestamp) continue
      const slices = row.reliableUpTo < chunk.firstTimestamp ? [] : removals.read(chunk)
      if (slices === undefined) continue
      const reliable = rules.reliableOf(slices)
      const dropped = chunk.count - amountOf(reliable).count
      if (dropped === 0) continue
      if (reliable.length === 0) archive.delete(chunk)
      else archive.rewrite(chunk, chunkOf(reliable))
      removals.removed(topic, span, dropped, amountOf([]), rules)
    }
  }
}
