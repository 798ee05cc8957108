/**
 * Checks that a registered user can log in at every server, and that no other user can. A lagging or partitioned server
 * may answer with a temporary error, but must never reject a correct password as wrong. It may call a user unregistered
 * only while it is not attached to a root that knows the user. Violations are labelled J7.
 */
import { isTemporary, type ServerCommand } from '@jwp/protocol'
import type { Observer } from '../observers.js'
import type { ServerProcess } from '../processes/server-process.js'
import type { Visit, VisitorClient } from '../processes/visitor-client.js'
import { Checker } from './checker.js'

export class LoginAnswers extends Checker implements Observer {
  /** For each client that logs in: the root that already knew its account when the login began. */
  readonly #knewAtFirst = new Map<VisitorClient, ServerProcess>()
  /** The number of login replies that were checked. */
  count = 0

  visitBegins(visit: Visit): void {
    const root = this.#rootThatKnows(visit)
    if (root === undefined) this.#knewAtFirst.delete(visit.client)
    else this.#knewAtFirst.set(visit.client, root)
  }

  visitAnswered(visit: Visit, answer: ServerCommand): void {
    const { client, kind, endpoint } = visit
    const said = `${client.options.name} at ${endpoint} (${kind}): ${JSON.stringify(answer)}`
    this.count++
    if (answer.command === 'LOGIN_SUCCESS' || answer.command === 'REDIRECT') {
      if (kind !== 'right') this.accuse('J7 only registered users log in', said)
      return
    }
    if (answer.command !== 'LOGIN_FAILED') return this.accuse('J7 a login is answered', said)
    if (isTemporary(answer.code)) return
    const root = this.#rootThatKnows(visit)
    const isKnownAbove = root !== undefined && root === this.#knewAtFirst.get(client)
    if (kind === 'right' && (isKnownAbove || answer.code === 'bad-credentials'))
      this.accuse('J7 registered users can log in', said)
    if (kind === 'wrong' && isKnownAbove && answer.code !== 'bad-credentials')
      this.accuse('J7 a wrong secret is called wrong', said)
  }

  /**
   * The root above the server at which the client logs in, if all servers in between are attached and that root knows
   * the account.
   */
  #rootThatKnows({ client, endpoint }: Visit): ServerProcess | undefined {
    const servers = this.world.alive()
    let server = this.world.serverAt(endpoint)
    for (let hops = 0; server !== undefined && hops <= servers.length; hops++) {
      const { id } = server
      const { role, parent } = server.core.inspect()
      if (role === 'root') return server.core.inspect().knowsUser(client.username) ? server : undefined
      const above: ServerProcess | undefined = servers.find((other) => other.id === parent)
      server = above?.core.inspect().childIds.includes(id) === true ? above : undefined
    }
    return undefined
  }
}
