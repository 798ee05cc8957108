/**
 * Kills servers with SIGKILL: singly, in quick succession, several at once, or during the election that an earlier
 * crash has started.
 */
import type { Random } from '@jwp/protocol'
import { isAnyLeft, type FaultContext, type FaultScene } from './fault-scene.js'
import { drawTarget, type Target } from './target.js'

export interface CrashFault {
  readonly kind: 'crash'
  readonly atMs: number
  readonly target: Target
}

/**
 * The approximate duration of an election: two rounds of polling peers. A second crash is most harmful within this
 * time.
 */
const electionMs = 400
/** No root of a simulated world has more children than that. */
const mostHeirs = 8

export function drawCrashes(random: Random, context: FaultContext): CrashFault[] {
  const names = context.servers.map((server) => server.name)
  const crashes: CrashFault[] = []
  const bursts = 1 + random.below(4)
  for (let b = 0; b < bursts; b++) {
    const atMs = Math.floor(random.between(context.fromMs, context.toMs))
    if (random.chance(0.03)) {
      crashes.push(...rootAndAllHeirs(atMs))
      continue
    }
    const size = random.chance(0.5) ? 1 : 2 + random.below(4)
    const spreadMs = random.chance(0.3) ? 0 : electionMs
    for (let k = 0; k < size; k++) {
      const laterMs = k === 0 ? 0 : Math.floor(random.between(0, spreadMs))
      crashes.push({ kind: 'crash', atMs: atMs + laterMs, target: drawTarget(random, names) })
    }
  }
  return crashes
}

/**
 * Crashes the root and all its in-sync children, so the survivors must hold an election without them. The root dies
 * last, since its children are looked up there.
 */
function rootAndAllHeirs(atMs: number): CrashFault[] {
  const heirs = Array.from({ length: mostHeirs }, (_, place): Target => ({ part: 'heir', place }))
  return [...heirs, { part: 'root' } as const].map((target) => ({ kind: 'crash', atMs, target }))
}

export function strikeCrash(scene: FaultScene, fault: CrashFault): void {
  const server = scene.find(fault.target)
  // The last server is spared: with all copies gone, nothing is left to check.
  if (server !== undefined && isAnyLeft(scene, server)) server.crash()
}
