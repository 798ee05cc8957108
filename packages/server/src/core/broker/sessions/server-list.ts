/** The failover list for clients with `wantsServers`, nearest first. Sent on change. */
import type { Address, ClientId, Endpoint } from '@jwp/protocol'
import { endpointOf, sameEndpoint } from '@jwp/protocol'
import type { ClientState } from './client-state.js'
import type { SessionListener } from './session-listener.js'
import { seenByClient } from '../placement/seen-by-client.js'
import type { Deadpool } from '../../replication/tree/deadpool.js'
import type { Children } from '../../replication/tree/children.js'
import type { Self } from '../../self.js'
import type { TurnTime } from '../../turn-time.js'
import type { ServerOptions } from '../../options.js'
import type { Sessions } from './sessions.js'
import type { Streams } from '../delivery/streams.js'
import type { Outbox } from '../../outbox.js'

export interface ServerListNeeds {
  readonly deadpool: Pick<Deadpool, 'contacts' | 'heirs' | 'members' | 'path'>
  readonly children: Pick<Children, 'all'>
  readonly self: Pick<Self, 'address'>
  readonly time: TurnTime
  readonly options: Pick<ServerOptions, 'timing'>
  readonly sessions: Pick<Sessions, 'all' | 'get'>
  readonly streams: Pick<Streams, 'isBlocked'>
  readonly outbox: Pick<Outbox, 'sendToClient'>
}

const maxServers = 16

export class ServerList implements SessionListener {
  readonly #needs: ServerListNeeds
  #told = ''
  /** The inputs of the last check. Addresses are immutable, so identity comparison suffices. */
  #seen: readonly Address[] = []
  #nextMs = 0
  /** A check was postponed by the rate limit. */
  #waits = false
  /** Clients with full sockets: they get only the latest list, once drained. */
  readonly #due = new Set<ClientId>()

  constructor(needs: ServerListNeeds) {
    this.#needs = needs
  }

  /** Attached servers first; contacts, which may be long gone, last. Some are named more than once. */
  #known(): Address[] {
    const { deadpool, children } = this.#needs
    return [
      ...deadpool.path.map((ancestor) => ancestor.address),
      ...[...children.all()].map((child) => child.address),
      ...deadpool.heirs.map((heir) => heir.address),
      ...deadpool.members,
      ...deadpool.contacts,
    ]
  }

  addresses(): Address[] {
    const { self } = this.#needs
    const list: Address[] = []
    for (const address of this.#known()) {
      if (list.length >= maxServers) break
      if (!sameEndpoint(address, self.address) && !list.some((other) => sameEndpoint(other, address)))
        list.push(address)
    }
    return list
  }

  /** As this client can reach them. */
  current(client: ClientState): Endpoint[] {
    return this.addresses().map((address) => endpointOf(seenByClient(client, address)))
  }

  advance(): void {
    const { time, options, sessions } = this.#needs
    this.#waits = time.nowMs < this.#nextMs
    if (this.#waits) return
    this.#nextMs = time.nowMs + options.timing.syncEveryMs
    const known = [this.#needs.self.address, ...this.#known()]
    if (known.length === this.#seen.length && known.every((address, k) => address === this.#seen[k])) return
    this.#seen = known
    const text = JSON.stringify(this.addresses().map(endpointOf))
    if (text === this.#told) return
    this.#told = text
    for (const client of sessions.all())
      if (client.member !== undefined && client.features.wantsServers) this.#tell(client)
  }

  nextDeadlineMs(): number | undefined {
    return this.#waits ? this.#nextMs : undefined
  }

  drained(client: ClientId): void {
    const state = this.#due.has(client) ? this.#needs.sessions.get(client) : undefined
    if (state !== undefined) this.#tell(state)
  }

  clientLeft({ id }: ClientState): void {
    this.#due.delete(id)
  }

  #tell(client: ClientState): void {
    if (this.#needs.streams.isBlocked(client.id)) {
      this.#due.add(client.id)
      return
    }
    this.#due.delete(client.id)
    this.#needs.outbox.sendToClient(client.id, { command: 'SERVERS', servers: this.current(client) })
  }
}
