/**
 * `jwp demo`: runs six servers under steady traffic, kills three, and accounts for every message.
 *
 * It is a black-box test. It uses only the public client library, the servers' status reports and the clients' own
 * records.
 */
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { CliFailure } from '../failure/cli-failure.js'
import { exitCodes } from '../failure/exit-codes.js'
import { freePorts, waitUntil } from '@jwp/transport'
import { openNetworkPage } from '../dashboard/network-page.js'
import { LocalNetwork } from '../network/local-network.js'
import { NetworkWatch } from '../network/network-watch.js'
import { sixServerPlan } from '../network/network-plan.js'
import { endRequests } from '../run/end-request.js'
import { isWhole, type LocalPage } from '@jwp/server'
import { AudienceMember } from './audience-member.js'
import { auditDeliveries, type AuditResult } from './delivery-audit.js'
import { isSuccess, type DemoReport, type KillReport } from './demo-report.js'
import { openDemoStage, type DemoStage } from './demo-stage.js'
import { killAndWatch } from './kill-and-watch.js'

export interface DemoSettings {
  /** Total messages per second across all clients. */
  readonly perSecond: number
  /** Whether to open the live page, and keep the servers running until Ctrl-C. */
  readonly open: boolean
  readonly json: boolean
}

const victims = ['b', 'd', 'a']
const startLimitMs = 30_000
/** How long to wait for outstanding deliveries before counting them as lost. */
const drainLimitMs = 30_000

/**
 * Sets the exit code to 1 if a guarantee was violated.
 * @throws CliFailure if the cluster does not start
 */
export async function runDemo(settings: DemoSettings): Promise<void> {
  const startedMs = performance.now()
  const stage = await openDemoStage(settings.json)
  const folder = await mkdtemp(join(tmpdir(), 'jwp-demo-'))
  // Disable rebalancing, so that only the clients of killed servers move.
  const plan = { ...sixServerPlan(await freePorts(7)), runtimeFolder: folder, serverFlags: ['--no-balance'] }
  const network = new LocalNetwork(plan, {
    onUnexpectedEnd: (label) => stage.say(`server ${label} exited unexpectedly`),
  })
  const watch = new NetworkWatch(network)
  process.once('exit', () => network.endAtOnce())
  const requests = endRequests(() => stage.say('ending'))
  let isInterrupted = false
  let page: LocalPage | undefined
  try {
    let isOver = false
    if (settings.open) {
      await network.listening()
      const whyNoDeed = (): string | undefined =>
        isOver ? undefined : 'wait until the demo finishes before killing servers'
      page = await openNetworkPage({ network, watch, whyNoDeed, say: (line) => stage.say(line) })
    }
    const story = tellStory(network, watch, stage, settings, startedMs)
    story.catch(() => undefined)
    const ending = await Promise.race([story, requests.first])
    if (typeof ending === 'string') isInterrupted = true
    else {
      stage.report(ending)
      if (!isSuccess(ending)) process.exitCode = exitCodes.failed
      if (page !== undefined) {
        isOver = true
        if (!settings.json)
          process.stdout.write('The servers keep running: kill them in the browser. Ctrl-C stops them.\n')
        await requests.first
      }
    }
  } finally {
    page?.close()
    stage.close()
    watch.close()
    await network.end()
    await rm(folder, { recursive: true, force: true })
    requests.ignore()
  }
  // The interrupted scenario is still running, and would keep waiting for the stopped servers.
  if (isInterrupted) process.exit(exitCodes.interrupted)
}

async function tellStory(
  network: LocalNetwork,
  watch: NetworkWatch,
  stage: DemoStage,
  settings: DemoSettings,
  startedMs: number,
): Promise<DemoReport> {
  stage.say('Starting a clock and six servers as separate processes.')
  await network.listening()
  const count = network.plan.servers.length
  await until('the six servers did not form one tree', startLimitMs, async () =>
    isWhole(await watch.look(), count),
  )
  stage.picture(await watch.look())

  const audience = await connectAudience(network, settings.perSecond)
  try {
    stage.watch(watch, audience)
    stage.say(
      `${audience.length} clients, one per server, publish ${settings.perSecond} messages per second in total.`,
    )
    for (const [at, member] of audience.entries()) member.publisher.start(at / audience.length)
    await until('no message arrived', drainLimitMs, () =>
      audience.every((member) => member.receivedCount > 0),
    )
    const kills = await killAll(network, watch, stage, audience)
    for (const member of audience) member.publisher.stop()
    stage.say('Waiting for the last messages, then comparing what each client received.')
    const audit = await auditWhenQuiet(audience)
    return {
      servers: count,
      clients: audience.length,
      perSecond: settings.perSecond,
      kills,
      audit,
      isHealed: await becomesWhole(network, watch),
      durationMs: performance.now() - startedMs,
    }
  } finally {
    for (const member of audience) member.leave()
  }
}

async function killAll(
  network: LocalNetwork,
  watch: NetworkWatch,
  stage: DemoStage,
  audience: readonly AudienceMember[],
): Promise<KillReport[]> {
  const kills: KillReport[] = []
  for (const victim of victims) {
    const { report, view } = await killAndWatch(network, watch, audience, victim, (role) =>
      stage.say(`kill -9 ${victim} (${role})`),
    )
    kills.push(report)
    stage.killed(report)
    stage.picture(view)
  }
  return kills
}

/** Whether the surviving servers form one tree within the timeout. */
async function becomesWhole(network: LocalNetwork, watch: NetworkWatch): Promise<boolean> {
  const survivors = network.runningServers().length
  const isOne = async (): Promise<boolean> => isWhole(await watch.look(), survivors)
  return (await waitUntil(isOne, { everyMs: 20, limitMs: drainLimitMs })) !== undefined
}

async function connectAudience(network: LocalNetwork, perSecond: number): Promise<AudienceMember[]> {
  const { host, servers } = network.plan
  return Promise.all(
    servers.map(({ name, port }) =>
      AudienceMember.join(`at ${name}`, { hostname: host, port }, perSecond / servers.length),
    ),
  )
}

/** Runs the audit once all messages are acknowledged and delivered, or after the timeout. */
async function auditWhenQuiet(audience: readonly AudienceMember[]): Promise<AuditResult> {
  const isComplete = (): boolean => {
    const sent = audience.reduce((sum, { publisher }) => sum + publisher.notes().sent, 0)
    return audience.every((member) => member.publisher.unacknowledged === 0 && member.receivedCount >= sent)
  }
  await waitUntil(isComplete, { everyMs: 20, limitMs: drainLimitMs })
  // Wait for late duplicates.
  await sleep(200)
  return auditDeliveries(
    audience.map((member) => member.publisher.notes()),
    audience.map((member) => member.notes()),
  )
}

async function until(
  failure: string,
  limitMs: number,
  question: () => boolean | Promise<boolean>,
): Promise<void> {
  if ((await waitUntil(question, { everyMs: 20, limitMs })) !== undefined) return
  throw CliFailure.failed(
    `${failure} within ${limitMs / 1_000} seconds`,
    'retry when the machine is less busy; if it persists, please report it',
  )
}
