/**
 * One server is started with `--anonymous deny --access closed`, and the others with neither. No server of the cluster
 * that it has founded admits a stranger, and every server that shares a tree with it ends up closed.
 */
import type { ClientId, ServerCommand } from '@jwp/protocol'
import type { Observer } from '../observers.js'
import type { ServerProcess } from '../processes/server-process.js'
import { Checker } from './checker.js'
import type { ShadowLog } from './log-shadow.js'

const promise = 'every server inherits the stored settings'

export class ClosedCluster extends Checker implements Observer {
  serverTells(server: ServerProcess, _client: ClientId, { command }: ServerCommand): void {
    if (command !== 'LOGIN_SUCCESS' && command !== 'REGISTER_SUCCESS') return
    if (this.#closer !== undefined && !this.#hasOtherFounder(server))
      this.accuse(promise, `${server.id} answered a stranger with ${command}`)
  }

  /** Call when the servers are one tree. */
  judge({ entries }: ShadowLog): void {
    if (this.#closer === undefined) return
    const kept = entries.find(({ registers }) => registers !== undefined)?.registers
    if (kept !== undefined && this.#isClosers(entries[0]!.epoch))
      this.accuse(promise, `the cluster has kept the account of ${kept.username}`)
    const isCloserUp = this.world.server(this.#closer) !== undefined
    for (const server of this.world.alive()) {
      if (!isCloserUp && this.#hasOtherFounder(server)) continue
      const { admission, members } = server.core.inspect()
      const settings = Object.values(admission()).join(' ')
      if (settings !== 'deny closed closed') this.accuse(promise, `${server.id} has the settings ${settings}`)
      if (members().length > 0) this.accuse(promise, `${server.id} still serves a stranger`)
    }
  }

  get #closer(): string | undefined {
    return this.world.plan.servers.find(({ isClosed }) => isClosed === true)?.name
  }

  /** A server that has lost its data and found no cluster begins a log of its own, without the settings. */
  #hasOtherFounder({ core }: ServerProcess): boolean {
    const firstTerm = core.inspect().lineage[0]?.[0]
    return firstTerm !== undefined && !this.#isClosers(firstTerm)
  }

  #isClosers(term: string): boolean {
    return term.includes(`.${this.#closer}#`)
  }
}
