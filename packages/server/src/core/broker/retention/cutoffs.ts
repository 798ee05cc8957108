/**
 * A cutoff records which messages had already expired when a retention policy changed. The log or a backlog may still
 * hold those messages, and a longer limit must not make them readable again. Message ages are measured locally, so the
 * server that makes the change puts the cutoffs in its log entry.
 */
import {
  count,
  list,
  logPositionShape,
  maxPolicies,
  maxTopicBytes,
  maybe,
  record,
  text,
  type Check,
  type LogIndex,
  type LogPosition,
  type Timestamp,
} from '@jwp/protocol'
import { TopicTree } from '../common/topic-tree.js'
import { PolicyIndex } from './policy-index.js'

/** Which messages had expired under one policy, in each of its topics. */
export interface Expired {
  /** The messages up to this timestamp had expired by age or size. */
  readonly upTo: Timestamp
  /** The policy's count limit: of the messages up to the cutoff's timestamp, all but this many had expired. */
  readonly messages?: number | undefined
}

export interface Cutoff {
  /** The filter for the topics that the cutoff applies to. */
  readonly scope: string
  /**
   * The log index as of which the cutoff describes the expired messages. It starts as the index at which the cutoff was
   * computed, and moves up to the policy change's own entry if no other limits applied in between.
   */
  readonly index: LogIndex
  readonly timestamp: Timestamp
  /**
   * What had expired under each policy that overlapped the filter `scope`, sorted by filter. The most specific one
   * applies to a topic.
   */
  readonly policies: readonly (Expired & { readonly filter: string })[]
  /** For topics without a policy, the timestamp up to which messages had expired. */
  readonly upTo: Timestamp
}

/** Fields of `policy` and `purge` entries. */
export interface CutoffFields {
  /** The cutoffs are valid only in a log that contains this position. */
  readonly at: LogPosition
  readonly cutoffs: readonly Cutoff[]
}

/**
 * The most records of expired messages to keep per filter. Older ones matter only while the log or a backlog still
 * holds their messages.
 */
const maxCutoffs = 16

const filter = text(maxTopicBytes)
export const cutoffsShape: Check<readonly Cutoff[]> = list(
  record({
    scope: filter,
    index: count,
    timestamp: count,
    policies: list(record({ filter, upTo: count, messages: maybe(count) }), Infinity),
    upTo: count,
  }),
  maxPolicies + 1,
)
export const cutoffFieldsShape: Check<CutoffFields> = record({ at: logPositionShape, cutoffs: cutoffsShape })

/** Appends a cutoff to those of its scope. It absorbs the last one if a single cutoff can express both. */
export function withCutoff(cutoffs: readonly Cutoff[], next: Cutoff): Cutoff[] {
  const last = cutoffs.at(-1)
  if (last === undefined || !absorbs(next, last)) return [...cutoffs, next].slice(-maxCutoffs)
  const policies = next.policies.map((policy, k) => ({
    ...policy,
    upTo: Math.max(policy.upTo, last.policies[k]!.upTo),
  }))
  return [...cutoffs.slice(0, -1), { ...next, policies, upTo: Math.max(next.upTo, last.upTo) }]
}

const absorbs = (next: Cutoff, { timestamp, policies }: Cutoff): boolean =>
  next.timestamp >= timestamp &&
  next.policies.length === policies.length &&
  next.policies.every(
    ({ filter, messages = Infinity }, k) =>
      filter === policies[k]!.filter && messages <= (policies[k]!.messages ?? Infinity),
  )

export type TopicCutoff = Expired & Pick<Cutoff, 'timestamp'>

/** A fixed set of cutoffs, indexed by scope. */
export class CutoffIndex {
  readonly #scopes = new TopicTree<readonly Cutoff[]>()
  readonly #policies = new Map<Cutoff, PolicyIndex<Cutoff['policies'][number]>>()
  #isEmpty = true

  constructor(
    rows: Iterable<readonly [scope: string, { readonly cutoffs?: readonly Cutoff[] | undefined }]>,
  ) {
    for (const [scope, { cutoffs }] of rows) {
      if (cutoffs === undefined) continue
      this.#scopes.set(scope, cutoffs)
      this.#isEmpty = false
    }
  }

  of(topic: string): TopicCutoff[] {
    if (this.#isEmpty) return []
    return this.#scopes
      .matchedBy(topic)
      .flat()
      .map((cutoff) => {
        if (!this.#policies.has(cutoff)) this.#policies.set(cutoff, new PolicyIndex(cutoff.policies))
        const { upTo, messages }: Expired = this.#policies.get(cutoff)!.covering(topic) ?? cutoff
        return { upTo, messages, timestamp: cutoff.timestamp }
      })
  }
}
