/** Decides which topics the archive admits, and evicts the largest topics' oldest messages when space runs out. */
import type { LossCause } from '../../common/loss-ledger.js'
import { heapCosts } from '../../quotas/heap-costs.js'
import { heapFor } from '../../quotas/quotas.js'
import { sizeOf } from '../storage/chunks.js'
import { DiskFloor } from './disk-floor.js'
import { bytesIn, overShare } from './fair-shares.js'
import type { Removals } from './removals.js'
import type { Rules } from './rules.js'
import type { Chunk } from '../storage/store.js'
import { branchOf, type TopicRow } from '../storage/topic-rows.js'
import type { ArchiveParts } from '../archive-parts.js'

/** Defaults of `--history-bytes`. */
const memoryBytes = 67_108_864
const diskBytes = 10_737_418_240
/** Eviction shrinks the archive to this fraction of its limit, since choosing victims visits every topic. */
const lowWater = 0.95
const lowWaterOfManyTopics = 0.7
/** The share reserved for history that no subscriber is waiting for, so that one large backlog cannot erase it. */
const plainShare = 1 / 4
/** The most chunks to examine per topic. Beyond this, the whole topic counts as undelivered. */
const maxWalked = 4_096
/** The memory that a topic's rows take, with the garbage collector's headroom, counted for all but the first few topics. */
const topicBytes = 8_192
const freeTopics = 1_024
/**
 * The topics that match one filter may use at most this many times the history's remaining heap. One filter thus gets
 * at most 15/16 of that heap, and leaves some for the others.
 */
const reserveRatio = 15

/** Either the undelivered messages of a topic, or those that no subscriber is waiting for. */
interface Portion {
  readonly row: TopicRow
  readonly topic: string
  readonly bytes: number
  /**
   * The bytes of the topic's newer messages. For the portion that no subscriber is waiting for, that is the size of the
   * undelivered portion. For the undelivered portion it is 0.
   */
  readonly newer: number
}

/**
 * The size of these portions as counted against the archive's limit: their bytes, plus an overhead for each topic
 * beyond `freeTopics`.
 */
const costOf = (portions: readonly Portion[]): number =>
  bytesIn(portions) + topicBytes * Math.max(0, portions.length - freeTopics)

export class Eviction {
  readonly floor: DiskFloor
  /** By filter, the heap used by its topics (`bytes`) and by all topics (`total`) at the last count. */
  readonly #counted = new Map<string, { bytes: number; total: number }>()

  constructor(
    private readonly needs: ArchiveParts,
    private readonly removals: Removals,
  ) {
    this.floor = new DiskFloor(needs)
  }

  /** The most bytes that the archive may hold at present. Undelivered messages may exceed this on a low disk. */
  get capacity(): number {
    const { plain, all, floorBytes } = this.floor
    const toFloor = this.#used + this.needs.archive.store.spareBytes - floorBytes
    return Math.min(this.#limit, all.bytes, plain.bytes === Infinity ? Math.max(0, toFloor) : plain.bytes)
  }

  get isOverCapacity(): boolean {
    return this.#used > Math.min(this.#limit, this.floor.all.bytes, this.floor.plain.bytes)
  }

  /** The value of `--history-bytes`, or its default. */
  get #limit(): number {
    const { options } = this.needs
    const byDefault =
      options.disk === undefined ? Math.min(memoryBytes, Math.floor(heapFor('history', options))) : diskBytes
    return options.limits.historyBytes ?? byDefault
  }

