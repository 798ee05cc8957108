/** The operator route for ACL rules. */
import { accessKinds, verdictOf, verdicts, whyNoRule, type AccessRow } from '@jwp/protocol'
import {
  keywordOf,
  listedNames,
  listOfUsers,
  principalText,
  readPrincipal,
  whyNoStoredPrincipal,
} from '@jwp/protocol/internal'
import { shownRuleOf, type ServerInputOf } from '@jwp/server/core'
import { oneOf, operatorNameIn } from './body-fields.js'
import type { OperatorRoute, OperatorServer } from './operator-api.js'

type RuleChange = ServerInputOf<'change-access'>['change']

/** The rules of `jwp access`: GET lists them, POST changes one. */
export function accessRoute({ core, requests }: OperatorServer): OperatorRoute {
  const rules = (): ReturnType<typeof shownRule> => core().inspect().access().flatMap(shownRule)
  const isUser = (name: string): boolean => core().inspect().user(name) !== undefined
  const principalOf = (rule: RuleChange): string => {
    const { who: typed, may, filter, verdict } = rule
    // Earlier releases stored whatever was typed, and such a rule must remain removable. The search takes time
    // for every rule, so it is left out if reading the principal would not change it.
    const isStored = (): boolean =>
      rules().some((each) => each.who === typed && each.may === may && each.filter === filter)
    if (verdict === 'default' && (principalText(rule) === typed || isStored())) return typed
    const who = readPrincipal(typed, rule)
    const names = verdict === 'default' ? undefined : listedNames(typed)
    const listed = names === undefined || isUser(names.whole) ? undefined : names.parts.find(isUser)
    if (listed !== undefined) throw new Error(listOfUsers(listed))
    return who
  }
  return {
    path: '/access',
    fields: ['who', 'may', 'filter', 'verdict', 'literal', 'exact'],
    read: () => [200, { rules: rules(), settings: core().inspect().admission() }],
    change: (body) => requests.ask({ type: 'change-access', change: ruleChangeFrom(body, principalOf) }),
  }
}

function shownRule(row: AccessRow): ReturnType<typeof shownRuleOf>[] {
  const verdict = verdictOf(row)
  return verdict === 'default' ? [] : [shownRuleOf(row, verdict)]
}

/** @throws Error if the body is invalid */
function ruleChangeFrom(
  body: Record<string, unknown>,
  principalOf: (rule: RuleChange) => string,
): RuleChange {
  const { who, may, filter, verdict, literal = false, exact = false, by } = body
  if (typeof who !== 'string' || typeof filter !== 'string') throw new Error('who and filter are required')
  if (typeof literal !== 'boolean') throw new Error('literal must be true or false')
  if (typeof exact !== 'boolean') throw new Error('exact must be true or false')
  const typed = {
    who,
    may: oneOf(accessKinds, keywordOf(accessKinds, may), 'may'),
    filter,
    literal,
    verdict: oneOf(verdicts, keywordOf(verdicts, verdict), 'verdict'),
    by: operatorNameIn(by),
  }
  const rule = exact ? typed : { ...typed, who: principalOf(typed) }
  const whyNot = whyNoStoredPrincipal(rule.who) ?? whyNoRule(rule, literal || rule.verdict === 'default')
  if (whyNot !== undefined) throw new Error(whyNot)
  return rule
}
