/** Tracks the running Socket.IO servers (nodes), which all join one JWP presence room. */
import type { Connection, Room } from '@jwp/client'
import type { LostNodes } from './lost-nodes.js'
import type { SilentNodes } from './silent-nodes.js'

type State = { nodes: string[] }

/** Long enough for a reconnect, and short enough that a crashed node holds up requests for less than a second. */
const graceMs = 400
const retryMs = 1_000

/**
 * The ids of the local nodes in each presence room. Socket.IO servers that share a JWP connection are a single room
 * member, whose state lists them all.
 */
const sharing = new WeakMap<Room<State>, Set<string>>()

export class Nodes {
  /** Resolves when this node has joined and knows the others; rejected while it does not. */
  ready!: Promise<unknown>
  readonly #room: Room<State>
  readonly #local: Set<string>
  #isWatching = true
  #retry: NodeJS.Timeout | undefined

  constructor(
    connection: Connection,
    topic: string,
    private readonly self: string,
    private readonly lost: LostNodes,
    private readonly silent: Pick<SilentNodes, 'forget' | 'has'>,
    private readonly onChange: () => void,
    private readonly onFailed: (error: unknown) => void,
  ) {
    this.#room = connection.presence<State>(topic, { graceMs })
    this.#local = (sharing.get(this.#room) ?? new Set<string>()).add(self)
    sharing.set(this.#room, this.#local)
    this.#room
      .on('change', onChange)
      .on('join', this.#onJoin)
      .on('leave', this.#onLeave)
      .on('closed', this.#onClosed)
    this.#join(false)
  }

  /** The nodes that may be running. */
  get all(): Set<string> {
    return new Set([...this.reachable, ...this.lost.all])
  }

  get reachable(): Set<string> {
    const members = [...this.#room.members.values()]
    const others = members.flatMap(({ state }) => state?.nodes ?? []).filter((node) => !this.silent.has(node))
    return new Set([this.self, ...this.#local, ...others])
  }

  async leave(): Promise<void> {
    if (!this.#local.delete(this.self)) return
    this.#stop()
    await (this.#local.size === 0 ? this.#room.close() : this.#room.set({ nodes: [...this.#local] }))
  }

  /** Joins the nodes' room. Until then, other nodes' requests omit this node's sockets. */
  #join(isRetry: boolean): void {
    clearTimeout(this.#retry)
    this.ready = Promise.all([this.#room.ready, this.#room.set({ nodes: [...this.#local] })])
    this.ready.catch((error) => {
      if (!isRetry) this.onFailed(error)
      if (this.#isWatching) this.#retry = setTimeout(() => this.#join(true), retryMs).unref()
    })
  }

  #stop(): void {
    this.#isWatching = false
    for (const node of this.lost.all) this.lost.forget(node)
    clearTimeout(this.#retry)
    this.#room
      .off('change', this.onChange)
      .off('join', this.#onJoin)
      .off('leave', this.#onLeave)
      .off('closed', this.#onClosed)
  }

  readonly #onLeave = (id: string, { state }: { state: State }): void => {
    if (id === this.#room.id) return this.#join(false)
    const nodes = state?.nodes ?? []
    this.lost.left(
      id,
      nodes.filter((node) => !this.reachable.has(node) && !this.silent.has(node)),
    )
    for (const node of nodes) this.silent.forget(node)
  }

  readonly #onJoin = (_id: string, { state }: { state: State }): void => {
    for (const node of state?.nodes ?? []) this.lost.forget(node)
  }

  /** Rejects `ready` when the room closes, or requests would succeed with this node's answer alone. */
  readonly #onClosed = (error = new Error('the connection is closed')): void => {
    this.#stop()
    this.ready = Promise.reject(error)
    this.ready.catch(() => undefined)
  }
}
