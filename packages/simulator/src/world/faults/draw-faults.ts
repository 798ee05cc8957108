/** Defines the families of faults, and generates a simulation's random fault schedule from them. */
import type { Random } from '@jwp/protocol'
import { drawBlackouts } from './blackout-fault.js'
import { drawCalendars } from './calendar-fault.js'
import { drawClientCrashes } from './client-crash-fault.js'
import { drawClockFaults } from './clock-fault.js'
import { drawCrashes } from './crash-fault.js'
import { drawFullDisks } from './disk-full-fault.js'
import { longestPartitionMs } from '../simulated-timing.js'
import type { Fault } from './fault.js'
import type { FaultContext } from './fault-scene.js'
import { drawFlaps } from './flap-fault.js'
import { drawJumps } from './jump-fault.js'
import { drawLastWords } from './last-words-fault.js'
import { drawLeaves } from './leave-fault.js'
import { drawPartitions } from './partition-fault.js'
import { withBriefPartitions } from './partitions.js'
import { drawPauses } from './pause-fault.js'
import { drawRestarts } from './restart-fault.js'
import { drawSlowLinks } from './slow-fault.js'
import { drawStalls } from './stall-fault.js'
import { drawBandwidthLimits } from './thin-fault.js'

const draws = {
  crash: drawCrashes,
  restart: drawRestarts,
  leave: drawLeaves,
  clock: drawClockFaults,
  client: drawClientCrashes,
  partition: drawPartitions,
  flap: drawFlaps,
  pause: drawPauses,
  slow: drawSlowLinks,
  'last-words': drawLastWords,
  stall: drawStalls,
  jump: drawJumps,
  'disk-full': drawFullDisks,
  blackout: drawBlackouts,
  thin: drawBandwidthLimits,
  calendar: drawCalendars,
  // Not a fault: this family adds intermittently connected users to every run (draw-users.ts).
  visits: () => [],
  tokens: () => [],
  absences: () => [],
  history: () => [],
  mqtt: () => [],
  quotas: () => [],
  groups: () => [],
  rooms: () => [],
  outages: () => [],
  phones: () => [],
  strict: () => [],
  default: () => [],
  // Not a fault: this family gives every run high-latency links (draw-links.ts).
  far: () => [],
} satisfies Record<string, (random: Random, context: FaultContext) => readonly Fault[]>

export type FaultFamily = keyof typeof draws

/** Processes crash, shut down and restart. */
export const processFaults: readonly FaultFamily[] = ['crash', 'restart', 'leave', 'clock', 'client']
/** Process faults, plus silent network failures, pauses, clock jumps and disk faults. */
export const allFaults: readonly FaultFamily[] = [
  ...processFaults,
  'partition',
  'flap',
  'pause',
  'slow',
  'stall',
  'jump',
  'disk-full',
  'blackout',
  'thin',
]
/** Crashes right after an acknowledgement, which test that acknowledged messages survive. */
export const lastWordsFaults: readonly FaultFamily[] = ['last-words', 'restart', 'clock']

/** Process faults, plus full disks and power failures of the whole cluster. */
export const diskFaults: readonly FaultFamily[] = [...processFaults, 'disk-full', 'blackout']

export function drawFaults(random: Random, context: FaultContext, families: readonly FaultFamily[]): Fault[] {
  const faults: Fault[] = []
  for (const family of families) {
    // Swarm testing: each fault family is disabled in some seeds.
    const isOn = random.chance(family === 'crash' ? 0.9 : family === 'blackout' ? 0.6 : 0.5)
    const drawn = draws[family](random, context)
    if (isOn) faults.push(...drawn)
  }
  faults.sort((a, b) => a.atMs - b.atMs)
  if (context.partitions !== 'brief') return faults
  return withBriefPartitions(
    faults,
    new Set(context.servers.map((server) => server.name)),
    longestPartitionMs,
  )
}

/** Process faults and partitions, on links with jitter, loss and latencies of up to several hundred milliseconds. */
export const farFaults: readonly FaultFamily[] = [...processFaults, 'partition', 'far']

/** Process faults, pauses and partitions, while clients log in with short-lived tokens. */
export const tokenFaults: readonly FaultFamily[] = [...processFaults, 'partition', 'pause', 'tokens']

/** Process faults and partitions, while users connect and disconnect. */
export const userFaults: readonly FaultFamily[] = [...processFaults, 'partition', 'visits']
