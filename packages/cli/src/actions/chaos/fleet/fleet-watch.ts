/** Polls the status of a chaos run's servers directly, bypassing the relays and their partitions. */
import type { ServerStatus } from '@jwp/protocol'
import { isWhole, type NetworkView, type SilentServer, StatusLines } from '@jwp/server/internal'
import { serverOptions } from '@jwp/server/options'
import type { Fleet } from './fleet.js'

export class FleetWatch {
  readonly #fleet: Fleet
  readonly #lines = new StatusLines()

  constructor(fleet: Fleet) {
    this.#fleet = fleet
  }

  /** Never rejects. A paused server times out and is listed as silent. */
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

  /** Whether all servers are running and form one tree. */
  async isWhole(): Promise<boolean> {
    const { names, runningServers } = this.#fleet
    return runningServers.length === names.length && isComplete(await this.look(), names.length)
  }

  /** Whether all servers form one tree that can commit, and its root gets timestamps from a clock. */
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

/** Whether the servers form one tree, with a full in-sync set in strict mode. */
function isComplete(view: NetworkView, count: number): boolean {
  return isWhole(view, count) && view.servers.every((server) => hasAllMembers(server, count))
}

function hasAllMembers({ strict, role, children }: ServerStatus, count: number): boolean {
  if (strict === undefined) return true
  // Without `--strict`, deeper servers do not move up, so only the root's present children can be members.
  if (strict.home !== undefined) return role !== 'root' || strict.members.length > children.length
  return strict.members.length >= Math.min(count, serverOptions.maxChildren.default + 1)
}
