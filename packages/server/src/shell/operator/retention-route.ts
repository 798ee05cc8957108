/** `jwp retention`: GET lists the policies, POST sets or removes one. `jwp purge`: POST purges. */
import { hasLimit, policyLimitsShape, whyNoRetentionFilter } from '@jwp/protocol'
import { oneOf, operatorNameIn } from './body-fields.js'
import type { OperatorRoute, OperatorServer } from './operator-door.js'

export const retentionRoute = ({ core, requests }: OperatorServer): OperatorRoute => ({
  path: '/retention',
  // JSON turns Infinity, which is no limit, into null.
  read: () => [200, core().inspect().retention()],
  change: (body) => {
    const does = oneOf(['set', 'remove'] as const, body['does'], 'the action')
    const target = targetOf(body)
    if (does === 'remove') return requests.ask({ type: 'change-retention', change: { ...target, does } })
    const limits = policyLimitsShape(body, 'the policy')
    if (!hasLimit(limits)) throw new Error('a policy requires at least one of ageMs, messages and bytes')
    return requests.ask({ type: 'change-retention', change: { ...target, does, limits } })
  },
})

export const purgeRoute = ({ requests }: OperatorServer): OperatorRoute => ({
  path: '/purge',
  change: (body) => requests.ask({ type: 'change-retention', change: { ...targetOf(body), does: 'purge' } }),
})

function targetOf({ filter, by }: Record<string, unknown>): { filter: string; by: string } {
  const whyNot = whyNoRetentionFilter(filter)
  if (whyNot !== undefined) throw new Error(whyNot)
  return { filter: filter as string, by: operatorNameIn(by) }
}
