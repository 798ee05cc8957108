/** Removes archived messages that no rule keeps, and the heaviest topics' oldest ones when space runs out. */
import type { ServerOptions } from '../../options.js'
import type { Log } from '../../replication/log/log.js'
import { heapCosts } from '../quotas/heap-costs.js'
import { heapFor } from '../quotas/quotas.js'
import type { Archive } from './archive.js'
import { sizeOf } from './chunks.js'
import { bytesIn, overShare } from './fair-shares.js'
import { later, type Position } from './forgotten.js'
import type { LogTopics } from './log-topics.js'
import type { PolicyTable, Rules } from './rules.js'
import type { Chunk } from './store.js'
import type { TopicRow } from './topic-rows.js'
import { unarchivedOf } from './unarchived.js'

export interface EvictionNeeds {
  readonly options: Pick<ServerOptions, 'disk' | 'limits'>
  readonly log: Pick<Log, 'base' | 'epochAt'>
  readonly archive: Archive
  readonly logTopics: Pick<LogTopics, 'totalsAfter' | 'totalsOf'>
  readonly policies: Pick<PolicyTable, 'all' | 'of'>
}

/** Defaults of `--history-bytes`. */
const memoryBytes = 67_108_864
const diskBytes = 10_737_418_240
/** Eviction goes this far below a limit, since choosing victims visits every topic. */
const lowWater = 0.95
const lowWaterOfManyTopics = 0.7
/** Per step, to keep turns short. */
const maxChunks = 4_096
const maxRows = 1_000
/** Beyond this many topics, losses are tracked by policy and by durable filter. */
const maxRemovalMarks = 8_192
/** The memory that a topic's rows take, with the garbage collector's headroom, counted for all but the first few topics. */
const topicBytes = 8_192
const freeTopics = 1_024
/** As with quotas, a filter's topics take at most this many times the heap that stays free. */
const reserveRatio = 15

export class Eviction {
  readonly #needs: EvictionNeeds
  /** The position of the round through all topics. */
  #round: Iterator<TopicRow> | undefined
  #chunksLeft = 0
  /** The rules whose durable filters are tracked. */
  #trackedFor: Rules | undefined
  /** By filter: the heap that its topics and all topics took when they were counted. */
  readonly #counted = new Map<string, { bytes: number; total: number }>()

  constructor(needs: EvictionNeeds) {
    this.#needs = needs
  }

  /** The most that the archive may hold now. */
  get capacity(): number {
    const { archive, options } = this.#needs
    const byDefault =
      options.disk === undefined ? Math.min(memoryBytes, Math.floor(heapFor('history', options))) : diskBytes
    const { historyBytes = byDefault, historyMinFreeBytes } = options.limits
    return Math.max(
      0,
      Math.min(historyBytes, archive.topics.bytes + archive.store.spareBytes - historyMinFreeBytes),
    )
  }

  get isOverCapacity(): boolean {
    return this.#used > this.capacity
  }

  /**
   * Decides which topics of one batch the archive takes. A branch with so many topics that they would soon be evicted
   * gets no further ones, unless a rule names them. Those that a rule names also have half of the heap for topics to
   * themselves, of which the heaviest filter leaves a reserve.
   */
  admission(rules: Rules): (topic: string) => boolean {
    const { archive, options } = this.#needs
    const { topics } = archive
    const heap = heapFor('history', options)
    const fresh = new Set<string>()
    let used = topics.heapBytes
    return (topic) => {
      if (this.capacity === 0) return false
      if ((topics.all.get(topic)?.count ?? 0) > 0 || fresh.has(topic)) return true
      const hasRoom =
        used < heap / 2 && topicBytes * (topics.filledBeside(topic) - freeTopics) < this.capacity / 2
      const share = reserveRatio * (heap - used)
      const isWithinShare = (filter: string): boolean =>
        used < share || this.#heapOf(filter) + used - topics.heapBytes < share
      if (!hasRoom && !(used < heap && rules.filtersFor(topic).some(isWithinShare))) return false
      fresh.add(topic)
      used += heapCosts.historyTopic(topic)
      return true
    }
  }

