/** One ACL rule, and the filters that it stands for once its placeholders are filled in. */
import { anonymous, filtersOverlap, inboxOf, type SessionRule } from '@jwp/protocol'
import { isPlaceholder, withoutSysPrefix } from '../common/stored-rules.js'

/** The identity whose access is checked. */
export interface Subject {
  readonly username: string
  /** The MQTT client id or the device name. */
  readonly clientId?: string | undefined
  /** The client id is unknown here, so checks give the most permissive result for any id. */
  readonly isAnyClient?: boolean
  /** Additional ACL rules from the subject's login. */
  readonly rules?: readonly SessionRule[] | undefined
}

export interface Rule {
  readonly filter: string
  readonly isDenying: boolean
  /** The filter's levels, or undefined if it has no placeholders. */
  readonly levels: readonly string[] | undefined
  /** The filter with `+` for each placeholder. */
  readonly pattern: string
}

export function ruleOf(stored: string, verdict: SessionRule['verdict'], hasPlaceholders: boolean): Rule {
  const filter = withoutSysPrefix(stored)
  const levels = hasPlaceholders ? filter.split('/') : undefined
  const pattern = levels?.map((level) => (isPlaceholder(level) ? '+' : level)).join('/') ?? filter
  return { filter, isDenying: verdict === 'deny', levels, pattern }
}

/** Whether a deny rule's placeholders may stand for more than its pattern matches: several levels, or a reserved one. */
export const outgrowsPatterns = ({ username, clientId = '' }: Subject): boolean =>
  beyondWildcard.test(username) || beyondWildcard.test(clientId)

const beyondWildcard = /^\$|\//

/** False if none of the rule's filters overlaps this one. That is cheaper to find out than its filters. */
export function mayOverlap({ pattern, levels, isDenying }: Rule, subject: Subject, filter: string): boolean {
  if (filtersOverlap(pattern, filter)) return true
  if (levels === undefined || !isDenying) return false
  // Whatever the values are, the levels before the first wildcard stay.
  const head = pattern.slice(0, Math.max(0, pattern.indexOf('+')))
  return (head === '' || filtersOverlap(`${head}#`, filter)) && outgrowsPatterns(subject)
}

/** A value that is one ordinary level: it cannot add levels or wildcards, or name a reserved topic. */
const oneLevel = /^[^$/+#][^/+#]*$/

/**
 * Fills in a rule's placeholders. A value that is missing or is not one ordinary level fails closed: an allow rule then
 * matches nothing, and a deny rule matches both `+` and the literal value.
 */
export function filtersOf({ filter, isDenying, levels }: Rule, subject: Subject): readonly string[] {
  if (levels === undefined) return [filter]
  let filters = ['']
  for (const [k, level] of levels.entries()) {
    const texts = isPlaceholder(level) ? textsFor(levels, k, isDenying, subject) : [level]
    const slash = k === 0 ? '' : '/'
    if (texts.length === 0) return []
    // In a deny rule, a placeholder whose value is not one ordinary topic level can expand to both `+` and the value.
    // Build at most two filters, not every combination: one with the wildcards and one with the values.
    if (texts.length > filters.length) filters = [filters[0]!, filters[0]!]
    for (let i = 0; i < filters.length; i++) filters[i] += slash + (texts[i] ?? texts[0]!)
  }
  return filters
}

function textsFor(
  levels: readonly string[],
  k: number,
  isDenying: boolean,
  { username, clientId, isAnyClient }: Subject,
): readonly string[] {
  const isUser = levels[k] === '{user}'
  if (!isUser && isAnyClient === true) return isDenying ? [] : ['+']
  const value = isUser ? (username === anonymous ? undefined : username) : clientId
  // An inbox has its owner's name percent-encoded.
  if (value !== undefined && k === 1 && levels[0] === '$user') return [inboxOf(value).slice('$user/'.length)]
  if (value !== undefined && oneLevel.test(value)) return [value]
  if (!isDenying) return []
  return value === undefined || /[+#]/.test(value) ? ['+'] : ['+', value]
}
