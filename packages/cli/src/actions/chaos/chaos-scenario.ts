/** The sequence of a chaos run: start the processes, play the rounds of faults, and check the results. */
import { setTimeout as sleep } from 'node:timers/promises'
import { waitUntil } from '@jwp/transport'
import { CliFailure } from '../../shared/failure/cli-failure.js'
import { ChaosClients } from './clients/chaos-clients.js'
import { guaranteesHeld, type ChaosReport, type RoundReport } from './report/chaos-report.js'
import type { ChaosSettings } from './chaos-options.js'
import type { ChaosReporter } from './report/chaos-reporter.js'
import type { ChosenExtras } from './choose-extras.js'
import { spreadClients } from './clients/client-spread.js'
import type { Schedule } from './schedule/draw-schedule.js'
import type { ServerEvents } from './fleet/server-events.js'
import type { FleetWatch } from './fleet/fleet-watch.js'
import type { Fleet } from './fleet/fleet.js'
import { healingFigures } from './checks/healing-times.js'
import { keepEvidence, keepLogs } from './report/keep-evidence.js'
import type { MachineWatch } from './fleet/machine-watch.js'
import type { CreateUser } from './clients/named-users.js'
import { OrderExemptions, orderExemption } from './checks/order-guarantee.js'
import { PauseMoves } from './report/pause-moves.js'
import { playRound } from './play-round.js'
import { longestRoundTripMs, type Region } from './fleet/regions.js'
import type { Span } from './span.js'
import { RoundState } from './faults/inject-fault.js'
import { TimestampChecker } from './checks/timestamp-checker.js'

export interface ChaosRun {
  readonly createUser: CreateUser
  readonly settings: ChaosSettings
  readonly chosen: ChosenExtras
  readonly schedule: Schedule
  readonly regions: readonly Region[]
  readonly folder: string
  readonly fleet: Fleet
  readonly watch: FleetWatch
  readonly machine: MachineWatch
  readonly reporter: ChaosReporter
  readonly serverEvents: ServerEvents
  readonly unexpectedEnds: readonly string[]
  /** State of the current round. */
  roundState: RoundState | undefined
}

const startLimitMs = 30_000
const askClocksEveryMs = 20

/** @throws CliFailure if the cluster does not start */
export async function runScenario(run: ChaosRun): Promise<ChaosReport> {
  const { settings, chosen, fleet, reporter } = run
  await startAll(run)
  const clients = await ChaosClients.join({
    ...settings,
    extras: chosen.extras,
    createUser: run.createUser,
    servers: fleet.names.map((name) => fleet.endpoint(name)),
  })
  const timestampChecker =
    fleet.etcd &&
    new TimestampChecker(
      fleet.clockNames.map((name) => fleet.endpoint(name)),
      { askEveryMs: askClocksEveryMs, aheadMs: 0 },
    )
  try {
    reporter.watch(run.watch, clients.broadcastClients)
    const played = await playAll(run, clients)
    reporter.say('waiting for the last messages, then comparing what each client received')
    await clients.settle()
    played.judgeQuiet()
    const verdict = clients.judge(played.exemptions.isGuaranteed, played.faultSpans)
    const report: ChaosReport = {
      seed: settings.seed,
      servers: settings.servers,
      clients: clients.receiverCount,
      pages: clients.pageCount,
      perSecond: settings.perSecond,
      data: settings.data,
      ...chosen,
      regions: run.regions,
      cutsKnowSpeakers: fleet.cutsKnowSpeakers,
      faultsMs: played.faultsMs,
      struck: played.rounds.reduce((sum, { kinds }) => sum + kinds.length, 0),
      rounds: played.rounds,
      ...verdict,
      withoutOrder: played.exemptions.count,
      clocks: timestampChecker && { asked: timestampChecker.grants.length, faults: timestampChecker.judge() },
      healing: healingFigures(played.rounds),
      pauses: played.pauses.figures(),
      unexpectedEnds: run.unexpectedEnds,
      stalls: run.serverEvents.stalls,
      longestStandstill: run.machine.longest,
    }
    return guaranteesHeld(report)
      ? report
      : { ...report, keptIn: await keepEvidence(run.folder, report, clients.records) }
  } finally {
    timestampChecker?.stop()
    clients.leave()
  }
}

