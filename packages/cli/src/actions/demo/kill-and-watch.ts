/** Kills one server, and measures the healing time and the clients' delivery gaps. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { LocalCluster } from '../../shared/cluster/local-cluster.js'
import type { ClusterWatch } from '../../shared/cluster/cluster-watch.js'
import { isWhole, type NetworkView } from '@jwp/server/internal'
import type { BroadcastClient } from '../../shared/workload/broadcast-client.js'
import type { KillReport } from './demo-report.js'
import { waitUntil } from '@jwp/transport'

/** Time before each kill, to measure the baseline delivery gap and let the viewer read the tree. */
const steadyMs = 1_500
/** How long to keep measuring after the tree has healed, to catch a late delivery gap. */
const settleMs = 1_700
const wholeLimitMs = 10_000
/** Polling interval, and so the resolution of the healing time. */
const lookEveryMs = 15

export interface Killing {
  readonly report: KillReport
  /** The cluster's state after the kill. */
  readonly view: NetworkView
}

export async function killAndWatch(
  cluster: LocalCluster,
  watch: ClusterWatch,
  broadcastClients: readonly BroadcastClient[],
  victim: string,
  onKilled: (role: KillReport['role']) => void,
): Promise<Killing> {
  restartAll(broadcastClients)
  await sleep(steadyMs)
  const usualSilenceMs = longestOf(broadcastClients)
  const role = roleOf(await watch.look(), victim)
  const port = cluster.plan.servers.find((server) => server.name === victim)!.port
  const moving = broadcastClients.filter((member) => member.server?.port === port)
  const staying = broadcastClients.filter((member) => !moving.includes(member))

  restartAll(broadcastClients)
  cluster.kill(victim)
  onKilled(role)
  const survivors = cluster.runningServers().length
  const wholeAfterMs = await waitUntil(async () => isWhole(await watch.look(), survivors), {
    everyMs: lookEveryMs,
    limitMs: wholeLimitMs,
  })
  await sleep(settleMs)
  return {
    report: {
      server: victim,
      role,
      wholeAfterMs,
      longestSilenceMs: longestOf(staying),
      longestSilenceOfMovedMs: longestOf(moving),
      usualSilenceMs,
    },
    view: await watch.look(),
  }
}

function roleOf(view: NetworkView, name: string): KillReport['role'] {
  const status = view.servers.find((server) => server.name === name)
  if (status?.role === 'root') return 'root'
  return status && status.children.length > 0 ? 'inner server' : 'leaf'
}

function restartAll(broadcastClients: readonly BroadcastClient[]): void {
  for (const member of broadcastClients) member.silence.restart()
}

function longestOf(broadcastClients: readonly BroadcastClient[]): number {
  const nowMs = performance.now()
  return Math.max(0, ...broadcastClients.map((member) => member.silence.longestMs(nowMs)))
}
