/** One round: its faults strike, they end, and the network gets time to become whole. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { AudienceMember } from '../demo/audience-member.js'
import { waitUntil } from '@jwp/transport'
import type { RoundReport } from './chaos-report.js'
import type { Round } from './fault.js'
import type { FleetWatch } from './fleet-watch.js'
import type { Fleet } from './fleet.js'
import type { MachineWatch } from './machine-watch.js'
import { whyOrderIsFree } from './order-promise.js'
import { Scene, strike, type StruckFault } from './strike.js'

/** A tree that is apart, or without a clock, for so long after its last fault has failed to heal. */
const wholeLimitMs = 30_000
const lookEveryMs = 20
/** Messages flow for this long after the tree is whole, so that a late hiccup is still measured. */
const settleMs = 300

export interface PlayedRound {
  readonly report: RoundReport
  readonly struck: readonly StruckFault[]
}

export interface RoundCompany {
  readonly fleet: Fleet
  readonly watch: FleetWatch
  readonly machine: MachineWatch
  readonly audience: readonly AudienceMember[]
  readonly onStruck: (words: string) => void
}

/** `atMs`: since the first message. */
export async function playRound(
  round: Round,
  scene: Scene,
  atMs: number,
  { fleet, watch, machine, audience, onStruck }: RoundCompany,
): Promise<PlayedRound> {
  const startedMs = performance.now()
  const homes = new Map(audience.map((member) => [member, fleet.nameAt(member.server)]))
  for (const member of audience) member.silence.restart()
  const strikes = round.strikes.map(async ({ afterMs, fault }) => {
    await sleep(afterMs)
    return strike(fault, fleet, scene, onStruck)
  })
  // If one fails the run ends, and what another one started later would outlive it.
  await Promise.allSettled(strikes)
  const struck = await Promise.all(strikes)
  const healed = await waitUntil(() => watch.isHealed(), { everyMs: lookEveryMs, limitMs: wholeLimitMs })
  const wholeAfterMs = healed === undefined ? undefined : performance.now() - startedMs
  await sleep(settleMs)
  const hit = new Set(struck.map(({ server }) => server))
  const standstills = machine.during({ fromMs: startedMs, toMs: performance.now() })
  return {
    struck,
    report: {
      atMs,
      faults: struck.map(({ words }) => words),
      kinds: struck.flatMap(({ kind, sparedSince }) => (sparedSince === undefined ? [kind] : [])),
      spared: struck.flatMap(({ words, sparedSince }) => (sparedSince ? [`${words}: ${sparedSince}`] : [])),
      wholeAfterMs,
      longestSilenceMs: longestOf(audience.filter((member) => !hit.has(homes.get(member)))),
      longestSilenceOfStruckMs: longestOf(audience.filter((member) => hit.has(homes.get(member)))),
      orderFreeSince: fleet.isStrict ? undefined : whyOrderIsFree(struck, standstills),
    },
  }
}

function longestOf(audience: readonly AudienceMember[]): number | undefined {
  if (audience.length === 0) return undefined
  const nowMs = performance.now()
  return Math.max(...audience.map((member) => member.silence.longestMs(nowMs)))
}
