/** Operator routes for what the cluster stores: messages, groups, sessions and each user's share of them. */
import { hasLimit, policyLimitsShape, whyNoGroupName, whyNoRetentionFilter } from '@jwp/protocol'
import { storedKinds } from '../../core/broker/operators/removals.js'
import { oneOf, operatorNameIn } from './body-fields.js'
import type { OperatorRoute, OperatorServer } from './operator-api.js'

/** `jwp groups`: GET lists the consumer groups, POST deletes those of one name, or retries their dead letters. */
const groupsRoute = ({ core, cluster, requests }: OperatorServer): OperatorRoute => ({
  path: '/groups',
  fields: ['does', 'name'],
  isForPages: true,
  read: async () => [200, { groups: await cluster.run(core().queries.groups()) }],
  change: ({ does, name, by }) => {
    const action = oneOf(['delete', 'retry'] as const, does, 'the action')
    const whyNot = whyNoGroupName(name)
    if (whyNot !== undefined) throw new Error(whyNot)
    return requests.ask({ type: `${action}-group`, name: name as string, by: operatorNameIn(by) })
  },
})

/** `jwp retention` and `jwp purge`: GET lists the policies; POST sets or removes one, or purges. */
const retentionRoute = ({ core, requests }: OperatorServer): OperatorRoute => ({
  path: '/retention',
  fields: ['does', 'filter', 'ageMs', 'messages', 'bytes'],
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

const purgeRoute = ({ requests }: OperatorServer): OperatorRoute => ({
  path: '/purge',
  fields: ['filter'],
  change: (body) => requests.ask({ type: 'change-retention', change: { ...targetOf(body), does: 'purge' } }),
})

function targetOf({ filter, by }: Record<string, unknown>): { filter: string; by: string } {
  const whyNot = whyNoRetentionFilter(filter)
  if (whyNot !== undefined) throw new Error(whyNot)
  return { filter: filter as string, by: operatorNameIn(by) }
}

/** `jwp usage` and `jwp sessions`: GET reports what users hold, POST removes some of it. */
const usageRoute = ({ core, requests }: OperatorServer): OperatorRoute => ({
  path: '/usage',
  parameters: ['user'],
  fields: ['does', 'kind', 'username'],
  read: (query) => [200, { quotas: core().usage(query.get('user') ?? undefined) }],
  change: ({ does, kind, username, by }) => {
    oneOf(['clear'] as const, does, 'the action')
    const name = optionalText(username, 'a user name')
    if (name === undefined) throw new Error('a user name is required')
    return requests.ask({
      type: 'remove-stored',
      removal: { kind: oneOf(storedKinds, kind, 'the kind'), username: name },
      by: operatorNameIn(by),
    })
  },
})

const sessionsRoute = ({ core, cluster, requests }: OperatorServer): OperatorRoute => ({
  path: '/sessions',
  parameters: ['user', 'client', 'offline'],
  fields: ['does', 'username', 'clientId', 'offline'],
  read: async (query) => [
    200,
    await cluster.run(
      core().queries.sessions({
        username: query.get('user') ?? undefined,
        clientId: query.get('client') ?? undefined,
        isOffline: query.has('offline'),
      }),
    ),
  ],
  change: ({ does, offline = false, by, ...body }) => {
    oneOf(['delete'] as const, does, 'the action')
    if (typeof offline !== 'boolean') throw new Error('offline must be true or false')
    const username = optionalText(body['username'], 'a user name')
    const clientId = optionalText(body['clientId'], 'a client id')
    if (username === undefined && clientId === undefined && !offline)
      throw new Error('a user name, a client id or offline is required')
    return requests.ask({
      type: 'remove-stored',
      removal: { kind: 'sessions', username, clientId, isOffline: offline },
      by: operatorNameIn(by),
    })
  },
})

function optionalText(value: unknown, what: string): string | undefined {
  if (value === undefined || (typeof value === 'string' && value !== '')) return value
  throw new Error(`${what} must be a string that is not empty`)
}

export const storageRoutes = [groupsRoute, retentionRoute, purgeRoute, usageRoute, sessionsRoute]