async function startAll({ settings, folder, fleet, watch, reporter }: ChaosRun): Promise<void> {
  const clocks = fleet.etcd === undefined ? 'a clock' : `${fleet.clockNames.length} clocks over etcd`
  reporter.say(`starting ${clocks} and ${settings.servers} servers, each behind a relay`)
  if (!fleet.cutsKnowSpeakers)
    reporter.say("this system has one loopback address: partitions block only a server's inbound connections")
  await fleet.startAll()
  if ((await waitUntil(() => watch.isWhole(), { everyMs: 20, limitMs: startLimitMs })) !== undefined) return
  const kept = await keepLogs(folder, settings.seed)
  throw CliFailure.failed(
    `the servers did not form one tree within ${startLimitMs / 1_000} seconds`,
    `retry when the machine is less busy; if it persists, please report it with the logs in ${kept}`,
  )
}

interface Played {
  readonly rounds: readonly RoundReport[]
  readonly exemptions: OrderExemptions
  readonly pauses: PauseMoves
  /** Periods of faults and recovery, and periods in which a process was starved of CPU. */
  readonly faultSpans: readonly Span[]
  readonly faultsMs: number
  /**
   * Records any CPU starvation since the last round, which may exempt messages from the total-order check. Call it
   * before checking deliveries.
   */
  readonly judgeQuiet: () => void
}

async function playAll(run: ChaosRun, clients: ChaosClients): Promise<Played> {
  const { schedule, fleet, watch, machine, reporter } = run
  const exemptions = new OrderExemptions(clients.publishers)
  const pauses = new PauseMoves(run.serverEvents, longestRoundTripMs(run.regions))
  const rounds: RoundReport[] = []
  const faultSpans: Span[] = []
  const startedMs = performance.now()
  clients.start()
  let quietSinceMs = startedMs
  let quietBegin = exemptions.begin()
  /** No faults are injected between rounds, but CPU starvation can still suspend the total-order guarantee. */
  const judgeQuiet = (): void => {
    const standstills = machine.during({ fromMs: quietSinceMs, toMs: performance.now() })
    faultSpans.push(...standstills)
    if (!fleet.isStrict && orderExemption([], standstills) !== undefined) exemptions.end(quietBegin)
  }
  for (const [at, round] of schedule.rounds.entries()) {
    await sleep(Math.max(200, round.atMs - (performance.now() - startedMs)))
    await spreadClients(fleet, clients.broadcastClients)
    const view = await watch.look()
    judgeQuiet()
    const begin = exemptions.begin()
    run.roundState = new RoundState(view)
    const fromMs = performance.now()
    const { report, struck } = await playRound(round, run.roundState, fromMs - startedMs, {
      fleet,
      watch,
      machine,
      serverEvents: run.serverEvents,
      hasFarLinks: run.regions.length > 0,
      broadcastClients: clients.broadcastClients,
      onInjected: (words) => {
        reporter.say(words)
      },
    })
    quietSinceMs = performance.now()
    quietBegin = exemptions.begin()
    faultSpans.push({ fromMs, toMs: quietSinceMs })
    if (report.orderFreeSince !== undefined) exemptions.end(begin)
    pauses.count(struck, machine.during({ fromMs, toMs: quietSinceMs }).length === 0)
    rounds.push(report)
    reporter.round(report, schedule.rounds.length - at - 1)
    if (report.wholeAfterMs === undefined) break
  }
  return { rounds, exemptions, pauses, faultSpans, faultsMs: performance.now() - startedMs, judgeQuiet }
}
