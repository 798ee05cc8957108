/** Balancing, redirects and drains. */
import type { Mutant } from './mutant.js'

export const placementMutants: readonly Mutant[] = [
  {
    title: 'a server accepts all offered clients instead of half the load difference',
    file: 'server/dist/core/broker/placement/balance.js',
    from: 'Math.floor((clients - loads.own) / 2)',
    to: 'count',
    in: 'processes',
  },
  {
    title: 'an established client is moved for as small a load difference as a new one',
    file: 'server/dist/core/broker/placement/balance.js',
    from: 'this.#ours - had >= worthMoving',
    to: 'true',
    in: 'a-stale-load-announcement-shows-a-server-as-idle.json',
  },
  {
    title: 'load balancing moves a client that cannot resume',
    file: 'server/dist/core/broker/placement/balance.js',
    from: '!this.needs.movable.canResume(client)',
    to: 'false',
    in: 'a-server-joins-beside-plain-clients.json',
    breaks: 'balance does no harm',
  },
  {
    title: 'a redirected client with a session is redirected again if its reserved slot was taken',
    file: 'server/dist/core/broker/placement/balance.js',
    from: 'isResuming && this.#expected.mayArrive',
    to: 'false',
    in: 'new-clients-take-the-slot-reserved-for-a-redirected-client.json',
  },
  {
    title: 'a redirected user counts as offline until it arrives',
    file: 'server/dist/core/broker/placement/redirecting.js',
    from: 'isMoving: true',
    to: 'isMoving: false',
    in: 'people',
  },
  {
    title: 'a server that is being drained keeps its clients',
    file: 'server/dist/core/broker/placement/draining.js',
    from: 'redirect(this.needs, client, slots.shift())',
    to: '{}',
    in: 'processes',
  },
]
