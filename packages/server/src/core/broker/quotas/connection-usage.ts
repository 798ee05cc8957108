/** What the clients that are logged in at this server hold, by user. All of it is freed when a client leaves. */
import type { ClientId } from '@jwp/protocol'
import type { ClientState } from '../sessions/client-state.js'
import type { SessionListener } from '../sessions/session-listener.js'
import { heapCosts } from './heap-costs.js'
import { Usage } from './usage.js'

interface Held {
  user: string
  memory: number
  queues: number
}

export class ConnectionUsage implements SessionListener {
  readonly count = new Usage()
  readonly memory = new Usage()
  /** Messages on their way to MQTT clients. They wait in the log if there is no room, so they refuse nothing. */
  readonly queues = new Usage()
  readonly #held = new Map<ClientId, Held>()

  has(client: ClientId): boolean {
    return this.#held.has(client)
  }

  /** After a second login, what the connection holds belongs to the new user. */
  loggedIn(client: ClientId, user: string): void {
    const held = this.#remove(client) ?? { user, memory: heapCosts.connection, queues: 0 }
    held.user = user
    this.#held.set(client, held)
    this.#count(held, 1)
  }

  /** Negative: it is freed. Ignored for a client that has left. */
  add(client: ClientId, bytes: number): void {
    const held = this.#held.get(client)
    if (held === undefined) return
    held.memory += bytes
    this.memory.add(held.user, bytes)
  }

  setQueued(client: ClientId, bytes: number): void {
    const held = this.#held.get(client)
    if (held === undefined) return
    this.queues.add(held.user, bytes - held.queues)
    held.queues = bytes
  }

  clientLeft({ id }: ClientState): void {
    this.#remove(id)
  }

  #remove(client: ClientId): Held | undefined {
    const held = this.#held.get(client)
    if (held !== undefined) this.#count(held, -1)
    this.#held.delete(client)
    return held
  }

  #count({ user, memory, queues }: Held, sign: 1 | -1): void {
    this.count.add(user, sign)
    this.memory.add(user, sign * memory)
    this.queues.add(user, sign * queues)
  }
}
