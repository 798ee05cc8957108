/** A fixed set of retention policies, indexed by filter. */
import { filterCovers, hasLimit, type PolicyLimits, type PolicyRow } from '@jwp/protocol'
import { specificityOf } from '@jwp/protocol/internal'
import { TopicTree } from '../common/topic-tree.js'

/** Infinity: no limit. Age and messages count per topic, bytes per policy. */
export interface RetentionPolicy {
  readonly filter: string
  readonly ageMs: number
  readonly messages: number
  readonly bytes: number
}

export class PolicyIndex<Policy extends { readonly filter: string } = RetentionPolicy> {
  /** The policies, sorted by filter. */
  readonly all: readonly Policy[]
  readonly #tree = new TopicTree<{ readonly policy: Policy; readonly rank: string }>()

  constructor(policies: readonly Policy[]) {
    this.all = policies.toSorted((a, b) => (a.filter < b.filter ? -1 : 1))
    for (const policy of policies)
      this.#tree.set(policy.filter, { policy, rank: specificityOf(policy.filter) })
  }

  /** The most specific policy that covers a topic or filter. */
  covering(name: string): Policy | undefined {
    if (this.all.length === 0) return undefined
    const isOpen = name.endsWith('#')
    let best: { readonly policy: Policy; readonly rank: string } | undefined
    for (const each of this.#tree.matchedBy(name === '#' ? '+/#' : name))
      if (each.rank > (best?.rank ?? '') && (!isOpen || filterCovers(each.policy.filter, name))) best = each
    return best?.policy
  }

  /** The policies that share a topic with this filter, sorted by filter. */
  overlapping(filter: string): Policy[] {
    return this.#tree
      .overlapping(filter)
      .map(({ policy }) => policy)
      .sort((a, b) => (a.filter < b.filter ? -1 : 1))
  }
}

/** Resolves concurrent changes: each limit takes the most generous value, and a removal loses. */
export function limitsOf(heads: PolicyRow['heads']): PolicyLimits {
  const all = heads.map(([, , limits]) => limits).filter(hasLimit)
  if (all.length === 0) return {}
  const limits: Record<string, number> = {}
  for (const name of ['ageMs', 'messages', 'bytes'] as const) {
    const longest = Math.max(...all.map((each) => each[name] ?? Infinity))
    if (longest < Infinity) limits[name] = longest
  }
  // Concurrent changes that limit different things, such as age and bytes, leave no limit at all. Return an explicit
  // unlimited count, since empty limits mean a removed policy.
  return hasLimit(limits) ? limits : { messages: unlimited }
}

const unlimited = Number.MAX_SAFE_INTEGER

/** The policy in effect, or undefined if it has been removed. */
export function policyOf(filter: string, heads: PolicyRow['heads']): RetentionPolicy | undefined {
  const limits = limitsOf(heads)
  if (!hasLimit(limits)) return undefined
  const { ageMs = Infinity, messages = unlimited, bytes = Infinity } = limits
  return { filter, ageMs, messages: messages === unlimited ? Infinity : messages, bytes }
}

/** Combines two retention policies by taking the higher value of each limit. The result has `a`'s filter. */
export function longerOf(
  a: RetentionPolicy | undefined,
  b: RetentionPolicy | undefined,
): RetentionPolicy | undefined {
  if (a === undefined || b === undefined) return a ?? b
  return {
    filter: a.filter,
    ageMs: Math.max(a.ageMs, b.ageMs),
    messages: Math.max(a.messages, b.messages),
    bytes: Math.max(a.bytes, b.bytes),
  }
}
