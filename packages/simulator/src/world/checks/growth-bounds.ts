/** Checks the autoscaling limits: no server exceeds `maxClients`, and the cluster does not exceed `maxServers`. */
import type { Inspection, ServerEvent } from '@jwp/server/core'
import type { Observer } from '../observers.js'
import type { ServerProcess } from '../processes/server-process.js'
import { Checker } from './checker.js'

export class GrowthBounds extends Checker implements Observer {
  /** The servers that are currently starting another server. */
  readonly #starting = new Set<ServerProcess>()

  serverTurnEnded(server: ServerProcess, inspection: Inspection): void {
    const limit = server.options.growth?.maxClients ?? Infinity
    const { taken } = inspection.places
    if (taken > limit) this.#complain(`${server.id} has ${taken} clients and may have ${limit}`)
  }

  serverReports(server: ServerProcess, { event }: ServerEvent): void {
    if (event === 'server-came' || event === 'start-failed') this.#starting.delete(server)
    if (event !== 'starting-server') return
    this.#starting.add(server)
    const most = server.options.growth?.maxServers ?? Infinity
    const servers = this.world.alive().length + this.#starting.size
    if (servers > most) this.#complain(`${server.id} starts server number ${servers} of ${most}`)
  }

  serverEnded(server: ServerProcess): void {
    this.#starting.delete(server)
  }

  #complain(what: string): void {
    this.accuse('growth within its bounds', what)
  }
}
