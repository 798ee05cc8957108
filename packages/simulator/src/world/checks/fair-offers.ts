/**
 * Checks that a server accepts at most half of the load difference when another offers it clients, so every move evens
 * out two loads and rebalancing terminates. Offers from a full server are exempt.
 */
import type { LinkId, ServerMessage } from '@jwp/protocol'
import type { Connection } from '../network/connection.js'
import type { Observer } from '../observers.js'
import type { ServerProcess } from '../processes/server-process.js'
import { Checker } from './checker.js'

export class FairOffers extends Checker implements Observer {
  /** The client count in the last OFFER on each connection. Its result arrives before the next offer. */
  readonly #asked = new WeakMap<Connection, number>()

  serverSends(server: ServerProcess, link: LinkId, message: ServerMessage): void {
    const connection = server.connectionOf(link)
    if (connection === undefined) return
    if (message.type === 'OFFER')
      this.#asked.set(connection, message.full === true ? Infinity : message.clients)
    if (message.type !== 'OFFER_RESULT' || message.count === 0) return
    const { count, clients } = message
    const had = clients - count
    const theirs = this.#asked.get(connection) ?? 0
    if (2 * count > theirs - had)
      this.accuse(
        'balance does no harm',
        `${server.id} with ${had} clients takes ${count} of the ${theirs} of ${server.peerOf(link)}`,
      )
  }
}
