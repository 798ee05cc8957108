/** The quotas that are nearly full. */
import type { QuotaStatus, ServerStatus } from '@jwp/protocol'
import { amountOf } from '../terminal/readable-numbers.js'
import type { Finding } from './machine-findings.js'

/** The alert in `deploy/monitoring/alerts.yaml` has the same threshold. A single user is refused from 15/16 on. */
const nearlyFull = 0.8

const remedies: Readonly<Record<string, string>> = {
  connections: 'raise --max-connections, or add a server',
  'mqtt-sessions': 'remove sessions with "jwp sessions delete", or raise --mqtt-max-sessions',
  'retained-bytes': 'remove messages with "jwp usage clear" or "jwp purge", or raise --retained-bytes',
  publishers: 'keep connections open, lower --session-lifetime, or run "jwp usage clear USER publishers"',
  groups: 'remove groups with "jwp groups delete"',
}

const loadOf = ({ used, limit }: QuotaStatus): number => used / Math.max(1, limit)

/** Most quotas are the same at every server, so each is reported once, where it is fullest. */
export function quotaFindings(servers: readonly ServerStatus[]): Finding[] {
  const fullest = new Map<string, readonly [QuotaStatus, server: string]>()
  for (const { name, quotas = [] } of servers)
    for (const quota of quotas) {
      const [known] = fullest.get(quota.name) ?? []
      if (loadOf(quota) >= nearlyFull && (known === undefined || loadOf(quota) > loadOf(known)))
        fullest.set(quota.name, [quota, name])
    }
  return [...fullest.values()].map(([quota, server]) => {
    const { name, unit, used, limit } = quota
    return {
      kind: 'risk',
      what: `the quota ${name} is ${Math.floor(100 * loadOf(quota))}% full at ${server}: ${amountOf(used, unit)} of ${amountOf(limit, unit)}`,
      next: `see who uses it with "jwp usage"; ${remedies[name] ?? 'remove what is not needed, or give the servers a larger heap'}`,
    }
  })
}
