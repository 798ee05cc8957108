/** Sums the refusals of cluster-wide quotas, because each server counts only its own. */
import { visibleLines } from '@jwp/protocol'
import type { ServerCore } from '@jwp/server/core'
import type { TargetOptions } from '../../shared/access/ask-as-operator.js'
import { clusterSessions } from '../users/cluster-sessions.js'

type Quotas = ReturnType<ServerCore['usage']>

const perServer = ['connections', 'connection-memory', 'mqtt-queues', 'history-topics']

/** @throws CliFailure when the first server does not answer */
export async function withClusterRefusals(quotas: Quotas, asked: TargetOptions): Promise<Quotas> {
  const { servers, silent } = await clusterSessions(asked)
  for (const { endpoint, reason } of silent)
    process.stderr.write(
      visibleLines(`refusals at ${endpoint.hostname}:${endpoint.port} are not counted (${reason})\n`),
    )
  const all = servers.flatMap((server) => server.quotas ?? [])
  return quotas.map((quota) => {
    if (perServer.includes(quota.name)) return quota
    const refusals = all.reduce((sum, each) => sum + (each.name === quota.name ? each.refusals : 0), 0)
    return { ...quota, refusals }
  })
}
