/** Findings about what the next failure would do: stop the commits of a strict cluster, or fork any other. */
import { isLoopbackHost, type ServerStatus } from '@jwp/protocol'
import { sparesOf, type StrictStatus } from '@jwp/protocol/internal'
import type { Finding } from './machine-findings.js'

export function spareFindings(servers: readonly ServerStatus[]): Finding[] {
  const root = servers.find(({ role, strict }) => role === 'root' && strict?.service === 'on')
  if (root?.strict === undefined) return forkFindings(servers)
  const usable = servers.filter(
    ({ strict, diskStalled, leaving }) => strict?.service === 'on' && diskStalled !== true && !leaving,
  )
  return [
    ...serverFindings(root.strict, usable),
    ...clockFindings(root.strict, usable),
    ...etcdFindings(root.strict),
  ]
}

const risk = (what: string, next: string): Finding => ({ kind: 'risk', what, next })

const hostOf = (host: string): string => (isLoopbackHost(host) ? 'localhost' : host)

function forkFindings(servers: readonly ServerStatus[]): Finding[] {
  const hosts = new Set(servers.map(({ hostname }) => hostname).filter((host) => !isLoopbackHost(host)))
  if (hosts.size < 2 || servers.some(({ strict }) => strict !== undefined)) return []
  return [
    risk(
      `the cluster can fork: it runs in the available mode on ${hosts.size} hosts, so each side of a partition orders its own messages`,
      'for one order through any partition, use strict mode on three hosts, as jwp init sets it up',
    ),
  ]
}

function serverFindings(strict: StrictStatus, usable: readonly ServerStatus[]): Finding[] {
  const { minInSync, members, home } = strict
  // Without `--strict`, a cluster commits with any one member, and a single server has its own finding.
  if (home !== undefined) return []
  const limit = `(--min-in-sync is ${minInSync})`
  if (usable.length <= minInSync)
    return [risk(`there is no spare server: commits stop if one fails ${limit}`, 'start another server')]
  if (sparesOf(strict).members < 1)
    return [
      risk(
        `there is no spare member: if one of ${members.join(', ')} fails, commits stop until another server has caught up ${limit}`,
        'check again shortly; if this persists, check the links to the root, and --max-children',
      ),
    ]
  const hosts = usable.map(({ hostname }) => hostOf(hostname))
  const vital = hosts.find((host) => hosts.filter((other) => other !== host).length < minInSync)
  if (vital === undefined || new Set(hosts).size === 1) return []
  return [
    risk(
      `commits stop if the host ${vital} fails: too few servers run elsewhere ${limit}`,
      'start a server on another host',
    ),
  ]
}

function clockFindings({ clocks = [], members }: StrictStatus, usable: readonly ServerStatus[]): Finding[] {
  const findings = clocks
    .filter(({ isUp }) => !isUp)
    .map(({ host, port }): Finding => ({
      kind: 'wrong',
      what: `the clock ${host}:${port} does not answer the root, or cannot use etcd`,
      next: 'restart or reconnect it, and check its log',
    }))
  const [only, ...others] = clocks.filter(({ isUp }) => isUp)
  if (only === undefined || others.length > 0) return findings
  const member = usable.find(
    ({ name, hostname }) => members.includes(name) && hostOf(hostname) === hostOf(only.host),
  )
  const effect =
    member === undefined
      ? 'while it is down, the failure of any member stops commits'
      : `it shares a host with the member ${member.name}, and commits stop if that host fails`
  const next =
    clocks.length > 1
      ? 'repair the other clocks'
      : 'run a replicated clock and etcd on three hosts, as jwp init sets them up'
  return [...findings, risk(`there is no spare clock besides ${only.host}:${only.port}: ${effect}`, next)]
}

function etcdFindings(strict: StrictStatus): Finding[] {
  const { members = 0, answering = 0 } = strict.etcd ?? {}
  const hasSpare = (sparesOf(strict).etcd ?? 1) > 0
  const effect = hasSpare ? '' : ': etcd has no spare, so commits stop if one more host fails'
  if (answering < members)
    return [
      {
        kind: 'wrong',
        what: `only ${answering} of ${members} members of etcd answer${effect}`,
        next: "restart or reconnect the others; a clock's log names them",
      },
    ]
  return hasSpare
    ? []
    : [
        risk(
          `the clocks know fewer than three members of etcd${effect}`,
          "run three, and list all in each clock's --peers",
        ),
      ]
}
