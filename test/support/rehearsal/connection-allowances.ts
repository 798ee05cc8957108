/** The allowances of both modes for stalls, for connections that end, and for the wills of those connections. */
import { allowance, faultAllowance, type Allowance } from './allowance.js'
import { overlap, type Span } from './findings.js'
import {
  briefMs,
  diskTimeoutMs,
  inFlightMs,
  libraryPatienceMs,
  longestStallMs,
  longestWaitMs,
  noticeMs,
  roomGraceMs,
  willGraceMs,
  willsHeldMs,
} from './limits.js'
import type { Reach } from './reach.js'
import type { Connection } from './timelines.js'

/** A bound counts from the start of the stall, or from the repair if that came before the bound ran out. */
function resumesInTime(stall: Span, { fault, aftermath, stallBoundMs }: Reach): boolean {
  const { repairMs = 0 } = fault
  const sinceMs = repairMs <= stall.fromMs + stallBoundMs ? Math.max(repairMs, stall.fromMs) : stall.fromMs
  return overlap(stall, aftermath) && stall.toMs <= sinceMs + stallBoundMs
}

/** Whether the fault gives the struck server or balancer a reason to end this connection, when it ended. */
function endsConnection({ toMs, isMqtt }: Connection, reach: Reach): boolean {
  const { kind, strikes, fromMs, isSilent } = reach.fault
  if (strikes === 'all servers' || toMs < fromMs || toMs > reach.noticedByMs) return false
  if (kind === 'pause-disk') return toMs >= fromMs + diskTimeoutMs
  if (!kind.endsWith('partition')) return true
  // In the available mode, a server that its MQTT clients still reach keeps them.
  return reach.fault.toMs - fromMs > briefMs && (reach.splitMs === 0 || isSilent || isMqtt !== true)
}

/** Whether a client that cannot tell its server may have reached the struck one, before its balancer avoided that. */
function mayHaveLanded({ server, balancer, fromMs }: Connection, { fault, isOfOneServer }: Reach): boolean {
  const refusesMs = fault.fromMs + (fault.kind.endsWith('disk') ? diskTimeoutMs : 0)
  // nginx has no health checks.
  const avoidedMs = balancer === 'nginx' ? fault.toMs : Math.min(fault.toMs, refusesMs + noticeMs)
  return isOfOneServer && server === undefined && fromMs >= fault.fromMs - inFlightMs && fromMs <= avoidedMs
}

export const connectionAllowances: readonly Allowance[] = [
  faultAllowance(
    ['stalled'],
    'within the bound for the failure of one host or disk',
    (stall, reach) => reach.isOfOneServer && resumesInTime(stall, reach),
  ),
  faultAllowance(
    ['stalled'],
    'until 15 s after a pause of all disks',
    (stall, { fault }) =>
      fault.strikes === 'all servers' &&
      stall.fromMs >= fault.fromMs - inFlightMs &&
      stall.toMs <= (fault.repairMs ?? fault.toMs) + longestStallMs.outage + diskTimeoutMs,
  ),
  faultAllowance(
    ['dropped'],
    'its server or balancer has failed',
    ({ connection }, reach) => reach.strikes(connection) && endsConnection(connection, reach),
  ),
  faultAllowance(
    ['dropped'],
    'it began during a fault, at an unknown server',
    ({ connection }, reach) => mayHaveLanded(connection, reach) && endsConnection(connection, reach),
  ),
  faultAllowance(
    ['dropped'],
    'the library has left after a paused disk held up commits for 5 s',
    ({ connection: { isMqtt, toMs } }, { fault, stallBoundMs }) => {
      if (isMqtt === true || !/^pause-.*disks?$/.test(fault.kind)) return false
      const resumedMs = fault.strikes === 'all servers' ? Infinity : fault.fromMs + stallBoundMs
      return toMs >= fault.fromMs + libraryPatienceMs && toMs <= Math.min(resumedMs, fault.toMs) + inFlightMs
    },
  ),
  faultAllowance(
    ['false will'],
    'the DISCONNECT died with its server or balancer',
    ({ connection, followsDisconnect }, reach) => followsDisconnect && reach.severs(connection),
  ),
  faultAllowance(
    ['false will'],
    'its server hung for 30 s',
    ({ connection, toMs }, reach) =>
      /^pause(-host)?$/.test(reach.fault.kind) &&
      reach.strikes(connection) &&
      toMs >= reach.fault.fromMs + willsHeldMs &&
      toMs <= reach.fault.toMs + noticeMs,
  ),
  faultAllowance(
    ['missing will'],
    'back within the grace period, after a drain or shutdown, or from a server that was silent or could not commit',
    ({ device, connection }, reach) =>
      reach.sendsClientsAway &&
      reach.strikes(connection) &&
      endsConnection(connection, reach) &&
      device.connectedAfter(connection.toMs) <= connection.toMs + willGraceMs + inFlightMs,
  ),
  faultAllowance(
    ['late will'],
    'held back for the grace period of a failed server',
    ({ connection, fromMs, toMs }, reach) =>
      reach.isOfOneServer &&
      reach.severs(connection) &&
      toMs - fromMs <= (reach.stopsServer ? willGraceMs : willsHeldMs) + longestWaitMs.healthy,
  ),
  faultAllowance(
    ['late will'],
    'until 15 s after a pause of all disks',
    ({ fromMs, toMs }, { fault }) =>
      fault.strikes === 'all servers' &&
      fromMs >= fault.fromMs - inFlightMs &&
      toMs <= fault.toMs + longestStallMs.outage + diskTimeoutMs,
  ),
  allowance(['false leave'], 'away for the grace period', ({ member, toMs }, { reaches }) =>
    member.connections.some((connection) => {
      const failuresMs = reaches.flatMap((reach) => (reach.severs(connection) ? [reach.fault.fromMs] : []))
      const expiredMs = Math.min(connection.toMs, ...failuresMs) + roomGraceMs - inFlightMs
      const backMs = member.connectedAfter(connection.toMs)
      return backMs >= expiredMs && toMs >= expiredMs && toMs <= backMs + longestWaitMs.failed
    }),
  ),
]
