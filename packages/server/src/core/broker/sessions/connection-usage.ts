/** The resources used by this server's logged-in clients, by user. A client's usage is freed when it leaves. */
import type { ClientId } from '@jwp/protocol'
import type { ClientState } from '../common/client-state.js'
import type { SessionListener } from '../common/session-listener.js'
import { Usage } from '../quotas/usage.js'

interface Held {
  readonly id: ClientId
  user: string
  memory: number
  /** The part of `memory` that the login takes. */
  login: number
  queues: number
  mqttId: string | undefined
  /** The earlier connection with the same MQTT client id, which is about to be closed. */
  replaces: ClientId | undefined
}

export class ConnectionUsage implements SessionListener {
  readonly count = new Usage()
  readonly memory = new Usage()
  /** Memory for messages queued for MQTT clients. At the limit, messages wait in the log rather than being refused. */
  readonly queues = new Usage()
  readonly #held = new Map<ClientId, Held>()
  /** The newest connection with each MQTT client id. */
  readonly #byMqttId = new Map<string, Held>()

  /**
   * If a new login replaces one of the same user, on this connection or under this MQTT client id, returns the memory
   * charged for the old login.
   */
  replacedBy(client: ClientId, user: string, mqttId: string | undefined): number | undefined {
    const own = this.#held.get(client)
    const held = own ?? (mqttId === undefined ? undefined : this.#byMqttId.get(mqttId))
    const isTakingOver = held?.replaces !== undefined && this.#held.has(held.replaces)
    return held?.user === user && !isTakingOver ? held.login : undefined
  }

  /** Whether the client took over an earlier connection's MQTT client id, which frees that connection's usage. */
  hasTakenOver(client: ClientId): boolean {
    return this.#held.get(client)?.replaces !== undefined
  }

  /**
   * Counts a login against its user. After a second login on one connection, the connection's usage moves to the new
   * user.
   */
  loggedIn(id: ClientId, user: string, login: number, mqttId?: string): void {
    const { memory = 0, login: before = 0, queues = 0 } = this.#remove(id) ?? {}
    const earlier = mqttId === undefined ? undefined : this.#byMqttId.get(mqttId)
    const replaces = earlier?.user === user ? earlier.id : undefined
    const held = { id, user, memory: memory - before + login, login, queues, mqttId, replaces }
    this.#held.set(id, held)
    if (mqttId !== undefined) this.#byMqttId.set(mqttId, held)
    this.#count(held, 1)
  }

  /** Adds to a client's memory usage, or frees it if `bytes` is negative. Ignored for a client that has left. */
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
    if (held === undefined) return undefined
    this.#count(held, -1)
    this.#held.delete(client)
    if (held.mqttId !== undefined && this.#byMqttId.get(held.mqttId) === held)
      this.#byMqttId.delete(held.mqttId)
    return held
  }

  #count({ user, memory, queues }: Held, sign: 1 | -1): void {
    this.count.add(user, sign)
    this.memory.add(user, sign * memory)
    this.queues.add(user, sign * queues)
  }
}
