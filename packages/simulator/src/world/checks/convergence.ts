/**
 * Decides whether the cluster has converged: all servers form one tree and have the same log, no entry is queued, and
 * every client is up to date. The root must also get its timestamps from the clock server again, and drained servers
 * must have no clients or children.
 */
import type { LogEntry } from '@jwp/protocol'
import type { ServerProcess } from '../processes/server-process.js'
import type { World } from '../world.js'
import { whyNotDrained } from './drained.js'
import { whyNotEven } from './evenness.js'

/**
 * Describes the first condition of convergence that does not hold, or returns undefined if all hold.
 * @param ignoredClients the names of clients that may still be behind
 */
export function whyNotConverged(world: World, ignoredClients: readonly string[] = []): string | undefined {
  const alive = world.alive()
  const inspections = alive.map((server) => ({ server, ...server.core.inspect() }))
  const roots = inspections.filter(({ role }) => role === 'root')
  if (roots.length !== 1) return `${roots.length} roots: ${roots.map(({ server }) => server.host).join(' ')}`
  const root = roots[0]!
  const byId = new Map(inspections.map((inspection) => [inspection.server.id, inspection]))
  for (const { server, role, parent, lineage, lastIndex, commit, applied, pendingCount } of inspections) {
    const name = server.host
    if (role === 'orphan') return `${name} is an orphan`
    if (role === 'child') {
      const above = parent === undefined ? undefined : byId.get(parent)
      if (above === undefined) return `${name}'s parent ${parent} is not alive`
      if (!above.childIds.includes(server.id)) return `${above.server.host} does not know its child ${name}`
    }
    if (lastIndex !== root.lastIndex)
      return `${name}'s log ends at ${lastIndex}, the root's at ${root.lastIndex}`
    if (JSON.stringify(lineage) !== JSON.stringify(root.lineage))
      return `${name}'s lineage differs from the root's`
    if (commit !== lastIndex || applied !== lastIndex)
      return `${name} has committed ${commit} and applied ${applied} of ${lastIndex}`
    if (pendingCount > 0) return `${name} has ${pendingCount} entries waiting`
    // Delivery of a backlog may be waiting for history from an absent server.
    if (server.core.inspect().hasArchivedBacklog()) return `${name} has not delivered a backlog`
  }
  if (root.clockMode === 'hybrid' && world.clock.isAlive && !world.clock.refuses(root.server.host))
    return `${root.server.host} stamps without the clock, which is there`
  return whyClientsWait(world, root.server, ignoredClients) ?? whyNotDrained(world) ?? whyNotEven(world)
}

function whyClientsWait(world: World, root: ServerProcess, ignored: readonly string[]): string | undefined {
  const { lastIndex, entryAt } = root.core.inspect()
  let shown = lastIndex
  while (shown > 0 && !['activity', 'marker'].includes(entryAt(shown)?.kind ?? '')) shown--
  let shownToAll = shown
  while (shownToAll > 0 && !isForAll(entryAt(shownToAll))) shownToAll--
  for (const client of [...world.clients, ...world.topicClients]) {
    if (!client.isAlive || ignored.includes(client.options.name)) continue
    const { name, topics } = client.options
    // A topic subscriber gets position updates even when no message matches its filters.
    const why = client.whyWaiting(topics === undefined ? shownToAll : shown)
    if (why !== undefined) return `${name} ${why}`
    if (client.endpoint !== undefined && world.serverAt(client.endpoint) === undefined)
      return `${name} has not noticed that its server is gone`
  }
  for (const { name, isWaiting } of world.leaseClients)
    if (isWaiting) return `${name} waits for a read or a write`
  for (const { name, increments } of world.counters)
    if (increments.some(({ outcome }) => outcome === 'open')) return `${name} waits for an acknowledgement`
  for (const member of world.members) {
    const why = member.whyWaiting(root.core.inspect().isBanned(member.username))
    if (why !== undefined) return `${member.username} ${why}`
  }
  for (const client of world.mqttClients) {
    const why = ignored.includes(client.plan.name) ? undefined : client.whyWaiting()
    if (why !== undefined) return `${client.plan.name} ${why}`
  }
  let last = lastIndex
  while (last > 0 && entryAt(last)?.topic === undefined) last--
  for (const room of [...world.roomClients, ...world.eventSources]) {
    const why = room.whyWaiting(last)
    if (why !== undefined) return `${room.options.name} ${why}`
  }
  return undefined
}

/** Whether every client receives this entry: a term marker or a broadcast. */
const isForAll = (entry: LogEntry | undefined): boolean =>
  entry?.kind === 'marker' || (entry?.kind === 'activity' && entry.topic === undefined)
