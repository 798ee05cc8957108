/** Text descriptions of actions, servers and clients, for the event list and for screen readers. */
import type { Act, Picture, SeenClient, SeenServer } from '@jwp/simulator/play'

export function describeAct({ does, to: [one = '', other = ''] }: Pick<Act, 'does' | 'to'>): string {
  switch (does) {
    case 'kill':
      return `kill ${one}`
    case 'start':
      return `restart ${one} with its disk`
    case 'replace':
      return `restart ${one} with an empty disk`
    case 'pause':
      return `pause ${one}`
    case 'wake':
      return `resume ${one}`
    case 'add':
      return `add server ${one} below ${other}`
    case 'cut':
      return `cut the link between ${one} and ${other}`
    case 'mute':
      return `drop traffic from ${one} to ${other}`
    case 'slow':
      return `multiply the latency between ${one} and ${other} by ten`
    case 'mend':
      return `heal the link between ${one} and ${other}`
    case 'part':
      return `partition ${one} and its subtree`
    case 'heal':
      return 'heal all links'
    case 'publish':
      return `${one} publishes a message`
    case 'ignore':
      return `${one} stops reading`
    case 'read':
      return `${one} resumes reading`
    case 'move':
      return `${one} moves to another server`
    case 'blackout':
      return 'cut the power of all servers and the clock'
    case 'power':
      return 'restore power'
    case 'traffic':
      return `${one} messages per second`
  }
}

export function describeServer({ name, state, parent, applied, pending }: SeenServer): string {
  const waiting = pending > 0 ? `, ${pending} pending` : ''
  switch (state) {
    case 'root':
      return `Server ${name}, the root. ${applied} messages`
    case 'child':
      return `Server ${name}, below ${parent ?? 'nobody'}. ${applied} messages${waiting}`
    case 'orphan':
      return `Server ${name}, looking for a parent. ${applied} messages${waiting}`
    case 'paused':
      return `Server ${name}, paused`
    case 'dead':
      return `Server ${name}, dead`
  }
}

export function describeClient({ name, server, isLoggedIn, isReading }: SeenClient): string {
  const where = isLoggedIn ? `at server ${server ?? ''}` : 'looking for a server'
  return `${name}, ${where}${isReading ? '' : ', not reading'}`
}

/** Each lamp's label while its guarantee holds, and while it does not. */
export const lampTitles = {
  lost: ['No loss', 'Message lost'],
  twice: ['No duplicates', 'Duplicate delivered'],
  order: ['Total order', 'Orders differ'],
  root: ['One root', 'No single root'],
} as const

/** Whether there is exactly one root, and every other live server has a live parent. */
export function isWhole({ servers }: Pick<Picture, 'servers'>): boolean {
  const alive = servers.filter(({ state }) => state !== 'dead')
  const names = new Set(alive.map(({ name }) => name))
  return (
    alive.filter(({ state }) => state === 'root').length === 1 &&
    alive.every(({ state, parent }) => state === 'root' || (state === 'child' && names.has(parent ?? '')))
  )
}

/** Whether any guarantee has been violated. */
export const isBroken = ({ lamps }: Pick<Picture, 'lamps'>): boolean =>
  [lamps.lost, lamps.twice, lamps.order, lamps.root].some(({ state }) => state === 'broken')
