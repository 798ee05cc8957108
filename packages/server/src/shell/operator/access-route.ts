/** The rules of `jwp access`: GET lists them, POST changes one. */
import { accessKinds, verdictOf, verdicts, whyNobody, whyNoRuleFilter, type AccessRow } from '@jwp/protocol'
import type { ServerInput } from '@jwp/server/core'
import type { OperatorRoute } from './operator-door.js'
import { operatorNameIn } from './operator-name.js'
import type { OperatorRequests } from './operator-requests.js'

type Change = Extract<ServerInput, { type: 'change-access' }>['change']

export function accessRoute(
  rules: () => readonly AccessRow[],
  requests: Pick<OperatorRequests, 'ask'>,
): OperatorRoute {
  return {
    path: '/access',
    read: () => [200, { rules: rules().flatMap(shownRule) }],
    change: (value) => {
      const change = changeFrom(value)
      return requests.ask((request) => ({ type: 'change-access', request, change }))
    },
  }
}

function shownRule(row: AccessRow): object[] {
  const verdict = verdictOf(row)
  return verdict === 'default' ? [] : [{ who: row.who, may: row.may, filter: row.filter, verdict }]
}

/** @throws Error in words */
function changeFrom(value: unknown): Change {
  const { who, may, filter, verdict, by } = (value ?? {}) as Record<string, unknown>
  if (typeof who !== 'string' || typeof filter !== 'string') throw new Error('who and filter are required')
  const kind = accessKinds.find((known) => known === may)
  if (kind === undefined) throw new Error(`may must be one of ${accessKinds.join(', ')}`)
  const said = verdicts.find((known) => known === verdict)
  if (said === undefined) throw new Error(`verdict must be one of ${verdicts.join(', ')}`)
  const whyNot =
    who.length > 1_024 ? 'the user name is too long' : (whyNobody(who) ?? whyNoRuleFilter(filter))
  if (whyNot !== undefined) throw new Error(whyNot)
  return { who, may: kind, filter, verdict: said, by: operatorNameIn(by) }
}
