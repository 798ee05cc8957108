/** Operator routes for accounts and their permissions. */
import type { ServerInputOf } from '@jwp/server/core'
import { withoutSecrets } from '../port/http-routes.js'
import { accessRoute } from './access-route.js'
import { lineIn, operatorNameIn } from './body-fields.js'
import type { OperatorRoute, OperatorServer } from './operator-api.js'
import { batchRoute, newSecretIn } from './user-batch-route.js'
import type { OperatorAnswer } from './operator-requests.js'

/** Users per response, in the order of registration. */
const maxUsers = 10_000

/** `jwp users`: GET lists this server's sessions, or the record of one or all users. POST changes an account. */
function usersRoute({ core, clients, cluster, requests }: OperatorServer): OperatorRoute {
  const sessions = async (): Promise<OperatorAnswer> => {
    const here = (await cluster.run(core().users.sessions())).map(({ client, ...session }) => ({
      ...session,
      address: clients.remoteHostOf(client),
    }))
    // The status names the other servers to query.
    return [200, { status: withoutSecrets(core().status()), sessions: here }]
  }
  const all = async (): Promise<OperatorAnswer> => {
    const { users } = core()
    const names = Array.from(users.names())
    const shown = await cluster.run(users.findAll(names.slice(0, maxUsers)))
    return [200, { users: shown, more: names.length - shown.length }]
  }
  return {
    path: '/users',
    parameters: ['name', 'all'],
    fields: ['does', 'username', 'secret', 'isRandom', 'why'],
    read: async (query) => {
      const name = query.get('name')
      if (name === null) return query.has('all') ? all() : sessions()
      const [user] = await cluster.run(core().users.findAll([name]))
      return user === undefined ? [404, { error: `${name} is not registered` }] : [200, { user }]
    },
    change: (body) => requests.ask({ type: 'change-account', change: accountChangeFrom(body) }),
  }
}

/** @throws Error if the body is invalid */
function accountChangeFrom(body: Record<string, unknown>): ServerInputOf<'change-account'>['change'] {
  const { username, does } = body
  if (typeof username !== 'string' || username === '') throw new Error('a user name is required')
  const by = operatorNameIn(body['by'])
  switch (does) {
    case 'ban':
    case 'kick':
      return { username, by, does, why: lineIn(body['why'], 'a reason') }
    case 'unban':
    case 'delete':
      return { username, by, does }
    case 'add':
    case 'passwd':
      return { username, by, does, ...newSecretIn(body, does) }
    default:
      throw new Error('the action must be one of ban, unban, kick, passwd, delete, add')
  }
}

export const userRoutes = [accessRoute, usersRoute, batchRoute]
