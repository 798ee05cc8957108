/** The sequence of a chaos run: start the processes, play the rounds of faults, and check the results. */
import { setTimeout as sleep } from 'node:timers/promises'
import { waitUntil } from '@jwp/transport'
import { CliFailure } from '../failure/cli-failure.js'
import { Cast } from './cast.js'
import { heldItsPromises, type ChaosReport, type RoundReport } from './chaos-report.js'
import type { ChaosSettings } from '../options/chaos-options.js'
import type { ChaosStage } from './chaos-stage.js'
import type { ChosenExtras } from './choose-extras.js'
import { spreadClients } from './client-spread.js'
import type { Schedule } from './draw-schedule.js'
import type { EventBook } from './event-book.js'
import type { FleetWatch } from './fleet-watch.js'
import type { Fleet } from './fleet.js'
import { healingFigures } from './healing-times.js'
import { keepEvidence, keepLogs } from './keep-evidence.js'
import type { MachineWatch } from './machine-watch.js'
import type { CreateUser } from './named-users.js'
import { FreeOrder, whyOrderIsFree } from './order-promise.js'
import { PauseMoves } from './pause-moves.js'
import { playRound } from './play-round.js'
import { longestRoundTripMs, type Region } from './regions.js'
import type { Span } from './span.js'
import { Scene } from './strike.js'
import { TimestampHunter } from './timestamp-hunter.js'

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
  readonly stage: ChaosStage
  readonly book: EventBook
  readonly unexpectedEnds: readonly string[]
  /** State of the current round. */
  scene: Scene | undefined
}

const startLimitMs = 30_000
const askClocksEveryMs = 20

/** @throws CliFailure if the cluster does not start */
export async function tellStory(run: ChaosRun): Promise<ChaosReport> {
  const { settings, chosen, fleet, stage } = run
  await startAll(run)
  const cast = await Cast.join({
    ...settings,
    extras: chosen.extras,
    createUser: run.createUser,
    servers: fleet.names.map((name) => fleet.endpoint(name)),
  })
  const hunter =
    fleet.etcd &&
    new TimestampHunter(
      fleet.clockNames.map((name) => fleet.endpoint(name)),
      { askEveryMs: askClocksEveryMs, aheadMs: 0 },
    )
  try {
    stage.watch(run.watch, cast.audience)
    const played = await playAll(run, cast)
    stage.say('waiting for the last messages, then comparing what each client received')
    await cast.settle()
    played.judgeQuiet()
    const verdict = cast.judge(played.freeOrder.isPromised, played.troubles)
    const report: ChaosReport = {
      seed: settings.seed,
      servers: settings.servers,
      clients: cast.receiverCount,
      pages: cast.pageCount,
      perSecond: settings.perSecond,
      data: settings.data,
      ...chosen,
      regions: run.regions,
      cutsKnowSpeakers: fleet.cutsKnowSpeakers,
      faultsMs: played.faultsMs,
      struck: played.rounds.reduce((sum, { kinds }) => sum + kinds.length, 0),
      rounds: played.rounds,
      ...verdict,
      withoutOrder: played.freeOrder.count,
      clocks: hunter && { asked: hunter.grants.length, faults: hunter.judge() },
      healing: healingFigures(played.rounds),
      pauses: played.pauses.figures(),
      unexpectedEnds: run.unexpectedEnds,
      stalls: run.book.stalls,
      longestStandstill: run.machine.longest,
    }
    return heldItsPromises(report)
      ? report
      : { ...report, keptIn: await keepEvidence(run.folder, report, cast.witnesses) }
  } finally {
    hunter?.stop()
    cast.leave()
  }
}

async function startAll({ settings, folder, fleet, watch, stage }: ChaosRun): Promise<void> {
  const clocks = fleet.etcd === undefined ? 'a clock' : `${fleet.clockNames.length} clocks over etcd`
  stage.say(`starting ${clocks} and ${settings.servers} servers, each behind a relay`)
  if (!fleet.cutsKnowSpeakers)
    stage.say("this system has one loopback address: partitions block only a server's inbound connections")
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
  readonly freeOrder: FreeOrder
  readonly pauses: PauseMoves
  /** Periods of faults and recovery, and periods in which a process was starved of CPU. */
  readonly troubles: readonly Span[]
  readonly faultsMs: number
  /** Accounts for CPU starvation since the last round. Call it before checking deliveries. */
  readonly judgeQuiet: () => void
}

async function playAll(run: ChaosRun, cast: Cast): Promise<Played> {
  const { schedule, fleet, watch, machine, stage } = run
  const freeOrder = new FreeOrder(cast.publishers)
  const pauses = new PauseMoves(run.book, longestRoundTripMs(run.regions))
  const rounds: RoundReport[] = []
  const troubles: Span[] = []
  const startedMs = performance.now()
  cast.start()
  let quietSinceMs = startedMs
  let quietBegin = freeOrder.begin()
  /** No faults are injected between rounds, but CPU starvation can still suspend the total-order guarantee. */
  const judgeQuiet = (): void => {
    const standstills = machine.during({ fromMs: quietSinceMs, toMs: performance.now() })
    troubles.push(...standstills)
    if (!fleet.isStrict && whyOrderIsFree([], standstills) !== undefined) freeOrder.end(quietBegin)
  }
  for (const [at, round] of schedule.rounds.entries()) {
    await sleep(Math.max(200, round.atMs - (performance.now() - startedMs)))
    await spreadClients(fleet, cast.audience)
    const view = await watch.look()
    judgeQuiet()
    const begin = freeOrder.begin()
    run.scene = new Scene(view)
    const fromMs = performance.now()
    const { report, struck } = await playRound(round, run.scene, fromMs - startedMs, {
      fleet,
      watch,
      machine,
      book: run.book,
      hasFarLinks: run.regions.length > 0,
      audience: cast.audience,
      onStruck: (words) => {
        stage.say(words)
      },
    })
    quietSinceMs = performance.now()
    quietBegin = freeOrder.begin()
    troubles.push({ fromMs, toMs: quietSinceMs })
    if (report.orderFreeSince !== undefined) freeOrder.end(begin)
    pauses.count(struck, machine.during({ fromMs, toMs: quietSinceMs }).length === 0)
    rounds.push(report)
    stage.round(report, schedule.rounds.length - at - 1)
    if (report.wholeAfterMs === undefined) break
  }
  return { rounds, freeOrder, pauses, troubles, faultsMs: performance.now() - startedMs, judgeQuiet }
}
