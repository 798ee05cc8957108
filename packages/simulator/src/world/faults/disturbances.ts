/** What the fault plan alone says about a period of a run. Times count from the start of the run. */
import type { WorldPlan } from '../plan/world-plan.js'
import type { Fault } from './fault.js'
import { partitionOf } from './partitions.js'

type Link = readonly [string, string]

/** These faults delay no traffic between running processes. */
const instantKinds = /^(crash|restart|leave|drain|clock-.*|client-crash|jump|blackout|last-words)$/
/** Retransmissions and queued frames have arrived this long after a fault. */
const aftermathMs = 2_000

export const delayedByFault = 'a fault was delaying traffic'

/**
 * Whether some fault may delay or drop traffic at any time in this period.
 * @param link only the traffic between these two hosts counts
 */
export function isDisturbed(faults: readonly Fault[], fromMs: number, toMs: number, link?: Link): boolean {
  return faults.some((fault) => {
    if (instantKinds.test(fault.kind) || fault.atMs > toMs) return false
    if (fault.kind === 'calendar' && fault.sleepsMs === 0) return false
    if (link !== undefined && !mayAffect(fault, link)) return false
    const endMs = partitionOf(fault, new Set())?.toMs ?? fault.atMs + ('forMs' in fault ? fault.forMs : 0)
    return endMs + aftermathMs >= fromMs
  })
}

/** Whether a strict cluster that needs every server for a commit may be without one at any time in this period. */
export function mayLackQuorum(plan: WorldPlan, fromMs: number, toMs: number): boolean {
  const { minInSync = 0, servers, faults, harmMs } = plan
  if (minInSync < servers.length || harmMs + aftermathMs < fromMs) return false
  return faults.some(({ kind, atMs }) => kind === 'crash' && atMs <= toMs)
}

function mayAffect(fault: Fault, link: Link): boolean {
  if (fault.kind === 'partition') return link.some((host) => fault.side.includes(host))
  return 'host' in fault ? link.includes(fault.host) : 'forMs' in fault || 'sleepsMs' in fault
}

/** How far a server's monotonic clock may jump ahead in this period. */
export function clockJumpsMs(faults: readonly Fault[], fromMs: number, toMs: number): number {
  let sum = 0
  for (const fault of faults)
    if (fault.kind === 'jump' && fault.atMs >= fromMs && fault.atMs <= toMs) sum += fault.byMs
  return sum
}
