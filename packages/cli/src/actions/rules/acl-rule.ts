/** An ACL rule as the operator API lists and accepts it. */
import { whyNoRule, type AccessKind, type Verdict } from '@jwp/protocol'
import { principalText } from '@jwp/protocol/internal'

export interface AclRule {
  readonly who: string
  readonly may: AccessKind
  readonly filter: string
  readonly verdict: Verdict
  /** If true, the levels `{user}` and `{client}` are plain text instead of placeholders. */
  readonly literal?: boolean
}

export const ruleKey = ({ who, may, filter, literal = false }: AclRule): string =>
  JSON.stringify([who, may, filter, literal])

/** The arguments of `jwp access` that create the rule. */
export const ruleText = (rule: AclRule): string =>
  `${rule.verdict} ${rule.may} ${rule.filter} --who ${principalText(rule)}${needsLiteralFlag(rule) ? ' --literal' : ''}`

/**
 * Whether creating this rule needs `--literal`. That includes a filter with text such as %u: the server accepts it only
 * with the flag, but does not list the rule as literal.
 */
export const needsLiteralFlag = (rule: AclRule): boolean =>
  !hasPlaceholders(rule) && (rule.literal === true || whyNoRule(rule, false) !== undefined)

export const hasPlaceholders = ({ filter, literal }: AclRule): boolean =>
  literal !== true && /(^|\/)\{(user|client)\}(\/|$)/.test(filter)
