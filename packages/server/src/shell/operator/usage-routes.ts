/** `jwp usage` and `jwp sessions`: GET reports what users hold, POST removes some of it. */
import { storedKinds } from '../../core/broker/quotas/removals.js'
import { oneOf, operatorNameIn } from './body-fields.js'
import type { OperatorRoute, OperatorServer } from './operator-door.js'

export const usageRoute = ({ core, requests }: OperatorServer): OperatorRoute => ({
  path: '/usage',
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

export const sessionsRoute = ({ core, requests }: OperatorServer): OperatorRoute => ({
  path: '/sessions',
  read: (query) => [
    200,
    core().mqttSessions({
      username: query.get('user') ?? undefined,
      clientId: query.get('client') ?? undefined,
      isOffline: query.has('offline'),
    }),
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
