/** Determines which servers and disks must hold a copy of a message at the moment that it is acknowledged. */
import type { AckLevel, ServerId } from '@jwp/protocol'
import type { ServerEvent } from '@jwp/server/core'
import type { Observer } from '../observers.js'
import type { ServerProcess } from '../processes/server-process.js'
import type { World } from '../world.js'

/** The `everywhere` ack level must include a server once it has been a child for this long. */
const settledMs = 1_000

export class DurabilityWitnesses implements Observer {
  readonly #world: () => World
  readonly #attachedSinceMs = new Map<ServerProcess, number>()

  constructor(world: () => World) {
    this.#world = world
  }

  serverReports(server: ServerProcess, event: ServerEvent): void {
    if (event.event === 'became-root' || event.event === 'became-child') {
      this.#attachedSinceMs.set(server, this.#world().elapsedMs)
    }
    if (event.event === 'orphaned') this.#attachedSinceMs.delete(server)
  }

  rootOf(server: ServerProcess): ServerProcess | undefined {
    const byId = new Map<ServerId, ServerProcess>(
      this.#world()
        .alive()
        .map((other) => [other.id, other]),
    )
    let at: ServerProcess | undefined = server
    for (let steps = 0; steps < 64 && at !== undefined; steps++) {
      const { role, parent } = at.core.inspect()
      if (role === 'root') return at
      if (role === 'orphan' || parent === undefined) return undefined
      const above = byId.get(parent)
      // A child that timed out, perhaps while paused, may not know yet that its parent has dropped it.
      if (above?.core.inspect().childIds.includes(at.id) !== true) return undefined
      at = above
    }
    return undefined
  }

  /**
   * The servers that persist a message before it is acknowledged: the parent for ack level `held`, otherwise the root's
   * in-sync children, or the root if it has none.
   */
  writers(by: ServerProcess, level: AckLevel): ServerProcess[] {
    const root = this.rootOf(by)
    if (root === undefined) return []
    const alive = this.#world().alive()
    const { parent } = by.core.inspect()
    const heirs = new Set(root.core.status().succession.map((heir) => heir.id))
    const writers =
      level === 'held' && by !== root
        ? alive.filter((other) => other.id === parent)
        : heirs.size === 0
          ? [root]
          : alive.filter((other) => heirs.has(other.id))
    return writers.filter((server) => server.options.disk?.isFull === false)
  }

  /** The servers with a copy at ack level `logged`: the root, its in-sync children, and the acknowledging server. */
  inSync(by: ServerProcess): ServerProcess[] {
    const root = this.rootOf(by)
    if (root === undefined) return [by]
    const heirs = new Set(root.core.status().succession.map((heir) => heir.id))
    const witnesses = this.#world()
      .alive()
      .filter((other) => other === root || other === by || heirs.has(other.id))
    return witnesses
  }

  /**
   * The servers with a copy at ack level `held`: the acknowledging server and its parent, or a child if it is the root.
   */
  holders(by: ServerProcess): ServerProcess[] {
    const { role, parent, childIds } = by.core.inspect()
    const inSync = role === 'root' ? this.inSync(by) : []
    if (inSync.length > 1) return inSync
    return this.#world()
      .alive()
      .filter(
        (other) =>
          other === by ||
          (role === 'root'
            ? childIds.includes(other.id) && by.core.status().succession.length === 0
            : other.id === parent),
      )
  }

  /** The servers with a copy at ack level `everywhere`: all that have been in the same tree for `settledMs`. */
  attached(by: ServerProcess): ServerProcess[] {
    const root = this.rootOf(by)
    const nowMs = this.#world().elapsedMs
    return this.#world()
      .alive()
      .filter((other) => {
        const sinceMs = this.#attachedSinceMs.get(other)
        return (
          other === by ||
          (root !== undefined &&
            sinceMs !== undefined &&
            nowMs - sinceMs >= settledMs &&
            this.rootOf(other) === root)
        )
      })
  }
}

/** Whether the server is alive, or has been restarted with its disk and is alive now. */
export function livesOn(server: ServerProcess): boolean {
  return server.isAlive || (server.continuedBy !== undefined && livesOn(server.continuedBy))
}
