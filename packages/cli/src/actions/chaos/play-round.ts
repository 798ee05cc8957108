/** Plays one round: injects its faults, ends them, and waits for the cluster to heal. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { BroadcastClient } from '../../shared/workload/broadcast-client.js'
import { waitUntil } from '@jwp/transport'
import type { DrillReport, RoundReport } from './report/chaos-report.js'
import { longestCommitGapMs } from './checks/commit-gap.js'
import type { ServerEvents } from './fleet/server-events.js'
import type { Drill, Fault, Round } from './schedule/fault.js'
import type { FleetWatch } from './fleet/fleet-watch.js'
import type { Fleet } from './fleet/fleet.js'
import type { MachineWatch } from './fleet/machine-watch.js'
import { busyMachine, orderExemption } from './checks/order-guarantee.js'
import { RoundState, injectFault, type InjectedFault } from './faults/inject-fault.js'

/** Healing has failed if the tree is still split, or has no clock, this long after the last fault. */
const healLimitMs = 30_000
const lookEveryMs = 20
/** How long to keep measuring after the cluster has healed, to catch a late delivery gap. */
const settleMs = 300

export interface PlayedRound {
  readonly report: RoundReport
  readonly struck: readonly InjectedFault[]
}

export interface RoundContext {
  readonly fleet: Fleet
  readonly watch: FleetWatch
  readonly machine: MachineWatch
  readonly serverEvents: ServerEvents
  readonly hasFarLinks: boolean
  readonly broadcastClients: readonly BroadcastClient[]
  readonly onInjected: (words: string) => void
}

/** @param atMs start of the round, relative to the run's first message */
export async function playRound(
  round: Round,
  roundState: RoundState,
  atMs: number,
  context: RoundContext,
): Promise<PlayedRound> {
  const { fleet, watch, machine, broadcastClients, onInjected } = context
  const startedMs = performance.now()
  const serverOfClient = new Map(broadcastClients.map((member) => [member, fleet.nameAt(member.server)]))
  for (const member of broadcastClients) member.silence.restart()
  let drill: DrillReport | undefined
  const strikes = round.strikes.map(async ({ afterMs, fault }, at) => {
    await sleep(afterMs)
    if (round.drill === undefined || at < round.strikes.length - 1)
      return injectFault(fault, fleet, roundState, onInjected)
    const measured = await strikeAndMeasure(round.drill, fault, roundState, context)
    drill = measured.report
    return measured.struck
  })
  // Wait for all faults even if one throws. Otherwise a process restarted later would outlive the run.
  await Promise.allSettled(strikes)
  const struck = await Promise.all(strikes)
  const healed = await waitUntil(() => watch.isHealed(), { everyMs: lookEveryMs, limitMs: healLimitMs })
  const wholeAfterMs = healed === undefined ? undefined : performance.now() - startedMs
  await sleep(settleMs)
  const hit = new Set(struck.map(({ server }) => server))
  const standstills = machine.during({ fromMs: startedMs, toMs: performance.now() })
  return {
    struck,
    report: {
      atMs,
      faults: struck.map(({ words }) => words),
      kinds: struck.flatMap(({ kind, skipReason }) => (skipReason === undefined ? [kind] : [])),
      spared: struck.flatMap(({ words, skipReason }) => (skipReason ? [`${words}: ${skipReason}`] : [])),
      wholeAfterMs,
      longestSilenceMs: longestOf(broadcastClients.filter((member) => !hit.has(serverOfClient.get(member)))),
      longestSilenceOfStruckMs: longestOf(
        broadcastClients.filter((member) => hit.has(serverOfClient.get(member))),
      ),
      orderFreeSince: fleet.isStrict ? undefined : orderExemption(struck, standstills),
      drill,
    },
  }
}

async function strikeAndMeasure(
  drill: Drill,
  fault: Fault,
  roundState: RoundState,
  context: RoundContext,
): Promise<{ readonly struck: InjectedFault; readonly report: DrillReport | undefined }> {
  const { fleet, watch, serverEvents, onInjected } = context
  roundState.update(await watch.look())
  const others = fleet.names.filter(
    (name) => !('target' in fault) || name !== roundState.nameOf(fault.target),
  )
  let isOver = false
  const [struck, commitGapMs] = await Promise.all([
    injectFault(fault, fleet, roundState, onInjected).finally(() => (isOver = true)),
    longestCommitGapMs(watch, others, () => isOver),
  ])
  if (struck.skipReason !== undefined) return { struck, report: undefined }
  const isSlowDisk = fault.kind === 'disk' && fault.delayMs !== undefined
  const flapped = isSlowDisk ? serverEvents.movedBetween(struck.fromMs, struck.toMs) : []
  return { struck, report: { ...drill, commitGapMs, flapped, excuse: whyUnbounded(struck, context) } }
}

/** Returns why the documented time bounds do not apply, or undefined if they do. */
function whyUnbounded(
  struck: InjectedFault,
  { fleet, machine, hasFarLinks }: RoundContext,
): string | undefined {
  if (fleet.names.length < 3) return 'the cluster has fewer than three servers'
  if (hasFarLinks) return 'timeouts grow on high-latency links'
  return machine.during(struck).length > 0 ? busyMachine : undefined
}

function longestOf(broadcastClients: readonly BroadcastClient[]): number | undefined {
  if (broadcastClients.length === 0) return undefined
  const nowMs = performance.now()
  return Math.max(...broadcastClients.map((member) => member.silence.longestMs(nowMs)))
}
