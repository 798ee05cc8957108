/**
 * Checks that a drained server ends up without clients and children, provided that another server can take them. In
 * strict mode, the drain may be reported as done only if at least `--min-in-sync` servers are not draining.
 */
import type { World } from '../world.js'

/** Describes why a drain is incomplete or wrong, or returns undefined if nothing is left to move. */
export function whyNotDrained(world: World): string | undefined {
  const servers = world.alive().map(({ host, core }) => ({ host, ...core.drainProgress }))
  const isQuorumLeft = servers.filter(({ isOn }) => !isOn).length >= (world.plan.minInSync ?? 0)
  const early = isQuorumLeft ? undefined : servers.find(({ isDone }) => isDone)
  if (early !== undefined)
    return `${early.host} counts as drained, although the cluster cannot commit without it`
  // Clients stay if the other servers may be full, or if all servers are draining.
  if (world.plan.growth !== undefined || servers.every(({ isOn }) => isOn)) return undefined
  const late = servers.find(
    ({ isOn, isDone, isRoot, clients, children }) =>
      isOn && (isQuorumLeft ? !isDone : isRoot || clients + children > 0),
  )
  if (late === undefined) return undefined
  const { host, clients, children, isRoot, waitsFor } = late
  const place = isRoot ? 'the root' : 'a child'
  return `${host} is to be drained, and is ${place} with ${clients} clients and ${children} children (${waitsFor ?? 'no reason'})`
}
