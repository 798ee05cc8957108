/** `jwp groups`: GET lists the consumer groups, POST deletes those of one name. */
import { whyNoGroupName } from '@jwp/protocol'
import { oneOf } from './body-fields.js'
import type { OperatorRoute, OperatorServer } from './operator-door.js'

export const groupsRoute = ({ core, requests }: OperatorServer): OperatorRoute => ({
  path: '/groups',
  read: () => [200, { groups: core().groups() }],
  change: ({ does, name }) => {
    oneOf(['delete'] as const, does, 'the action')
    const whyNot = whyNoGroupName(name)
    if (whyNot !== undefined) throw new Error(whyNot)
    return requests.ask({ type: 'delete-group', name: name as string })
  },
})
