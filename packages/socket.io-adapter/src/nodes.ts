/** The running Socket.IO servers, from room presence. */
import type { Connection, Room } from '@jwp/client'

type State = { nodes: string[] }

/** Long enough for a reconnect, and short enough that a crashed node holds up requests for less than a second. */
const graceMs = 400

/** A member is a connection, which several servers may share. */
const sharing = new WeakMap<Room<State>, Set<string>>()

export class Nodes {
  /** Resolves when this node has joined and knows the others; rejected once it no longer does. */
  ready: Promise<unknown>
  readonly #room: Room<State>
  readonly #local: Set<string>

  constructor(
    connection: Connection,
    topic: string,
    private readonly self: string,
    private readonly onChange: () => void,
  ) {
    this.#room = connection.presence<State>(topic, { graceMs })
    this.#local = (sharing.get(this.#room) ?? new Set<string>()).add(self)
    sharing.set(this.#room, this.#local)
    this.#room.on('change', onChange).on('closed', this.#onClosed)
    this.ready = Promise.all([this.#room.ready, this.#room.set({ nodes: [...this.#local] })])
  }

  get all(): Set<string> {
    const members = [...this.#room.members.values()]
    return new Set([this.self, ...this.#local, ...members.flatMap(({ state }) => state?.nodes ?? [])])
  }

  async leave(): Promise<void> {
    if (!this.#local.delete(this.self)) return
    this.#room.off('change', this.onChange).off('closed', this.#onClosed)
    await (this.#local.size === 0 ? this.#room.close() : this.#room.set({ nodes: [...this.#local] }))
  }

  /** Otherwise requests would succeed with this node's answer alone. */
  readonly #onClosed = (error = new Error('the connection is closed')): void => {
    this.ready = Promise.reject(error)
    this.ready.catch(() => undefined)
  }
}
