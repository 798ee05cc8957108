/** A server's monotonic clock jumps forward. Shells never let a core see it go back. */
import type { Random } from '@jwp/protocol'
import type { FaultContext, FaultScene } from './fault-scene.js'
import { drawTarget, describeTarget, type Target } from './target.js'

export interface JumpFault {
  readonly kind: 'jump'
  readonly atMs: number
  readonly byMs: number
  readonly target: Target
}

export function drawJumps(random: Random, context: FaultContext): JumpFault[] {
  const names = context.servers.map((server) => server.name)
  return Array.from({ length: random.below(4) }, () => ({
    kind: 'jump',
    atMs: Math.floor(random.between(context.fromMs, context.toMs)),
    byMs: random.pick([90, 350, 900, 3_000, 3_600_000]),
    target: drawTarget(random, names),
  }))
}

export function strikeJump(scene: FaultScene, fault: JumpFault): void {
  scene.find(fault.target)?.jump(fault.byMs)
}

export function describeJump(fault: JumpFault): string {
  return `the time of ${describeTarget(fault.target)} jumps by ${fault.byMs}ms`
}
