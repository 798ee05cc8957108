/** A backlog has only the messages that the ACLs allow now, and allowed when they were published. */
import type { LogIndex } from '@jwp/protocol'
import type { AccessRules } from '../../acl/access-rules.js'
import type { Permissions } from '../../acl/permissions.js'
import type { Subject } from '../../acl/rule.js'
import { between, type Interval } from '../../history/values/intervals.js'

/**
 * The most ACL changes to examine, since building each earlier rule set takes time proportional to the number of rules.
 */
const maxChanges = 8

/** Evaluates past ACLs for one operator query. Create a new instance for each query. */
export class PastRights {
  /** The ACLs for messages up to this log index are not evaluated, because too many changes have followed. */
  readonly unknownUpTo: LogIndex
  /** The periods between the most recent ACL changes, oldest first, excluding the current period. */
  readonly #periods: { readonly interval: Interval; rules?: AccessRules }[]

  constructor(private readonly permissions: Pick<Permissions, 'changeIndexes' | 'forMessageAt' | 'now'>) {
    const changes = [0, ...new Set(permissions.changeIndexes())].sort((a, b) => a - b).slice(-maxChanges - 1)
    this.unknownUpTo = changes[0]!
    this.#periods = changes.slice(1).map((end, k) => ({ interval: [changes[k]!, end] }))
  }

  /** The parts of `intervals` in which the subject may read the topic. Input and result are ascending and disjoint. */
  allowedOf(
    subject: Subject,
    topic: string | undefined,
    intervals: readonly Interval[],
  ): readonly Interval[] {
    if (!this.permissions.now.allows(subject, 'subscribe', topic)) return []
    let allowed = intervals
    for (const period of this.#periods) {
      const [after, upTo] = period.interval
      if (upTo <= (allowed[0]?.[0] ?? Infinity)) continue
      period.rules ??= this.permissions.forMessageAt(upTo - 1)
      if (!period.rules.allows(subject, 'subscribe', topic))
        allowed = [...between(allowed, 0, after), ...between(allowed, upTo, Infinity)]
    }
    return allowed
  }
}
