/** An ACL rule as the operator API lists and accepts it. */
import type { AccessKind, Verdict } from '@jwp/protocol'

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
export const ruleText = ({ verdict, may, filter, who, literal }: AclRule): string =>
  `${verdict} ${may} ${filter} --who ${who}${literal === true ? ' --literal' : ''}`

export const hasPlaceholders = ({ filter, literal }: AclRule): boolean =>
  literal !== true && /(^|\/)\{(user|client)\}(\/|$)/.test(filter)

/** An older server would store a placeholder as text. Resetting such a rule is harmless. */
export const needsLevel4 = (rule: AclRule): boolean =>
  rule.who === 'users' || rule.may === 'group' || (rule.verdict !== 'default' && hasPlaceholders(rule))
