/** Which messages are kept outside the log: the newest of each topic, as far as its policy or a backlog asks. */
import type { LogIndex, Timestamp } from '@jwp/protocol'
import type { ServerOptions } from '../../options.js'
import type { OldEntries } from '../../replication/host.js'
import type { Groups } from '../groups/groups.js'
import type { PersistentSessions } from '../persistent/persistent-sessions.js'
import { backlogStart } from '../presence/backlog.js'
import type { Presence } from '../presence/presence.js'
import type { Policies } from '../retention/policies.js'
import { durableCursors } from '../subscriptions/durable-filters.js'
import { TopicTree } from '../topic-tree.js'
import type { Position } from './forgotten.js'
import type { MessageAges } from './message-ages.js'

export type PolicyTable = Pick<Policies, 'all' | 'covering' | 'isSettled' | 'of' | 'purgedUpTo' | 'version'>

export interface RulesNeeds {
  readonly options: Pick<ServerOptions, 'limits'>
  readonly policies: Pick<PolicyTable, 'of' | 'purgedUpTo'>
  readonly persistent: Pick<PersistentSessions, 'pending' | 'voids'>
  readonly groups: Pick<Groups, 'pending'>
  readonly presence: Pick<Presence, 'deliveredTo' | 'rows'>
}

/** A topic without a policy keeps this share of `--retention-bytes`, whatever other topics publish. */
const defaultShare = 1 / 16

/** Valid for one turn. */
export class Rules {
  /** The cursor of the oldest backlog; Infinity if there is none. */
  readonly #oldestCursor: LogIndex = Infinity
  /** The lowest cursor of each durable filter that has messages pending up to `upTo`. */
  readonly durable = new Map<string, LogIndex>()
  readonly #durableTree = new TopicTree<string>()
  /** By age. */
  readonly #expired = new Map<number, Timestamp>()

  /** @param upTo only messages up to this index are asked about */
  constructor(
    private readonly needs: RulesNeeds,
    private readonly ages: Pick<MessageAges, 'olderThan'>,
    upTo: LogIndex,
    private readonly old: OldEntries = { oldUpTo: 0, oldInBacklogUpTo: 0 },
  ) {
    const { presence, persistent, groups, options } = needs
    const cursors = [...persistent.pending(upTo), ...groups.pending(upTo)]
    for (const [recipient, stored] of presence.rows()) {
      const row =
        stored.connections.length === 0 ? stored : { ...stored, cursor: presence.deliveredTo(recipient) }
      this.#oldestCursor = Math.min(this.#oldestCursor, backlogStart(row, options.limits.offline))
      cursors.push(...durableCursors(row))
    }
    for (const [filter, cursor] of cursors) {
      this.#oldestCursor = Math.min(this.#oldestCursor, cursor)
      if (cursor < (this.durable.get(filter) ?? upTo)) this.durable.set(filter, cursor)
    }
    for (const filter of this.durable.keys()) this.#durableTree.set(filter, filter)
  }

  /** The filters of the policy and of the durable subscriptions that ask for this topic. */
  filtersFor(topic: string): string[] {
    const policy = this.needs.policies.of(topic)
    const durable = this.durable.size > 0 ? this.#durableTree.matchedBy(topic) : []
    return policy === undefined ? durable : [policy.filter, ...durable]
  }

  isPurged(topic: string, { timestamp }: Position): boolean {
    return timestamp <= this.needs.policies.purgedUpTo(topic || undefined)
  }

  /** @param newer the topic's messages after this one */
  keeps(
    topic: string,
    message: Position,
    newer: { readonly count: number; readonly bytes: number },
  ): boolean {
    const { retentionBytes, backlogBytes } = this.needs.options.limits
    if (this.isPurged(topic, message)) return false
    const policy = this.needs.policies.of(topic || undefined)
    const isWithinShare = newer.bytes < retentionBytes * defaultShare
    const isWithinLimit = policy === undefined ? isWithinShare : newer.count < policy.messages
    if (isWithinLimit && !this.#isExpired(topic, message)) return true
    if (!this.#isPending(message)) return false
    if (isWithinShare) return true
    if (topic === '' || newer.bytes >= backlogBytes) return false
    return this.#durableTree.matchedBy(topic).some((filter) => this.durable.get(filter)! < message.index)
  }

  /** Whether readers must be told exactly that this topic has lost this message. */
  isMissed(topic: string, message: Position): boolean {
    return !this.isPurged(topic, message) && (!this.#isExpired(topic, message) || this.#isPending(message))
  }

  #isExpired(topic: string, { index, timestamp }: Position): boolean {
    const policy = this.needs.policies.of(topic || undefined)
    if (policy === undefined && index <= this.old.oldUpTo && index > 0) return true
    return timestamp <= this.expiredUpTo(policy?.ageMs)
  }

  expiredUpTo(ageMs = this.needs.options.limits.retentionMs): Timestamp {
    let upTo = this.#expired.get(ageMs)
    if (upTo === undefined) this.#expired.set(ageMs, (upTo = this.ages.olderThan(ageMs)))
    return upTo
  }

  #isPending({ index, timestamp }: Position): boolean {
    const { retentionMs, backlogMs } = this.needs.options.limits
    return (
      index > Math.max(this.#oldestCursor, this.old.oldInBacklogUpTo) &&
      timestamp > this.expiredUpTo(Math.max(retentionMs, backlogMs))
    )
  }
}
