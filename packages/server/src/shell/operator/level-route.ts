/** `jwp level`: GET tells the network's level, and what its servers speak; POST raises it. */
import { newestLevel, type TreeLevels } from '@jwp/protocol'
import type { OperatorRoute } from './operator-door.js'
import { operatorNameIn } from './operator-name.js'
import type { OperatorRequests } from './operator-requests.js'

/** What is told of levels. */
export interface LevelAnswer {
  /** Of the network. */
  readonly level: number
  /** The newest that all of its servers speak. */
  readonly speaks: number
  /** Names of some servers that speak no newer one, if this one does. */
  readonly behind: readonly string[]
  /** The newest that this server speaks. */
  readonly newest: number
}

export function levelRoute(
  levels: () => TreeLevels | undefined,
  requests: Pick<OperatorRequests, 'ask'>,
): OperatorRoute {
  return {
    path: '/level',
    read: () => {
      const { log, speaks, by = [] } = levels()!
      const answer: LevelAnswer = { level: log, speaks, behind: by, newest: newestLevel }
      return [200, answer]
    },
    change: (value) => {
      const { level, by } = (value ?? {}) as Record<string, unknown>
      if (!Number.isSafeInteger(level) || (level as number) < 1)
        throw new Error('level must be an integer, 1 or more')
      const change = { level: level as number, by: operatorNameIn(by) }
      return requests.ask((request) => ({ type: 'raise-level', request, ...change }))
    },
  }
}
