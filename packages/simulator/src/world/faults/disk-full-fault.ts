/** A server's disk runs full. The server reports the error and shuts down gracefully. */
import type { Random } from '@jwp/protocol'
import { isAnyLeft, type FaultContext, type FaultScene } from './fault-scene.js'
import { drawTarget, type Target } from './target.js'

export interface DiskFullFault {
  readonly kind: 'disk-full'
  readonly atMs: number
  readonly target: Target
}

export function drawFullDisks(random: Random, context: FaultContext): DiskFullFault[] {
  const names = context.servers.map((server) => server.name)
  const full: DiskFullFault[] = []
  for (let k = random.below(3); k > 0; k--) {
    const atMs = Math.floor(random.between(context.fromMs, context.toMs))
    full.push({ kind: 'disk-full', atMs, target: drawTarget(random, names) })
  }
  return full
}

export function strikeDiskFull(scene: FaultScene, fault: DiskFullFault): void {
  const server = scene.find(fault.target)
  // The last server is spared: with all servers gone, nothing is left to check.
  if (server !== undefined && isAnyLeft(scene, server)) server.fillDisk()
}
