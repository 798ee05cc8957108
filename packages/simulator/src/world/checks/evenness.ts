/** Checks that clients are spread evenly, in runs with load balancing. */
import type { World } from '../world.js'

/** The largest permitted difference between two servers' client counts. */
const maxLoadDifference = 2

/** Describes the imbalance, or returns undefined if there is none. */
export function whyNotEven(world: World): string | undefined {
  if (world.plan.balance !== true) return undefined
  const loads = world
    .alive()
    .filter(({ core }) => !core.drainProgress.isOn)
    .map((server) => ({
      name: server.host,
      clients: server.core.status().clients,
      hosts: server.clientHosts,
    }))
  // A server that has only plain clients may have none that it can move.
  const plain = world.plan.clients.filter(({ program }) => program === 'plain').map(({ name }) => name)
  const movable = loads.filter(({ hosts }) => hosts.some((host) => !plain.includes(host)))
  if (movable.length === 0) return undefined
  const most = movable.reduce((a, b) => (b.clients > a.clients ? b : a))
  const least = loads.reduce((a, b) => (b.clients < a.clients ? b : a))
  if (most.clients - least.clients <= maxLoadDifference) return undefined
  return `${most.name} has ${most.clients} clients, ${least.name} ${least.clients}`
}
