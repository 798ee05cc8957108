/** Balancing, redirects and drains. */
import type { Mutant } from './mutant.js'

export const placementMutants: readonly Mutant[] = [
  {
    title: 'a server takes all clients that are offered, not half of the difference',
    file: 'server/dist/core/broker/placement/balance.js',
    from: 'Math.floor((clients - loads.own) / 2)',
    to: 'count',
    in: 'processes',
  },
  {
    title: 'a connected client is moved for as small a difference as one that has just logged in',
    file: 'server/dist/core/broker/placement/balance.js',
    from: 'this.#ours - had >= worthMoving',
    to: 'true',
    in: 'old-news-of-an-idle-server.json',
  },
  {
    title: 'a client that was sent here and finds the place taken is sent on, session or not',
    file: 'server/dist/core/broker/placement/balance.js',
    from: 'goesOn && this.#expected.wentOn()',
    to: 'false',
    in: 'others-take-the-place-of-who-was-sent.json',
  },
  {
    title: 'a client that is sent to another server counts as gone until it is there',
    file: 'server/dist/core/broker/placement/redirecting.js',
    from: 'isMoving: true',
    to: 'isMoving: false',
    in: 'people',
  },
  {
    title: 'a server that is being drained keeps its clients',
    file: 'server/dist/core/broker/placement/draining.js',
    from: 'redirect(this.needs, client, slots[at]);',
    to: '{}',
    in: 'processes',
  },
]
