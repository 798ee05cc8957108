/**
 * Drills are scripted fault scenarios that check the documented recovery times. A drill's last fault lasts longer than
 * that time, so commits must resume while the fault is still active.
 */
import type { Random } from '@jwp/protocol'
import { serverOptions } from '@jwp/server/options'
import { durationOf, type DrillFamily, type Fault, type Round, type Strike } from './fault.js'

type DrillRound = Required<Omit<Round, 'atMs'>>

const root = { role: 'root' } as const
const heir = { role: 'heir' } as const
/** Commits must resume this soon after one server fails ("Liveness" in docs/reference/guarantees.md). */
const failoverMs = 3_000
const hangMs = serverOptions.diskTimeoutMs.default + failoverMs
/** Delay between the end of a drill's first fault and the start of its second. */
const calmMs = 1_000

/** One round of each drill in the family. */
export function drawDrills(random: Random, family: DrillFamily): DrillRound[] {
  // Adds up to a second at random, so that faults end at different points in the servers' retry cycles.
  const about = (ms: number): number => Math.round(ms + random.between(0, 1_000))
  const pause = (): Fault => ({ kind: 'pause', target: root, forMs: about(4_000) })
  const isolate = (ms: number): Fault => ({ kind: 'cut-off', target: root, way: 'both', forMs: about(ms) })
  const cut = (andClocks: boolean): Fault => ({
    kind: 'cut-heir',
    target: root,
    andClocks,
    forMs: about(4_000),
  })
  if (family === 'failover')
    return [
      drill('pause the root', failoverMs, pause()),
      drill('isolate the root', failoverMs, isolate(4_000)),
      drill('pause the root 1 s after a partition', failoverMs, isolate(6_500), pause()),
      drill('isolate the root 1 s after a pause', failoverMs, pause(), isolate(4_000)),
      drill('cut the root from its heir', failoverMs, cut(false)),
      drill('cut the root from its heir and the clocks', failoverMs, cut(true)),
    ]
  const disk = { kind: 'disk', forMs: about(hangMs + 1_000) } as const
  return [
    drill("hang the root's disk", hangMs, { ...disk, target: root }),
    drill("slow down the root's disk", failoverMs, { ...disk, target: root, delayMs: about(500) }),
    drill("hang the heir's disk", hangMs, { ...disk, target: heir }),
    drill("slow down the heir's disk", failoverMs, { ...disk, target: heir, delayMs: about(500) }),
  ]
}

function drill(name: string, limitMs: number, first: Fault, second?: Fault): DrillRound {
  const strikes: Strike[] = [{ afterMs: 0, fault: first }]
  if (second !== undefined) strikes.push({ afterMs: durationOf(first) + calmMs, fault: second })
  return { drill: { name, limitMs }, strikes }
}
