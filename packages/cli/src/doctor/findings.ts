/** What is wrong with a network, or will be, as its servers tell it, and what to do next. */
import { isLoopbackHost, type ServerStatus } from '@jwp/protocol'
import type { NetworkView } from '@jwp/server'
import { machineFindings, type Finding } from './machine-findings.js'

/** Calendars that are further apart show in timestamps, in logs, and in what is kept for how long. */
const mostSkewMs = 1_000
const mostPending = 1_000
/**
 * One way. Half of the time after which a silent server is given up, by default, is needed for a heartbeat and back.
 */
const mostLatencyMs = 250

export function findingsIn({ servers, silent }: NetworkView): Finding[] {
  const findings: Finding[] = []
  const wrong = (what: string, next: string): void => void findings.push({ kind: 'wrong', what, next })
  const risk = (what: string, next: string): void => void findings.push({ kind: 'risk', what, next })
  const roots = servers.filter(({ role }) => role === 'root')
  const root = roots[0]

  for (const { endpoint, reason } of silent)
    wrong(
      `${endpoint.hostname}:${endpoint.port} does not answer: ${reason}`,
      'see whether it runs, and whether a firewall lets its port through',
    )
  for (const server of servers.filter(({ role }) => role === 'orphan'))
    wrong(`${server.name} finds no parent`, 'read its log: it says whom it asks, and what they answer')
  if (roots.length > 1)
    wrong(
      `there are ${roots.length} trees, each with an order of its own: the roots are ${listed(roots)}`,
      'start one of them again with -rh and -rp of another, or mend the line between them',
    )
  if (root?.clock.mode === 'hybrid')
    wrong(
      `the clock ${root.clock.host}:${root.clock.port} does not answer: times come from ${root.name} itself`,
      `start it again: jwp clock -lp ${root.clock.port}`,
    )
  for (const server of servers.filter(({ pending }) => pending >= mostPending))
    wrong(
      `${server.pending} messages wait at ${server.name} for a place in the log`,
      'look for a slow line or a busy server above it: jwp tree --watch',
    )
  for (const server of servers) {
    const skewMs = skewOf(server)
    if (Math.abs(skewMs) > mostSkewMs)
      wrong(
        `the calendar of ${server.name} is ${seconds(Math.abs(skewMs))} ${skewMs > 0 ? 'ahead of' : 'behind'} the network`,
        'let the machine keep time: timedatectl set-ntp true',
      )
  }
  for (const { name } of servers.filter(({ draining }) => draining))
    risk(
      `${name} is drained: others do its work`,
      `stop it, or let it take clients again: jwp drain ${name} --undo`,
    )
  const versions = new Set(servers.map(({ version }) => version))
  if (versions.size > 1)
    risk(`versions differ: ${[...versions].sort().join(', ')}`, 'bring all servers to the newest one')
  const isSpread = servers.some(({ hostname }) => !isLoopbackHost(hostname))
  const isSought = ({ machine }: ServerStatus): boolean => isSpread || machine?.hasFarClients === true
  for (const server of servers.filter((each) => isLoopbackHost(each.hostname) && isSought(each)))
    risk(
      `${server.name} calls itself ${server.hostname}: from another machine nobody finds it`,
      'start it with -lh and its host name',
    )
  for (const server of servers.filter(({ parentLatencyMs = 0 }) => parentLatencyMs > mostLatencyMs))
    risk(
      `${server.name} is ${Math.round(server.parentLatencyMs!)} ms from its parent: others may take it for dead`,
      'raise --silence-limit on all servers',
    )
  if (root !== undefined && servers.length === 1)
    risk(
      `${root.name} is alone: if it dies, nobody goes on`,
      `start another one: jwp server -lp … -rp ${root.port}`,
    )
  else if (root !== undefined && !root.children.some(({ core }) => core))
    risk(
      `no server has all that ${root.name} has: if it dies now, messages may be lost`,
      'wait a moment and look again; if it stays, the lines to its children are too slow',
    )
  findings.push(...servers.flatMap(machineFindings))
  return findings.sort((a, b) => Number(b.kind === 'wrong') - Number(a.kind === 'wrong'))
}

const listed = (servers: readonly ServerStatus[]): string => servers.map(({ name }) => name).join(', ')

/** Of the machine's calendar against that of the log; 0 where nothing is known. */
const skewOf = ({ times }: ServerStatus): number =>
  times?.logMs === undefined ? 0 : times.machineMs - times.logMs

const seconds = (ms: number): string => `${(ms / 1_000).toFixed(1)} s`
