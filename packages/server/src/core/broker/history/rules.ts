/** Which messages are kept outside the log: the newest of each topic, as far as its policy or a backlog asks. */
import { hasMeta, metaOf, type LogIndex, type LogRun, type Timestamp } from '@jwp/protocol'
import type { OldEntries } from '../../replication/host.js'
import type { PersistentSessions } from '../persistent/persistent-sessions.js'
import { backlogRanges } from '../durable/backlog.js'
import type { Policies, RetentionPolicy } from '../retention/policies.js'
import { durableCursors } from '../durable/rows.js'
import { TopicTree } from '../common/topic-tree.js'
import { firstWhere } from '../common/first-where.js'
import { lifetimeMsOf } from '../common/lifetime.js'
import { cut, type Slice } from './chunks.js'
import type { Position } from './forgotten.js'
import type { MessageAges } from './message-ages.js'
import type { TableParts } from '../persistent/parts.js'

export type PolicyTable = Pick<Policies, 'all' | 'covering' | 'isSettled' | 'of' | 'purgedUpTo' | 'version'>

export interface RulesNeeds extends Pick<
  TableParts,
  'options' | 'persistent' | 'platform' | 'policies' | 'presence'
> {
  readonly groups: Pick<PersistentSessions, 'pending'>
}

/** A topic without a policy keeps this share of `--retention-bytes`, whatever other topics publish. */
const defaultShare = 1 / 16

/** Byte limits up to this size are exact, since their messages are read. Larger ones count whole chunks. */
export const maxExactBytes = 2_097_152

/** Some messages of one topic, from the index `first` up to this position. */
export interface Span extends Position {
  readonly first: LogIndex
}

/** `reliable`: only MQTT sessions wait for them, so only those above QoS 0 are kept, and count for the quota. */
export type Kept = 'all' | 'reliable' | 'none'

/** The lowest cursors of those that wait for all messages, and for the reliable ones. Infinity: there is none. */
interface Cursors {
  all: LogIndex
  reliable: LogIndex
}

type Interval = readonly [from: LogIndex, to: LogIndex]

/** Valid for one turn. */
export class Rules {
  /** The cursor of the oldest backlog; Infinity if there is none. */
  readonly #oldestCursor: LogIndex = Infinity
  /** The durable filters that have messages pending up to `upTo`. */
  readonly durable = new Map<string, Cursors>()
  readonly #durableTree = new TopicTree<string>()
  /** What users' backlogs may ask for, whatever the topic: their filters are known only at login. */
  readonly #owed: readonly Interval[]
  readonly #owedToAbsent: readonly Interval[]
  /** By age. */
  readonly #expired = new Map<number, Timestamp>()

  /**
   * @param endOf of a policy's byte limit
   * @param upTo only messages up to this index are asked about
   */
  constructor(
    private readonly needs: RulesNeeds,
    private readonly ages: Pick<MessageAges, 'olderThan'>,
    private readonly endOf: (policy: RetentionPolicy) => Timestamp,
    upTo: LogIndex,
    private readonly old: OldEntries = { oldUpTo: 0, oldInBacklogUpTo: 0 },
  ) {
    const { presence, persistent, groups, options } = needs
    const cursors = [...groups.pending(upTo), ...persistent.pending(upTo)]
    const [absent, present]: [Interval[], Interval[]] = [[], []]
    for (const [recipient, stored] of presence.rows()) {
      const isAbsent = stored.connections.length === 0
      const row = isAbsent ? stored : { ...stored, cursor: presence.deliveredTo(recipient) }
      for (const range of backlogRanges(row, options.limits.offline))
        if (range[0] < upTo) (isAbsent ? absent : present).push(range)
      for (const cursor of durableCursors(row)) cursors.push([...cursor, 'all'])
    }
    this.#owedToAbsent = united(absent)
    this.#owed = united([...this.#owedToAbsent, ...present])
    this.#oldestCursor = this.#owed[0]?.[0] ?? Infinity
    for (const [filter, cursor, kind] of cursors) {
      this.#oldestCursor = Math.min(this.#oldestCursor, cursor)
      if (cursor >= upTo) continue
      const lowest = this.durable.get(filter) ?? { all: Infinity, reliable: Infinity }
      lowest[kind] = Math.min(lowest[kind], cursor)
      this.durable.set(filter, lowest)
    }
    for (const filter of this.durable.keys()) this.#durableTree.set(filter, filter)
  }

  /** What a topic keeps without a policy, and for users' backlogs. */
  get shareBytes(): number {
    return this.needs.options.limits.retentionBytes * defaultShare
  }

  /** The quota of durable filters, per topic. */
  get backlogBytes(): number {
    return Math.max(this.shareBytes, this.needs.options.limits.backlogBytes)
  }

  /** The filters of the policy and of the durable subscriptions that ask for such a message. */
  filtersFor(topic: string, isReliable: boolean): string[] {
    const policy = this.needs.policies.of(topic)
    const durable = this.#durableOf(topic).filter((it) => isReliable || this.durable.get(it)!.all < Infinity)
    return policy === undefined ? durable : [policy.filter, ...durable]
  }

  cursorsOf(topic: string): Cursors {
    const lowest = { all: Infinity, reliable: Infinity }
    for (const filter of this.#durableOf(topic)) {
      const { all, reliable } = this.durable.get(filter)!
      lowest.all = Math.min(lowest.all, all)
      lowest.reliable = Math.min(lowest.reliable, reliable)
    }
    return lowest
  }

