/** `jwp level`: GET tells the network's level, and what its servers speak; POST raises it. */
import { newestLevel } from '@jwp/protocol'
import type { OperatorRoute, OperatorServer } from './operator-door.js'
import { operatorNameIn } from './body-fields.js'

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

export const levelRoute = ({ core, requests }: OperatorServer): OperatorRoute => ({
  path: '/level',
  read: () => {
    const { log, speaks, by = [] } = core().status().levels!
    const answer: LevelAnswer = { level: log, speaks, behind: by, newest: newestLevel }
    return [200, answer]
  },
  change: ({ level, by }) => {
    if (!Number.isSafeInteger(level) || (level as number) < 1)
      throw new Error('level must be an integer, 1 or more')
    return requests.ask({ type: 'raise-level', level: level as number, by: operatorNameIn(by) })
  },
})
