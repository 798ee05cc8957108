/** Turns any run into one of a strict cluster. */
import { Random } from '@jwp/protocol'
import type { Fault } from '../faults/fault.js'
import type { WorldPlan } from './world-plan.js'

/** Older releases have no strict mode. */
const leftOut = new Set<Fault['kind']>(['install', 'raise-level', 'old-newcomer', 'foreign'])

export function withStrict(plan: WorldPlan): WorldPlan {
  const random = new Random(plan.seed ^ 0x57c1c7)
  const minInSync = Math.min(random.pick([1, 2, 2, 2, 3]), plan.servers.length)
  // Losing more disks could lose all members, which only an operator can recover from.
  let disksToLose = minInSync - 1
  const faults = plan.faults.flatMap((fault): Fault[] => {
    if (leftOut.has(fault.kind)) return []
    if (fault.kind === 'restart' && fault.losesDisk === true && disksToLose-- <= 0)
      return [{ ...fault, losesDisk: false }]
    // A side that reaches the clock can take over, or drop the other.
    const keepsClock = fault.kind === 'partition' && fault.against === undefined && random.chance(0.5)
    const others = [...plan.servers, ...plan.clients].map(({ name }) => name)
    return [keepsClock ? { ...fault, against: others.filter((name) => !fault.side.includes(name)) } : fault]
  })
  const servers = plan.servers.map(({ speaks: _, contacts: __, ...server }, k) => ({
    ...server,
    disk: true,
    // Nothing commits until `minInSync` servers have started.
    startAtMs: k < minInSync ? Math.min(server.startAtMs, 900) : server.startAtMs,
  }))
  // Extra clients would upset the backlog and history checkers, which use all logged messages, and the balance checker,
  // which counts the plan's clients.
  const mayCount = plan.users === undefined && plan.readsHistory !== true && plan.balance !== true
  // The checkers of topic subscribers expect every message that a wildcard matches, even an expired lease.
  const hasTopicReaders = plan.clients.some(({ topics }) => topics !== undefined)
  const hasErraticClock = random.chance(0.5)
  return {
    ...plan,
    minInSync,
    hasErraticClock,
    counters: mayCount ? random.pick([0, 2, 3]) : 0,
    leaseClients: mayCount && !hasTopicReaders ? random.pick([0, 3]) : 0,
    servers,
    faults,
  }
}
