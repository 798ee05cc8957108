/** Formats faults for the printed schedule and the progress output. */
import type { ClockTarget, Fault, Target, Direction } from './fault.js'

/** @param who name of the server that the fault's target resolved to, if known */
export function describeFault(fault: Fault, who?: string): string {
  switch (fault.kind) {
    case 'kill':
      return `kill -9 ${subject(fault.target, who)}, back after ${seconds(fault.backAfterMs)}`
    case 'restart':
      return `restart ${subject(fault.target, who)} gracefully`
    case 'pause':
      return `pause ${subject(fault.target, who)} for ${seconds(fault.forMs)}`
    case 'cut-off':
      return `isolate ${subject(fault.target, who)}${describeDirection(fault.way)} for ${seconds(fault.forMs)}`
    case 'cut-pair':
      return `partition ${subject(fault.target, who)} from ${fault.other}${describeDirection(fault.way)} for ${seconds(fault.forMs)}`
    case 'cut-heir':
      return `partition ${subject(fault.target, who)} from the heir${fault.andClocks ? ' and the clocks' : ''} for ${seconds(fault.forMs)}`
    case 'disk':
      return fault.delayMs === undefined
        ? `hang the disk of ${subject(fault.target, who)} for ${seconds(fault.forMs)}`
        : `delay each write of ${subject(fault.target, who)} by ${seconds(fault.delayMs)} for ${seconds(fault.forMs)}`
    case 'cut-apart':
      return `partition ${fault.side.join(', ')} from all others for ${seconds(fault.forMs)}`
    case 'cut-clients':
      return `partition ${subject(fault.target, who)} from its clients for ${seconds(fault.forMs)}`
    case 'hang-up':
      return `reset all connections to ${subject(fault.target, who)}`
    case 'clock':
      return `${fault.how === 'kill' ? 'kill -9' : fault.how} ${describeClock(fault.whom)} for ${seconds(fault.forMs)}`
    case 'blackout':
      return `kill -9 all servers and clocks, back after ${seconds(fault.backAfterMs)}`
  }
}

/** The label under which a fault's healing times are grouped. Faults at the root get separate labels. */
export function kindOf(fault: Fault, isRoot: boolean): string {
  switch (fault.kind) {
    case 'kill':
    case 'restart':
    case 'pause':
      return `${fault.kind} ${isRoot ? 'the root' : 'another server'}`
    case 'cut-off':
      return `isolate ${isRoot ? 'the root' : 'another server'}`
    case 'cut-pair':
      return 'partition two servers'
    case 'cut-heir':
      return fault.andClocks ? 'partition the root from its heir and the clocks' : 'partition two servers'
    case 'disk':
      return `${fault.delayMs === undefined ? 'hang' : 'slow down'} a disk`
    case 'cut-apart':
      return 'partition the cluster'
    case 'cut-clients':
      return 'partition a server from its clients'
    case 'hang-up':
      return 'break connections'
    case 'clock':
      return `${fault.how} ${typeof fault.whom === 'number' ? 'one of the clocks' : describeClock(fault.whom)}`
    case 'blackout':
      return 'kill all'
  }
}

function describeClock(whom: ClockTarget | undefined): string {
  if (whom === undefined) return 'the clock'
  if (whom === 'leader') return 'the clock leader'
  return whom === 'etcd' ? 'etcd' : `clock ${whom + 1}`
}

const seconds = (ms: number) => `${(ms / 1_000).toFixed(2)} s`

function subject(target: Target, who: string | undefined): string {
  if ('server' in target) return target.server
  const role = target.role === 'root' ? 'the root' : 'the heir'
  return who === undefined ? role : `${role} (${who})`
}

const describeDirection = (way: Direction) =>
  way === 'both' ? '' : way === 'deaf' ? ' (inbound only)' : ' (outbound only)'
