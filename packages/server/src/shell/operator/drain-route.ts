/** `jwp drain`: GET tells how far it is, POST begins it, ends it, or stops the server. */
import type { DrainProgress, ServerInput } from '@jwp/server/core'
import type { OperatorRoute } from './operator-door.js'
import type { OperatorRequests } from './operator-requests.js'

export interface DrainRouteNeeds {
  readonly name: () => string
  readonly progress: () => DrainProgress
  readonly requests: Pick<OperatorRequests, 'ask'>
  /** Leaves the network in order, and ends the process. */
  readonly leave: () => void
}

export interface DrainAnswer extends DrainProgress {
  readonly server: string
}

export const drainRoute = ({ name, progress, requests, leave }: DrainRouteNeeds): OperatorRoute => {
  const now = (): DrainAnswer => ({ server: name(), ...progress() })
  return {
    path: '/drain',
    read: () => [200, now()],
    change: async (value) => {
      const wish = wishFrom(value)
      if (wish === 'leave') {
        const before = now()
        // When the answer has left.
        setImmediate(leave)
        return [200, before]
      }
      const isOn = wish === 'drain'
      const answer = await requests.ask((request): ServerInput => ({ type: 'drain', request, isOn }))
      return answer[0] === 200 ? [200, now()] : answer
    },
  }
}

const wishes = ['drain', 'undo', 'leave'] as const

/** @throws Error in words */
function wishFrom(value: unknown): (typeof wishes)[number] {
  const { wish } = (value ?? {}) as Record<string, unknown>
  const known = wishes.find((each) => each === wish)
  if (known === undefined) throw new Error(`wish must be one of ${wishes.join(', ')}`)
  return known
}
