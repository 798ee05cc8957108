/** `jwp drain`: GET tells how far it is, POST begins it, ends it, or stops the server. */
import type { DrainProgress } from '@jwp/server/core'
import type { OperatorRoute, OperatorServer } from './operator-door.js'
import { oneOf } from './body-fields.js'

export interface DrainAnswer extends DrainProgress {
  readonly server: string
}

export const drainRoute = ({ core, handle, self, requests }: OperatorServer): OperatorRoute => {
  const now = (): DrainAnswer => ({ server: self().name, ...core().drainProgress })
  return {
    path: '/drain',
    read: () => [200, now()],
    change: async (body) => {
      const wish = oneOf(['drain', 'undo', 'leave'] as const, body['wish'], 'wish')
      if (wish === 'leave') {
        const before = now()
        // When the answer has left.
        setImmediate(() => handle({ type: 'leave' }))
        return [200, before]
      }
      const answer = await requests.ask({ type: 'drain', isOn: wish === 'drain' })
      return answer[0] === 200 ? [200, now()] : answer
    },
  }
}
