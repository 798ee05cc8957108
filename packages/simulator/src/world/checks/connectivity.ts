/** Which servers are healthy and reach each other at one moment. It reads the simulated world, and asks no server. */
import type { ServerProcess } from '../processes/server-process.js'
import type { World } from '../world.js'

export class Connectivity {
  /** Servers that are neither dead, paused nor shutting down, and whose disks work. */
  readonly healthy: readonly ServerProcess[]
  readonly hasHungDisk: boolean
  /** A string that changes exactly when the set of healthy servers or working links does. */
  readonly fingerprint: string
  readonly #neighbours = new Map<ServerProcess, readonly ServerProcess[]>()
  readonly #withClock: readonly ServerProcess[]

  constructor({ servers, network, clock, clockReplicas, plan }: World) {
    const works = (a: string, b: string): boolean => !network.isCut(a, b) && !network.isCut(b, a)
    this.healthy = servers.filter(
      ({ state, isAskedToLeave, options }) =>
        state === 'running' && !isAskedToLeave && options.disk?.isHung !== true,
    )
    const hung = servers.filter(({ state, options }) => state === 'running' && options.disk?.isHung === true)
    this.hasHungDisk = hung.length > 0
    const reachesClock = (host: string): boolean =>
      clockReplicas?.isUsableFrom(host) ?? works(host, clock.host)
    this.#withClock = this.healthy.filter(
      ({ host }) => plan.recordHome === 'file' || (clock.isAnswering && reachesClock(host)),
    )
    for (const server of this.healthy)
      this.#neighbours.set(
        server,
        this.healthy.filter((other) => other !== server && works(server.host, other.host)),
      )
    const hosts = [...this.healthy, ...hung, ...(clock.isAnswering ? [clock] : [])].map(({ host }) => host)
    const cuts = hosts.map((from) => hosts.filter((to) => network.isCut(from, to)))
    this.fingerprint = JSON.stringify([
      this.healthy.map(({ id }) => id),
      hosts,
      cuts,
      this.#withClock.map(({ id }) => id),
    ])
  }

  /** Whether this server belongs to a group of `size` servers that can all reach each other and the clock server. */
  isInQuorum(server: ServerProcess, size: number, among = this.#withClock): boolean {
    if (!among.includes(server)) return false
    const others = this.#neighbours.get(server)!.filter((other) => among.includes(other))
    return size <= 1 || others.some((other) => this.isInQuorum(other, size - 1, others))
  }

  /** These servers, and all that have a path of working links to one of them. */
  reachableFrom(servers: readonly ServerProcess[]): ServerProcess[] {
    const reached = new Set(servers)
    for (const server of reached) for (const other of this.#neighbours.get(server)!) reached.add(other)
    return [...reached]
  }

  /** The servers that have any link, provided that they all reach each other and the clock; otherwise none. */
  get mesh(): readonly ServerProcess[] {
    const linked = this.healthy.filter((server) => this.#neighbours.get(server)!.length > 0)
    return linked.every((server) => this.isInQuorum(server, linked.length)) ? linked : []
  }
}
