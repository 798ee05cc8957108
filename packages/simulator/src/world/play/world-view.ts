/** Builds the display of a simulation: its servers and clients, frames in flight, and recent events. */
import { serverNameOf } from '@jwp/protocol'
import type { Observer } from '../observers.js'
import type { ClientProcess } from '../processes/client-process.js'
import type { ServerProcess } from '../processes/server-process.js'
import type { World } from '../world.js'
import { kindOfFrame, type Flight } from './flights.js'
import type { CloseLook, Picture, SeenClient, SeenServer } from './picture.js'
import { Story } from './story.js'

/** The limit on frames per picture, which is more than the page can show. */
const mostFlights = 600

export interface WorldViewNeeds {
  /** A function, because the world is created after its observers. */
  readonly world: () => World
  /** The simulated time at which the display starts. */
  readonly firstSeenMs: number
  readonly isReading: (client: string) => boolean
}

export class WorldView {
  readonly #needs: WorldViewNeeds
  readonly #story = new Story(() => this.atMs)
  /** Each server's last parent, so that orphans and dead servers keep their position in the display. */
  readonly #lastParents = new Map<ServerProcess, string>()
  readonly #lastServers = new Map<ClientProcess, string>()
  #flights: Flight[] = []

  constructor(needs: WorldViewNeeds) {
    this.#needs = needs
  }

  get observers(): readonly Observer[] {
    return [
      this.#story,
      {
        serverReports: (server, event) => {
          if (event.event === 'became-child') this.#lastParents.set(server, serverNameOf(event.parent))
          else if (event.event === 'became-root') this.#lastParents.delete(server)
        },
      },
    ]
  }

  /** Whole milliseconds since the simulation was first displayed. */
  get atMs(): number {
    const { world, firstSeenMs } = this.#needs
    return Math.round(world().elapsedMs - firstSeenMs)
  }

  /** Starts recording for the display, and discards earlier events. */
  begin(): void {
    const { world: worldNow, firstSeenMs } = this.#needs
    const world = worldNow()
    this.#story.takeNews()
    world.network.frameSent = (from, to, frame, arrivesMs) => {
      const kind = kindOfFrame(frame)
      if (kind === undefined || this.#flights.length >= mostFlights) return
      const leavesMs = world.elapsedMs - firstSeenMs
      const takesMs = arrivesMs - world.queue.nowMs
      this.#flights.push({ from, to, kind, leavesMs, arrivesMs: leavesMs + takesMs })
    }
  }

  /** Whether anything has happened since the last `take` call. */
  get hasNews(): boolean {
    return this.#flights.length > 0 || this.#story.hasNews
  }

  /** Returns the current state, and the events since the last call. */
  take(): Pick<Picture, 'atMs' | 'servers' | 'clients' | 'hasClock' | 'flights' | 'news'> {
    const world = this.#needs.world()
    const flights = this.#flights
    this.#flights = []
    return {
      atMs: this.atMs,
      servers: this.#latestRuns().map((server) => this.#seenServer(server)),
      clients: world.clients.map((client) => this.#seenClient(client)),
      hasClock: world.clock.isAlive,
      flights,
      news: this.#story.takeNews(),
    }
  }

  /** The details of a server, or undefined if none has this name. */
  lookCloser(name: string): CloseLook | undefined {
    const server = this.#latestRuns().find(({ host }) => host === name)
    if (server === undefined) return undefined
    const { log, pending, children, ancestry, succession } = server.core.status()
    return {
      name,
      first: log.first,
      last: log.last,
      committed: log.commit,
      applied: log.applied,
      pending,
      children: children.map(({ id }) => serverNameOf(id)),
      above: ancestry.map(({ id }) => serverNameOf(id)),
      heirs: succession.map(({ id }) => serverNameOf(id)),
      story: this.#story.of(name),
    }
  }

  /** The latest process of each server, in the order of the servers' first starts. */
  #latestRuns(): ServerProcess[] {
    return [...new Map(this.#needs.world().servers.map((server) => [server.host, server])).values()]
  }

  #seenClient(client: ClientProcess): SeenClient {
    const { endpoint, host, published, unacknowledged } = client
    const server = endpoint === undefined ? undefined : this.#needs.world().serverAt(endpoint)?.host
    if (server !== undefined) this.#lastServers.set(client, server)
    return {
      name: host,
      server: server ?? this.#lastServers.get(client),
      isLoggedIn: server !== undefined,
      isReading: this.#needs.isReading(host),
      published,
      unacknowledged,
    }
  }

  #seenServer(server: ServerProcess): SeenServer {
    const { host, state, core } = server
    const { role, lastIndex, applied, pendingCount } = core.inspect()
    return {
      name: host,
      state: state === 'ended' ? 'dead' : state === 'paused' ? 'paused' : role,
      parent: this.#lastParents.get(server),
      last: lastIndex,
      applied,
      pending: pendingCount,
    }
  }
}
