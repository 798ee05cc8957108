/** The stored form of ACL rules. */
import { presenceFilter, type AccessKey, type AccessKind, type Verdict } from '@jwp/protocol'
import { isSysFilter } from '@jwp/protocol/internal'

/** How the filter `$presence` is stored: as the inbox of a session that cannot exist. */
export const storedPresenceFilter = '$session/$presence'

/** ACL filters under `$SYS` are stored with this prefix. */
const sysPrefix = '$session/'

/**
 * Strips the storage prefix from a `$SYS` filter before evaluation, so that a rule for `$session/#` does not cover it.
 */
export const withoutSysPrefix = (filter: string): string =>
  filter.startsWith(sysPrefix) && isSysFilter(filter.slice(sysPrefix.length))
    ? filter.slice(sysPrefix.length)
    : filter

export const isPlaceholder = (level: string): boolean => level === '{user}' || level === '{client}'

export const hasPlaceholderIn = (filter: string): boolean => filter.split('/').some(isPlaceholder)

/** A rule as operators write and see it. */
export interface ShownRule {
  readonly who: string
  readonly may: AccessKind
  readonly filter: string
  readonly verdict: Verdict
  /** `{user}` and `{client}` in the filter are literal text, not placeholders. */
  readonly literal?: boolean | undefined
}

export const storedFilterOf = ({ may, filter }: Pick<AccessKey, 'filter' | 'may'>): string =>
  may === 'subscribe' && filter === presenceFilter
    ? storedPresenceFilter
    : may !== 'group' && isSysFilter(filter)
      ? sysPrefix + filter
      : filter

export function storedKeyOf({ who, may, filter, literal }: ShownRule): AccessKey {
  const hasPlaceholders = literal !== true && hasPlaceholderIn(filter)
  return { who, may, filter: storedFilterOf({ may, filter }), ...(hasPlaceholders && { hasPlaceholders }) }
}

export function shownRuleOf({ who, may, filter, hasPlaceholders }: AccessKey, verdict: Verdict): ShownRule {
  const literal = hasPlaceholders !== true && hasPlaceholderIn(filter)
  const isPresence = may === 'subscribe' && filter === storedPresenceFilter
  return {
    who,
    may,
    filter: isPresence ? presenceFilter : withoutSysPrefix(filter),
    verdict,
    ...(literal && { literal }),
  }
}

export const entryKindFor = ({ who, may, hasPlaceholders }: AccessKey): 'access' | 'rule' =>
  who === 'users' || may === 'group' || hasPlaceholders === true ? 'rule' : 'access'
