/** The rules of `jwp access`: GET lists them, POST changes one. */
import { accessKinds, verdictOf, verdicts, whyNoRule, type AccessRow } from '@jwp/protocol'
import { shownRuleOf, type ServerInput } from '@jwp/server/core'
import type { OperatorRoute, OperatorServer } from './operator-door.js'
import { oneOf, operatorNameIn } from './body-fields.js'

type Change = Extract<ServerInput, { type: 'change-access' }>['change']

export const accessRoute = ({ core, requests }: OperatorServer): OperatorRoute => ({
  path: '/access',
  read: () => [200, { rules: core().inspect().access().flatMap(shownRule) }],
  change: (body) => requests.ask({ type: 'change-access', change: changeFrom(body) }),
})

function shownRule(row: AccessRow): object[] {
  const verdict = verdictOf(row)
  return verdict === 'default' ? [] : [shownRuleOf(row, verdict)]
}

/** @throws Error in words */
function changeFrom({ who, may, filter, verdict, literal = false, by }: Record<string, unknown>): Change {
  if (typeof who !== 'string' || typeof filter !== 'string') throw new Error('who and filter are required')
  if (typeof literal !== 'boolean') throw new Error('literal must be true or false')
  const rule = {
    who,
    may: oneOf(accessKinds, may, 'may'),
    filter,
    literal,
    verdict: oneOf(verdicts, verdict, 'verdict'),
  }
  const whyNot =
    who.length > 1_024 ? 'the user name is too long' : whyNoRule(rule, literal || rule.verdict === 'default')
  if (whyNot !== undefined) throw new Error(whyNot)
  return { ...rule, by: operatorNameIn(by) }
}
