/** Looks at a fleet past all its cuts, through what its servers say of themselves. */
import type { ServerStatus } from '@jwp/protocol'
import { isWhole, type NetworkView, type SilentServer, StatusLines } from '@jwp/server'
import { serverOptions } from '@jwp/server/options'
import type { Fleet } from './fleet.js'

export class FleetWatch {
  readonly #fleet: Fleet
  readonly #lines = new StatusLines()

  constructor(fleet: Fleet) {
    this.#fleet = fleet
  }

  /** Never rejects; a paused server is silent after a while. */
  async look(names: readonly string[] = this.#fleet.runningServers): Promise<NetworkView> {
    const servers: ServerStatus[] = []
    const silent: SilentServer[] = []
    await Promise.all(
      names.map(async (name) => {
        const target = this.#fleet.statusTarget(name)
        try {
          servers.push(await this.#lines.ask(target))
        } catch (failure) {
          silent.push({
            endpoint: { hostname: target.host, port: target.port },
            id: undefined,
            reason: failure instanceof Error ? failure.message : String(failure),
          })
        }
      }),
    )
    return { servers, silent }
  }

  /** All servers of the fleet run and are one tree. */
  async isWhole(): Promise<boolean> {
    const { names, runningServers } = this.#fleet
    return runningServers.length === names.length && isComplete(await this.look(), names.length)
  }

  /** They are one tree that commits, and its root has the time of a clock. */
  async isHealed(): Promise<boolean> {
    const { names, runningServers } = this.#fleet
    if (runningServers.length < names.length) return false
    const view = await this.look()
    return (
      isComplete(view, names.length) &&
      view.servers.every(
        ({ strict, diskStalled }) => strict?.trouble === undefined && diskStalled !== true,
      ) &&
      view.servers.some(({ role, clock }) => role === 'root' && clock.mode === 'clock')
    )
  }

  close(): void {
    this.#lines.close()
  }
}

/** They are one tree, and in strict mode its in-sync set is as large as it can be. */
function isComplete(view: NetworkView, count: number): boolean {
  const members = Math.min(count, serverOptions.maxChildren.default + 1)
  return (
    isWhole(view, count) && view.servers.every(({ strict }) => (strict?.members.length ?? count) >= members)
  )
}