  watchDisk(rules: () => Rules, incomingBytes = (): number => 0): void {
    this.floor.look(this.#used, () => bytesIn(this.#portions(rules()).plain), incomingBytes)
  }

  /** Discards the cached heap estimates of the filters. */
  recount(): void {
    this.#counted.clear()
  }

  /**
   * Decides which new topics of one batch the archive admits. Any topic is admitted while less than half of the
   * history's heap is used, unless its first topic level has so many topics that they would soon be evicted. Beyond
   * that, a topic must match a retention policy or durable filter, and no single filter may use all of the heap.
   * @returns a function that gives the cause for refusing a topic, if any; `isReliable` means that an MQTT session
   * would get its messages
   */
  admission(rules: Rules): (topic: string, isReliable: boolean) => LossCause | undefined {
    const { archive, options } = this.needs
    const { topics } = archive
    const heap = heapFor('history', options)
    const fresh = new Set<string>()
    let used = topics.heapBytes
    const limit = this.#limit
    return (topic, isReliable) => {
      if (limit === 0) return 'history-full'
      if (this.floor.all.bytes === 0) return 'disk-low'
      if ((topics.all.get(topic)?.count ?? 0) > 0 || fresh.has(topic)) return undefined
      const hasRoom = used < heap / 2 && topics.filledBeside(topic) < this.#maxBranch
      const share = reserveRatio * (heap - used)
      const isWithinShare = (filter: string): boolean =>
        used < share || this.#heapOf(filter) + used - topics.heapBytes < share
      if (!hasRoom && !(used < heap && rules.filtersFor(topic, isReliable).some(isWithinShare)))
        return 'history-full'
      fresh.add(topic)
      used += heapCosts.historyTopic(topic)
      return undefined
    }
  }

  /**
   * Returns a quick test of whether the archive has capacity for a new topic that no retention policy or durable filter
   * matches. It uses the same topic limits as `admission`.
   */
  room(): (topic: string) => boolean {
    const { archive, options } = this.needs
    const { topics } = archive
    const most = topics.heapBytes < heapFor('history', options) / 2 ? this.#maxBranch : 0
    // A burst of new topics mostly shares one first topic level, so cache the answer for the last such level.
    let [prefix, hasRoom] = ['#', false]
    return (topic) => {
      if (topic.startsWith(prefix)) return hasRoom
      prefix = `${branchOf(topic)}/`
      return (hasRoom = topics.filledBeside(topic) < most)
    }
  }

  /** The most topics under one first topic level: the number whose overhead takes half of the size limit. */
  get #maxBranch(): number {
    return freeTopics + this.#limit / 2 / topicBytes
  }

