/** One ACL rule, and the filters that it stands for once its placeholders are filled in. */
import { anonymous, inboxOf, type SessionRule } from '@jwp/protocol'
import { isPlaceholder, withoutSysPrefix } from '../common/stored-rules.js'

/** Whose access is decided. */
export interface Subject {
  readonly username: string
  /** The MQTT client id or the device name. */
  readonly clientId?: string | undefined
  /** The client id is not known here, so the answer is the most generous one for any id. */
  readonly isAnyClient?: boolean
  /** The ACLs of its login. */
  readonly rules?: readonly SessionRule[] | undefined
}

export interface Rule {
  readonly filter: string
  readonly isDenying: boolean
  /** Of a filter with placeholders. */
  readonly levels: readonly string[] | undefined
}

export function ruleOf(stored: string, verdict: SessionRule['verdict'], hasPlaceholders: boolean): Rule {
  const filter = withoutSysPrefix(stored)
  return { filter, isDenying: verdict === 'deny', levels: hasPlaceholders ? filter.split('/') : undefined }
}

/** A value that is one ordinary level: it cannot add levels or wildcards, or name a reserved topic. */
const oneLevel = /^[^$/+#][^/+#]*$/

/**
 * A value that is missing, or is no ordinary level, fails closed: an allow rule stands for nothing, and a deny rule for
 * every value, and for the levels that the value spells.
 */
export function filtersOf({ filter, isDenying, levels }: Rule, subject: Subject): readonly string[] {
  if (levels === undefined) return [filter]
  let filters = ['']
  for (const [k, level] of levels.entries()) {
    const texts = isPlaceholder(level) ? textsFor(levels, k, isDenying, subject) : [level]
    const slash = k === 0 ? '' : '/'
    if (texts.length === 0) return []
    // One filter has all wildcards and the other all spelt values, however many placeholders there are.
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
