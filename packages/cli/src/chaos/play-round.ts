/** Plays one round: injects its faults, ends them, and waits for the cluster to heal. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { AudienceMember } from '../demo/audience-member.js'
import { waitUntil } from '@jwp/transport'
import type { DrillReport, RoundReport } from './chaos-report.js'
import { longestCommitGapMs } from './commit-gap.js'
import type { EventBook } from './event-book.js'
import type { Drill, Fault, Round } from './fault.js'
import type { FleetWatch } from './fleet-watch.js'
import type { Fleet } from './fleet.js'
import type { MachineWatch } from './machine-watch.js'
import { busyMachine, whyOrderIsFree } from './order-promise.js'
import { Scene, strike, type StruckFault } from './strike.js'

/** Healing has failed if the tree is still split, or has no clock, this long after the last fault. */
const wholeLimitMs = 30_000
const lookEveryMs = 20
/** How long to keep measuring after the cluster has healed, to catch a late delivery gap. */
const settleMs = 300

export interface PlayedRound {
  readonly report: RoundReport
  readonly struck: readonly StruckFault[]
}

export interface RoundCompany {
  readonly fleet: Fleet
  readonly watch: FleetWatch
  readonly machine: MachineWatch
  readonly book: EventBook
  readonly hasFarLinks: boolean
  readonly audience: readonly AudienceMember[]
  readonly onStruck: (words: string) => void
}

/** @param atMs start of the round, relative to the run's first message */
export async function playRound(
  round: Round,
  scene: Scene,
  atMs: number,
  company: RoundCompany,
): Promise<PlayedRound> {
  const { fleet, watch, machine, audience, onStruck } = company
  const startedMs = performance.now()
  const homes = new Map(audience.map((member) => [member, fleet.nameAt(member.server)]))
  for (const member of audience) member.silence.restart()
  let drill: DrillReport | undefined
  const strikes = round.strikes.map(async ({ afterMs, fault }, at) => {
    await sleep(afterMs)
    if (round.drill === undefined || at < round.strikes.length - 1)
      return strike(fault, fleet, scene, onStruck)
    const measured = await strikeAndMeasure(round.drill, fault, scene, company)
    drill = measured.report
    return measured.struck
  })
  // Wait for all faults even if one throws. Otherwise a process restarted later would outlive the run.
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
      drill,
    },
  }
}

async function strikeAndMeasure(
  drill: Drill,
  fault: Fault,
  scene: Scene,
  company: RoundCompany,
): Promise<{ readonly struck: StruckFault; readonly report: DrillReport | undefined }> {
  const { fleet, watch, book, onStruck } = company
  scene.update(await watch.look())
  const others = fleet.names.filter((name) => !('target' in fault) || name !== scene.nameOf(fault.target))
  let isOver = false
  const [struck, commitGapMs] = await Promise.all([
    strike(fault, fleet, scene, onStruck).finally(() => (isOver = true)),
    longestCommitGapMs(watch, others, () => isOver),
  ])
  if (struck.sparedSince !== undefined) return { struck, report: undefined }
  const isSlowDisk = fault.kind === 'disk' && fault.delayMs !== undefined
  const flapped = isSlowDisk ? book.movedBetween(struck.fromMs, struck.toMs) : []
  return { struck, report: { ...drill, commitGapMs, flapped, excuse: whyUnbounded(struck, company) } }
}

/** Returns why the documented time bounds do not apply, or undefined if they do. */
function whyUnbounded(
  struck: StruckFault,
  { fleet, machine, hasFarLinks }: RoundCompany,
): string | undefined {
  if (fleet.names.length < 3) return 'the cluster has fewer than three servers'
  if (hasFarLinks) return 'timeouts grow on high-latency links'
  return machine.during(struck).length > 0 ? busyMachine : undefined
}

function longestOf(audience: readonly AudienceMember[]): number | undefined {
  if (audience.length === 0) return undefined
  const nowMs = performance.now()
  return Math.max(...audience.map((member) => member.silence.longestMs(nowMs)))
}
