/** SIGTERM: a server shuts down gracefully. */
import type { Random } from '@jwp/protocol'
import { isAnyLeft, type FaultContext, type FaultScene } from './fault-scene.js'
import { drawTarget, type Target } from './target.js'

export interface LeaveFault {
  readonly kind: 'leave'
  readonly atMs: number
  readonly target: Target
}

export function drawLeaves(random: Random, context: FaultContext): LeaveFault[] {
  const names = context.servers.map((server) => server.name)
  const leaves: LeaveFault[] = []
  for (let k = random.below(3); k > 0; k--) {
    const atMs = Math.floor(random.between(context.fromMs, context.toMs))
    leaves.push({ kind: 'leave', atMs, target: drawTarget(random, names) })
  }
  return leaves
}

export function strikeLeave(scene: FaultScene, fault: LeaveFault): void {
  const server = scene.find(fault.target)
  // The last server is spared: with all copies gone, nothing is left to check.
  if (server !== undefined && isAnyLeft(scene, server)) server.askToLeave()
}
