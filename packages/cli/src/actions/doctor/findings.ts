/** Derives problems and risks from the servers' status reports, each with a suggested fix. */
import { isLoopbackHost, type ServerStatus } from '@jwp/protocol'
import type { NetworkView } from '@jwp/server/internal'
import { backlogFindings } from './backlog-findings.js'
import { lostFindings, settingFindings, stalledDiskFindings, strictFindings } from './cluster-findings.js'
import { historyFindings, lossFindings } from './loss-findings.js'
import { machineFindings, type Finding } from './machine-findings.js'
import { quotaFindings } from './quota-findings.js'
import { spareFindings } from './spare-findings.js'

/** Greater wall-clock skew visibly affects timestamps, logs and retention. */
const mostSkewMs = 1_000
const mostPending = 1_000
/** One-way latency to the parent above which heartbeats risk missing the default heartbeat timeout. */
const mostLatencyMs = 250

export function findingsIn({ servers, silent }: NetworkView): Finding[] {
  const findings: Finding[] = []
  const wrong = (what: string, next: string): void => void findings.push({ kind: 'wrong', what, next })
  const risk = (what: string, next: string): void => void findings.push({ kind: 'risk', what, next })
  const roots = servers.filter(({ role }) => role === 'root')
  const root = roots[0]

  for (const { endpoint, reason } of silent)
    wrong(
      `${endpoint.hostname}:${endpoint.port} is unreachable: ${reason}`,
      'check that it is running and that no firewall blocks its port',
    )
  findings.push(
    ...lostFindings({ servers, silent }),
    ...strictFindings(servers),
    ...spareFindings(servers),
    ...settingFindings(servers),
    ...stalledDiskFindings(servers),
  )
  for (const server of servers.filter(({ role, strict }) => role === 'orphan' && strict === undefined))
    wrong(`${server.name} cannot find a parent`, 'check its log for rejected or failed join attempts')
  if (roots.length > 1 && root?.strict === undefined)
    wrong(
      `the cluster is split into ${roots.length} trees that order messages independently: the roots are ${listed(roots)}`,
      'restore connectivity, or restart one root with the -rh and -rp of another',
    )
  if (root?.clock.refusal !== undefined)
    wrong(
      `a clock is running but gives no usable timestamps, so ${root.name} is using hybrid time: ${root.clock.refusal}`,
      "check the clock's log for the cause, such as a missing secret, or an etcd that is full or unreachable",
    )
  else if (root?.clock.mode === 'hybrid')
    wrong(
      `the clock ${root.clock.host}:${root.clock.port} is unreachable: ${root.name} is using hybrid time`,
      'restore connectivity, or restart it with its previous flags, including any --data or --etcd; for servers on other hosts it needs --bind',
    )
  for (const server of servers.filter(({ pending }) => pending >= mostPending))
    wrong(
      `${server.pending} messages are pending at ${server.name}, waiting for a log index`,
      'look for a slow link or an overloaded server between it and the root: jwp tree --watch',
    )
  for (const server of servers) {
    const skewMs = skewOf(server)
    if (Math.abs(skewMs) > mostSkewMs)
      wrong(
        `the wall clock of ${server.name} is ${seconds(Math.abs(skewMs))} ${skewMs > 0 ? 'ahead of' : 'behind'} the cluster`,
        'enable time synchronisation: timedatectl set-ntp true',
      )
  }
  for (const { name, strict } of servers.filter(({ draining }) => draining))
    risk(
      `${name} is drained and accepts no clients`,
      strict?.isNeeded === true
        ? `do not stop it yet, since the cluster may need it to commit; for the reason, run jwp drain ${name}`
        : `stop it, or return it to service: jwp drain ${name} --undo`,
    )
  findings.push(...servers.flatMap(historyFindings))
  const versions = new Set(servers.map(({ version }) => version))
  if (versions.size > 1)
    risk(`versions differ: ${[...versions].sort().join(', ')}`, 'upgrade all servers to the newest version')
  const isSpread = servers.some(({ hostname }) => !isLoopbackHost(hostname))
  const isSought = ({ machine }: ServerStatus): boolean => isSpread || machine?.hasFarClients === true
  for (const server of servers.filter((each) => isLoopbackHost(each.hostname) && isSought(each)))
    risk(
      `${server.name} advertises ${server.hostname}, which other hosts cannot reach`,
      'restart it with -lh <host name>',
    )
  for (const server of servers.filter(({ parentLatencyMs = 0 }) => parentLatencyMs > mostLatencyMs))
    risk(
      `${server.name} has a one-way latency of ${Math.round(server.parentLatencyMs!)} ms to its parent and risks heartbeat timeouts`,
      'raise --silence-limit on all servers',
    )
  if (root !== undefined && servers.length === 1)
    risk(
      `${root.name} is the only server: no failover available`,
      `add a server: jwp server -lp … -rp ${root.port}`,
    )
  else if (
    root !== undefined &&
    (root.strict === undefined || root.strict.home !== undefined) &&
    !root.children.some(({ core }) => core)
  )
    risk(
      `${root.name} has no in-sync child: messages may be lost if it fails now`,
      'check again shortly; if this persists, the links to its children are too slow',
    )
  findings.push(
    ...servers.flatMap(lossFindings),
    ...backlogFindings(servers),
    ...quotaFindings(servers),
    ...servers.flatMap(machineFindings),
  )
  return findings.sort((a, b) => Number(b.kind === 'wrong') - Number(a.kind === 'wrong'))
}

const listed = (servers: readonly ServerStatus[]): string => servers.map(({ name }) => name).join(', ')

/** How far the machine's wall clock is ahead of the log's time, or 0 if unknown. */
const skewOf = ({ times }: ServerStatus): number =>
  times?.logMs === undefined ? 0 : times.machineMs - times.logMs

const seconds = (ms: number): string => `${(ms / 1_000).toFixed(1)} s`