  /** An estimate of the heap that the filter's topics take. Counting visits them all, so it is done rarely. */
  #heapOf(filter: string): number {
    const { topics } = this.needs.archive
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
    const { bytes, filled } = this.needs.archive.topics
    return bytes + topicBytes * Math.max(0, filled - freeTopics)
  }

  /**
   * Frees space in the archive. History that no subscriber is waiting for is evicted first, then large backlogs. Small
   * backlogs, which each fit in half of the space, are protected: at least that half is available to them together.
   */
  makeRoom(rules: Rules): void {
    const { archive, options } = this.needs
    const { floor, removals } = this
    const { topics } = archive
    const used = this.#used
    const isFull = used > this.#limit
    const sparesPending = !isFull && used <= floor.all.bytes
    const ceiling = sparesPending ? floor.plain.bytes : floor.all.bytes
    const target = isFull
      ? this.#limit * (topics.filled > freeTopics ? lowWaterOfManyTopics : lowWater)
      : Math.max(ceiling * lowWater, ceiling - floor.reserveBytes / 2)
    const { plain, pending } = this.#portions(rules)
    const pendingCost = costOf(pending)
    const plainCost = used - pendingCost
    const forPlain = Math.min(plainCost, Math.max(isFull ? target * plainShare : 0, target - pendingCost))
    const cause = isFull ? 'history-full' : 'disk-low'
    const shrink = (portions: readonly Portion[], cost: number, room: number): Set<TopicRow> =>
      this.#shrink(portions, cost, room, rules, cause)
    removals.beginStep()
    const shrunk = shrink(plain, plainCost, forPlain)
    if (sparesPending && !removals.isSpent) floor.plain.bytes = Math.max(ceiling, this.#used)
    // The rest of this method evicts undelivered messages. Skip it if they are to be spared, or if one of their topics
    // was shrunk above: one write to the store may evict from each topic only once.
    if (sparesPending || pending.some(({ row }) => shrunk.has(row))) return
    const rest = target - forPlain
    const small = this.#smallBacklogs(pending, rules, Math.min(options.limits.backlogBytes, target / 2))
    const smallCost = costOf([...small])
    const forLarge = Math.min(pendingCost - smallCost, Math.max(rest / 2, rest - smallCost))
    shrink(
      pending.filter((portion) => !small.has(portion)),
      pendingCost - smallCost,
      forLarge,
    )
    shrink([...small], smallCost, rest - forLarge)
  }

  /**
   * Evicts from these portions to reduce their total size from `cost` to `room`.
   * @returns the rows of the topics that lost messages
   */
  #shrink(
    portions: readonly Portion[],
    cost: number,
    room: number,
    rules: Rules,
    cause: LossCause,
  ): Set<TopicRow> {
    const { topics } = this.needs.archive
    const budget = bytesIn(portions) * (room < cost ? room / cost : 1)
    const [bytesGoal, usedGoal] = [topics.bytes - (bytesIn(portions) - budget), this.#used - (cost - room)]
    const isDone = (): boolean => topics.bytes <= bytesGoal || this.#used <= usedGoal
    const shrunk = new Set<TopicRow>()
    for (const [{ row, bytes, newer }, share] of overShare(portions, budget).sort(
      ([a], [b]) => a.row.oldestTimestamp - b.row.oldestTimestamp,
    )) {
      if (isDone() || this.removals.isSpent) break
      const before = row.bytes
      // Evict a small topic entirely, since its cost is mostly overhead. Shortening every small topic would free
      // little, and give all readers a gap.
      const evictsWhole = topics.filled > freeTopics && bytes === row.bytes && bytes < topicBytes
      const shouldEvict = (chunk: Chunk): boolean | 'skip' => {
        if (!evictsWhole && (row.bytes - newer <= share || isDone())) return false
        return newer > 0 && rules.leasedIn(row.topic, this.removals.spanOf(chunk)).length > 0 ? 'skip' : true
      }
      this.removals.evict(row, rules, shouldEvict, cause)
      if (row.bytes < before) shrunk.add(row)
    }
    return shrunk
  }

  #portions(rules: Rules): { plain: Portion[]; pending: Portion[] } {
    const [plain, pending]: [Portion[], Portion[]] = [[], []]
    for (const row of this.needs.archive.topics.all.values()) {
      const { topic } = row
      const bytes = row.count === 0 ? 0 : this.#pendingBytes(row, rules)
      if (bytes > 0) pending.push({ row, topic, bytes, newer: 0 })
      if (row.bytes > bytes) plain.push({ row, topic, bytes: row.bytes - bytes, newer: bytes })
    }
    return { plain, pending }
  }

  #pendingBytes(row: TopicRow, rules: Rules): number {
    if (row.topic === '') return rules.hasAbsentUsers ? Math.min(row.bytes, rules.shareBytes) : 0
    const { all, reliable, leased } = rules.cursorsOf(row.topic)
    const cursor = row.reliableUpTo < row.oldestTimestamp ? all : Math.min(all, reliable)
    const oldest = Math.min(cursor, leased)
    if (oldest === Infinity) return 0
    if (cursor < row.oldestIndex) return row.bytes
    let [bytes, walked] = [0, 0]
    for (const chunk of this.needs.archive.store.ofTopic(row.topic, row.newestTimestamp, true)) {
      const span = this.removals.spanOf(chunk)
      const { index } = span
      if (index > 0 && index <= oldest) break
      if (++walked > maxWalked) return row.bytes
      if (index === 0 || index > cursor || rules.leasedIn(row.topic, span).length > 0) bytes += sizeOf(chunk)
    }
    return Math.min(bytes, row.bytes)
  }

  /** Selects the undelivered messages that belong to a durable filter whose whole backlog is at most `maxBytes`. */
  #smallBacklogs(pending: readonly Portion[], rules: Rules, maxBytes: number): Set<Portion> {
    const byFilter = new Map<string, Portion[]>()
    for (const portion of pending)
      for (const filter of rules.durable.matchedBy(portion.topic))
        (byFilter.get(filter) ?? byFilter.set(filter, []).get(filter)!).push(portion)
    return new Set([...byFilter.values()].filter((portions) => costOf(portions) <= maxBytes).flat())
  }
}
