/** `jwp users`: GET tells who is logged in here, or all that the log knows of one or all users. POST changes an account. */
import { maxSecretBytes, utf8Length } from '@jwp/protocol'
import type { ServerInput } from '@jwp/server/core'
import { withoutSecrets } from '../http-routes.js'
import type { OperatorRoute, OperatorServer } from './operator-door.js'
import type { OperatorAnswer } from './operator-requests.js'
import { operatorNameIn, wordsIn } from './body-fields.js'

type Change = Extract<ServerInput, { type: 'change-account' }>['change']

/** Of all users in one answer: of more, the first ones in the order of registration come. */
const mostUsers = 10_000

export function usersRoute({ core, clients, requests }: OperatorServer): OperatorRoute {
  const sessions = (): OperatorAnswer => {
    const { users } = core()
    const here = Array.from(users.here(), ({ client, ...session }) => ({
      ...session,
      address: clients.remoteHostOf(client),
    }))
    // Where the others are that have to be asked as well.
    return [200, { status: withoutSecrets(core().status()), sessions: here }]
  }
  const all = (): OperatorAnswer => {
    const { users } = core()
    const names = Array.from(users.names())
    const shown = names.slice(0, mostUsers).flatMap((name) => users.find(name) ?? [])
    return [200, { users: shown, more: names.length - shown.length }]
  }
  return {
    path: '/users',
    read: (query) => {
      const name = query.get('name')
      if (name === null) return query.has('all') ? all() : sessions()
      const user = core().users.find(name)
      return user === undefined ? [404, { error: `${name} is not registered` }] : [200, { user }]
    },
    change: (body) => requests.ask({ type: 'change-account', change: changeFrom(body) }),
  }
}

/** @throws Error in words */
function changeFrom({ username, does, secret, ...said }: Record<string, unknown>): Change {
  if (typeof username !== 'string' || username === '') throw new Error('a user name is required')
  const by = operatorNameIn(said['by'])
  switch (does) {
    case 'ban':
    case 'kick':
      return { username, by, does, why: wordsIn(said['why'], 'a reason') }
    case 'unban':
    case 'delete':
      return { username, by, does }
    case 'add':
    case 'passwd':
      if (typeof secret !== 'string' || secret === '') throw new Error(`${does} requires the new password`)
      if (utf8Length(secret) > maxSecretBytes) throw new Error(`a secret has at most ${maxSecretBytes} bytes`)
      return { username, by, does, secret }
    default:
      throw new Error('the action must be one of ban, unban, kick, passwd, delete, add')
  }
}