  /** Whether the backlog of an offline user has the first or the last of these messages. */
  isOwedToAbsent({ first, index }: Span): boolean {
    return overlaps(this.#owedToAbsent, first, first) || overlaps(this.#owedToAbsent, index, index)
  }

  get hasAbsentUsers(): boolean {
    return this.#owedToAbsent.length > 0
  }

  /** The messages that an offline MQTT session would get: those above QoS 0 that have not expired. */
  reliableOf(slices: readonly Slice[]): Slice[] {
    const parts: Slice[] = []
    for (const slice of slices) {
      const { run } = slice
      for (let [from, k] = [0, 0]; k <= run.count; k++) {
        if (k < run.count && this.#isReliable(run, k)) continue
        if (from < k) parts.push(k - from === run.count ? slice : cut(slice, from, k))
        from = k + 1
      }
    }
    return parts
  }

  isPurged(topic: string, { timestamp }: Position): boolean {
    return timestamp <= this.needs.policies.purgedUpTo(topic || undefined)
  }

  /** @param newer the topic's messages after these */
  keeps(topic: string, span: Span, newer: { readonly count: number; readonly bytes: number }): Kept {
    const { retentionBytes } = this.needs.options.limits
    if (this.isPurged(topic, span)) return 'none'
    const policy = this.needs.policies.of(topic || undefined)
    const isWithinShare = newer.bytes < retentionBytes * defaultShare
    const isWithinLimit = policy === undefined ? isWithinShare : newer.count < policy.messages
    if (isWithinLimit && !this.isExpired(topic, span)) return 'all'
    if (!this.#mayBePending(span)) return 'none'
    if (isWithinShare && overlaps(this.#owed, span.first, span.index)) return 'all'
    const { all, reliable } = this.cursorsOf(topic)
    if (all < span.index && newer.bytes < this.backlogBytes) return 'all'
    return reliable < span.index ? 'reliable' : 'none'
  }

  /** Whether readers must be told exactly that this topic has lost this message. */
  isMissed(topic: string, message: Position): boolean {
    return !this.isPurged(topic, message) && (!this.isExpired(topic, message) || this.#mayBePending(message))
  }

  /** Up to here the topic's messages are cut out of chunks: a purge, or an exact byte limit that no backlog outlasts. */
  cutOf(topic: string): Timestamp {
    const { policies } = this.needs
    const policy = policies.of(topic || undefined)
    const timestamp = policy !== undefined && policy.bytes <= maxExactBytes ? this.endOf(policy) - 1 : 0
    const isCut =
      timestamp > 0 &&
      this.keeps(topic, { first: 0, index: Infinity, timestamp }, { count: 0, bytes: 0 }) === 'none'
    return Math.max(policies.purgedUpTo(topic || undefined), isCut ? timestamp : 0)
  }

  /** As far as its age and the byte limit tell. */
  isWantedByPolicy(topic: string, message: Position): boolean {
    return this.needs.policies.of(topic || undefined) !== undefined && !this.isExpired(topic, message)
  }

  /** It is beyond its policy's age or byte limit. */
  isExpired(topic: string, { index, timestamp }: Position): boolean {
    const policy = this.needs.policies.of(topic || undefined)
    if (policy === undefined && index <= this.old.oldUpTo && index > 0) return true
    return (
      timestamp <= this.expiredUpTo(policy?.ageMs) || (policy !== undefined && timestamp < this.endOf(policy))
    )
  }

  isPastBacklogAge({ index, timestamp }: Position): boolean {
    const { retentionMs, backlogMs } = this.needs.options.limits
    return (
      index <= this.old.oldInBacklogUpTo || timestamp <= this.expiredUpTo(Math.max(retentionMs, backlogMs))
    )
  }

  expiredUpTo(ageMs = this.needs.options.limits.retentionMs): Timestamp {
    let upTo = this.#expired.get(ageMs)
    if (upTo === undefined) this.#expired.set(ageMs, (upTo = this.ages.olderThan(ageMs)))
    return upTo
  }

  /** Some backlog has yet to pass it, whatever its topic. */
  #mayBePending(message: Position): boolean {
    return message.index > this.#oldestCursor && !this.isPastBacklogAge(message)
  }

  #durableOf(topic: string): string[] {
    return this.durable.size > 0 && topic !== '' ? this.#durableTree.matchedBy(topic) : []
  }

  #isReliable(run: LogRun, k: number): boolean {
    if (!hasMeta(run.bytes, run.bodyStart(k))) return true
    const { qos, ttl } = metaOf(run.bodyAt(k), this.needs.platform)
    return qos !== 0 && (ttl === undefined || run.firstTimestamp + k > this.expiredUpTo(lifetimeMsOf(ttl)))
  }
}

/** Disjoint and in order. */
function united(intervals: Interval[]): Interval[] {
  const all: Interval[] = []
  for (const [from, to] of intervals.sort((a, b) => a[0] - b[0])) {
    const last = all.at(-1)
    if (last === undefined || last[1] < from) all.push([from, to])
    else all[all.length - 1] = [last[0], Math.max(last[1], to)]
  }
  return all
}

const overlaps = (intervals: readonly Interval[], first: LogIndex, last: LogIndex): boolean =>
  (intervals[firstWhere(intervals, ([, to]) => to >= first)]?.[0] ?? Infinity) < last