  /** An estimate of the heap that the filter's topics take. Counting visits them all, so it is done rarely. */
  #heapOf(filter: string): number {
    const { topics } = this.#needs.archive
    let counted = this.#counted.get(filter)
    if (counted === undefined) {
      counted = { bytes: 0, total: topics.heapBytes }
      for (const { topic, count } of topics.matching({ filters: [filter], broadcasts: false }))
        if (count > 0) counted.bytes += heapCosts.historyTopic(topic)
      this.#counted.set(filter, counted)
    }
    return counted.bytes + Math.max(0, topics.heapBytes - counted.total)
  }

  get #used(): number {
    const { bytes, filled } = this.#needs.archive.topics
    return bytes + topicBytes * Math.max(0, filled - freeTopics)
  }

  /** Durable subscriptions within their quota share at least half of the capacity, apart from all other topics. */
  makeRoom(rules: Rules): void {
    const { archive, options } = this.#needs
    const share = archive.topics.filled > freeTopics ? lowWaterOfManyTopics : lowWater
    const budget = (this.capacity * share * archive.topics.bytes) / this.#used
    const pending = this.#pendingRows(rules, Math.min(options.limits.backlogBytes, budget / 2))
    const others = [...archive.topics.all.values()].filter((row) => row.count > 0 && !pending.has(row))
    const forOthers = Math.min(bytesIn(others), Math.max(budget / 2, budget - bytesIn([...pending])))
    this.#chunksLeft = maxChunks
    this.#shrink(others, forOthers, rules)
    this.#shrink([...pending], budget - forOthers, rules)
  }

  /** Enforces each policy's byte limit on what no durable subscription waits for. */
  limitPolicies(rules: Rules): void {
    const { archive, policies, options } = this.#needs
    this.#chunksLeft = maxChunks
    for (const { filter, bytes } of policies.all()) {
      if (bytes >= archive.topics.bytes) continue
      const rows = [...archive.topics.matching({ filters: [filter], broadcasts: true })].filter(
        ({ topic }) => policies.of(topic || undefined)?.filter === filter,
      )
      if (bytesIn(rows) <= bytes) continue
      const pending = this.#pendingRows(rules, options.limits.backlogBytes)
      this.#shrink(
        rows.filter((row) => !pending.has(row)),
        bytes * lowWater,
        rules,
      )
    }
  }

  /** Continues the round through all topics. @returns whether it has ended */
  expire(rules: Rules): boolean {
    const { topics } = this.#needs.archive
    this.#chunksLeft = maxChunks
    this.#counted.clear()
    this.#round ??= topics.all.values()
    for (let k = 0; k < maxRows; k++) {
      const row = this.#round.next().value as TopicRow | undefined
      if (row !== undefined) this.#expire(row, rules)
      if (row !== undefined && this.#chunksLeft > 0) continue
      this.#round = undefined
      return row === undefined
    }
    return false
  }

  restartRound(): void {
    this.#round = undefined
  }

  /** Records that the topic's messages up to this one are gone. */
  removed(topic: string, message: Position, rules: Rules): void {
    const { archive } = this.#needs
    const { topics, forgotten } = archive
    if (rules.isPurged(topic, message)) return
    if (!rules.isMissed(topic, message)) return forgotten.add(topic, message)
    const row = topics.all.get(topic)
    const isMarked = row !== undefined && row.removedTimestamp > 0
    if (topics.withRemovals.size - Number(isMarked) < maxRemovalMarks)
      return topics.markRemoved(topic, message)
    // Before any mark is given up, here or in a copy.
    if (this.#trackedFor !== rules) forgotten.track(rules.durable.keys())
    this.#trackedFor = rules
    if (row !== undefined && row.count > 0) return topics.markRemoved(topic, message)
    const last = later(message, { index: row?.removedIndex ?? 0, timestamp: row?.removedTimestamp ?? 0 })
    if (isMarked) topics.clearRemoved(row)
    archive.untracked = Math.max(archive.untracked, last.timestamp)
    forgotten.add(topic, last)
  }

  #expire(row: TopicRow, rules: Rules): void {
    const { archive } = this.#needs
    const { topic } = row
    const inLog = unarchivedOf(this.#needs, topic)
    const keeps = (message: Position, count: number, bytes: number): boolean =>
      rules.keeps(topic, message, {
        count: inLog.count + row.count - count,
        bytes: inLog.bytes + row.bytes - bytes,
      })
    if (row.count > 0 && !keeps({ index: row.oldestIndex, timestamp: row.oldestTimestamp }, 1, 0))
      this.#evict(row, rules, (chunk) => !keeps(this.#endOf(chunk), chunk.count, sizeOf(chunk)))
    const removed = { index: row.removedIndex, timestamp: row.removedTimestamp }
    if (removed.timestamp === 0 || rules.isMissed(topic, removed)) return
    archive.topics.clearRemoved(row)
    this.removed(topic, removed, rules)
  }

  #shrink(rows: readonly TopicRow[], budget: number, rules: Rules): void {
    const { topics } = this.#needs.archive
    const goal = topics.bytes - (bytesIn(rows) - budget)
    for (const [row, share] of overShare(rows, budget).sort(
      ([a], [b]) => a.oldestTimestamp - b.oldestTimestamp,
    )) {
      if (topics.bytes <= goal || this.#chunksLeft <= 0) return
      this.#evict(row, rules, () => row.bytes > share && topics.bytes > goal)
    }
  }

  /** Removes the topic's oldest chunks while the condition holds. At most once per topic and write. */
  #evict(row: TopicRow, rules: Rules, goes: (chunk: Chunk) => boolean): void {
    const { archive } = this.#needs
    for (const chunk of archive.store.ofTopic(row.topic, 0)) {
      const end = this.#endOf(chunk)
      row.oldestIndex = end.index
      row.oldestTimestamp = end.timestamp
      if (this.#chunksLeft <= 0 || !goes(chunk)) return
      this.#chunksLeft--
      archive.delete(chunk)
      this.removed(row.topic, end, rules)
    }
  }

  /** Messages from the other side of a partition have no index in this log. */
  #endOf({ batch, first, last, lastTimestamp }: Chunk): Position {
    return { index: this.#needs.log.epochAt(first) === batch.epoch ? last : 0, timestamp: lastTimestamp }
  }

  /** The topics of the durable filters that have messages pending, and hold no more than the quota. */
  #pendingRows(rules: Rules, quota: number): Set<TopicRow> {
    const pending = new Set<TopicRow>()
    for (const filter of rules.durable.keys()) {
      const rows = [...this.#needs.archive.topics.matching({ filters: [filter], broadcasts: false })]
      if (bytesIn(rows) <= quota) for (const row of rows) pending.add(row)
    }
    return pending
  }
}
