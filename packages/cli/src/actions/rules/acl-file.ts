/** The file of `jwp access export` and `jwp access apply`. Its keys are those of the operator API. */
import { accessKinds, maxAccessRules, presenceFilter, whyNoRule } from '@jwp/protocol'
import { isSysFilter, principalText, readPrincipal } from '@jwp/protocol/internal'
import { choice, toggle } from '@jwp/protocol/options'
import { valueOfText } from '../../shared/config/given-value.js'
import { hasPlaceholders, needsLiteralFlag, ruleKey, type AclRule } from './acl-rule.js'
import { checkedBy, type Fields, type RuleFormat } from './rule-file.js'

export const aclFormat: RuleFormat<AclRule> = {
  list: 'rules',
  fields: ['verdict', 'may', 'filter', 'who', 'literal'],
  example: '{ verdict: deny, may: publish, filter: "news/#", who: anonymous }',
  maxItems: maxAccessRules,
  keyOf: ruleKey,
  read: readRule,
  write(rule) {
    const { verdict, may, filter } = rule
    return { verdict, may, filter, who: principalText(rule), literal: needsLiteralFlag(rule) || undefined }
  },
}

function readRule(fields: Fields): AclRule {
  const verdict = fields.required('verdict', (text) => choice('allow', 'deny').read(text))
  const may = fields.required('may', (text) => choice(...accessKinds).read(text))
  // Unlike --who, this key has no default. Otherwise deleting its line by accident would apply the rule to everyone.
  const who = fields.required('who', (text) => readPrincipal(text, { may, verdict }))
  const isLiteral = fields.optional('literal', (text) => valueOfText(literalOption, text)) === true
  const filter = fields.required(
    'filter',
    checkedBy((filter) => whyNoRule({ who, may, filter }, isLiteral) ?? whyNoAlias(may, filter)),
  )
  const rule = { who, may, filter, verdict }
  return isLiteral && hasPlaceholders(rule) ? { ...rule, literal: true } : rule
}

const literalOption = { flag: 'literal', kind: toggle, help: '' }

/**
 * Rejects the server's internal spelling of a system or presence filter, which starts with `$session/`. The server
 * lists such a rule without that prefix, so the file would never match its list.
 */
function whyNoAlias(may: AclRule['may'], filter: string): string | undefined {
  const listed = /^\$session\/(.*)/s.exec(filter)?.[1] ?? ''
  return isSysFilter(listed) || (may === 'subscribe' && listed === presenceFilter)
    ? `write ${listed}`
    : undefined
}
