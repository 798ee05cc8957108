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
import { CliFailure } from '../../shared/failure/cli-failure.js'
import { exitCodes } from '../../shared/failure/exit-codes.js'
import { freePorts, waitUntil } from '@jwp/transport'
import { openClusterPage } from '../dashboard/cluster-page.js'
import { LocalCluster } from '../../shared/cluster/local-cluster.js'
import { ClusterWatch } from '../../shared/cluster/cluster-watch.js'
import { sixServerPlan } from '../../shared/cluster/cluster-plan.js'
import { endRequests } from '../../shared/run/end-request.js'
import { isWhole, type LocalPage } from '@jwp/server/internal'
import { BroadcastClient } from '../../shared/workload/broadcast-client.js'
import { auditDeliveries, type AuditResult } from '../../shared/workload/delivery-audit.js'
import { isSuccess, type DemoReport, type KillReport } from './demo-report.js'
import { openDemoReporter, type DemoReporter } from './demo-reporter.js'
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
  const reporter = await openDemoReporter(settings.json)
  const folder = await mkdtemp(join(tmpdir(), 'jwp-demo-'))
  // Disable rebalancing, so that only the clients of killed servers move.
  const plan = { ...sixServerPlan(await freePorts(7)), runtimeFolder: folder, serverFlags: ['--no-balance'] }
  const cluster = new LocalCluster(plan, {
    onUnexpectedEnd: (label) => reporter.say(`server ${label} exited unexpectedly`),
  })
  const watch = new ClusterWatch(cluster)
  process.once('exit', () => cluster.endAtOnce())
  const requests = endRequests(() => reporter.say('ending'))
  let isInterrupted = false
  let page: LocalPage | undefined
  try {
    let isOver = false
    if (settings.open) {
      await cluster.listening()
      const whyDisabled = (): string | undefined =>
        isOver ? undefined : 'wait until the demo finishes before killing servers'
      page = await openClusterPage({ cluster, watch, whyDisabled, say: (line) => reporter.say(line) })
    }
    const scenario = runScenario(cluster, watch, reporter, settings, startedMs)
    scenario.catch(() => undefined)
    const ending = await Promise.race([scenario, requests.first])
    if (typeof ending === 'string') isInterrupted = true
    else {
      reporter.report(ending)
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
    reporter.close()
    watch.close()
    await cluster.end()
    await rm(folder, { recursive: true, force: true })
    requests.ignore()
  }
  // The interrupted scenario is still running, and would keep waiting for the stopped servers.
  if (isInterrupted) process.exit(exitCodes.interrupted)
}

async function runScenario(
  cluster: LocalCluster,
  watch: ClusterWatch,
  reporter: DemoReporter,
  settings: DemoSettings,
  startedMs: number,
): Promise<DemoReport> {
  reporter.say('Starting a clock and six servers as separate processes.')
  await cluster.listening()
  const count = cluster.plan.servers.length
  await until('the six servers did not form one tree', startLimitMs, async () =>
    isWhole(await watch.look(), count),
  )
  reporter.picture(await watch.look())

  const broadcastClients = await connectClients(cluster, settings.perSecond)
  try {
    reporter.watch(watch, broadcastClients)
    reporter.say(
      `${broadcastClients.length} clients, one per server, publish ${settings.perSecond} messages per second in total.`,
    )
    for (const [at, member] of broadcastClients.entries())
      member.publisher.start(at / broadcastClients.length)
    await until('no message arrived', drainLimitMs, () =>
      broadcastClients.every((member) => member.receivedCount > 0),
    )
    const kills = await killAll(cluster, watch, reporter, broadcastClients)
    for (const member of broadcastClients) member.publisher.stop()
    reporter.say('Waiting for the last messages, then comparing what each client received.')
    const audit = await auditWhenQuiet(broadcastClients)
    return {
      servers: count,
      clients: broadcastClients.length,
      perSecond: settings.perSecond,
      kills,
      audit,
      isHealed: await healsInTime(cluster, watch),
      durationMs: performance.now() - startedMs,
    }
  } finally {
    for (const member of broadcastClients) member.leave()
  }
}

async function killAll(
  cluster: LocalCluster,
  watch: ClusterWatch,
  reporter: DemoReporter,
  broadcastClients: readonly BroadcastClient[],
): Promise<KillReport[]> {
  const kills: KillReport[] = []
  for (const victim of victims) {
    const { report, view } = await killAndWatch(cluster, watch, broadcastClients, victim, (role) =>
      reporter.say(`kill -9 ${victim} (${role})`),
    )
    kills.push(report)
    reporter.killed(report)
    reporter.picture(view)
  }
  return kills
}

/** Whether the surviving servers form one tree within the timeout. */
async function healsInTime(cluster: LocalCluster, watch: ClusterWatch): Promise<boolean> {
  const survivors = cluster.runningServers().length
  const isOne = async (): Promise<boolean> => isWhole(await watch.look(), survivors)
  return (await waitUntil(isOne, { everyMs: 20, limitMs: drainLimitMs })) !== undefined
}

async function connectClients(cluster: LocalCluster, perSecond: number): Promise<BroadcastClient[]> {
  const { host, servers } = cluster.plan
  return Promise.all(
    servers.map(({ name, port }) =>
      BroadcastClient.join(`at ${name}`, { hostname: host, port }, perSecond / servers.length),
    ),
  )
}

/** Runs the audit once all messages are acknowledged and delivered, or after the timeout. */
async function auditWhenQuiet(broadcastClients: readonly BroadcastClient[]): Promise<AuditResult> {
  const isComplete = (): boolean => {
    const sent = broadcastClients.reduce((sum, { publisher }) => sum + publisher.notes().sent, 0)
    return broadcastClients.every(
      (member) => member.publisher.unacknowledged === 0 && member.receivedCount >= sent,
    )
  }
  await waitUntil(isComplete, { everyMs: 20, limitMs: drainLimitMs })
  // Wait for late duplicates.
  await sleep(200)
  return auditDeliveries(
    broadcastClients.map((member) => member.publisher.notes()),
    broadcastClients.map((member) => member.notes()),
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
