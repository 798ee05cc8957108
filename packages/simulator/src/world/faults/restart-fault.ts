/**
 * Restarts a dead server under its old name. It keeps the addresses of the servers that it knew, and its disk if it has
 * one.
 */
import type { Random } from '@jwp/protocol'
import type { FaultContext, FaultScene } from './fault-scene.js'

export interface RestartFault {
  readonly kind: 'restart'
  readonly atMs: number
  /** Selects one of the servers that are dead at that time. */
  readonly order: number
  /** Whether the server restarts with an empty disk. Default false. */
  readonly losesDisk?: boolean
  /** Whether the server restarts at another host and port. Default false. */
  readonly moves?: boolean
}

export function drawRestarts(random: Random, context: FaultContext): RestartFault[] {
  return Array.from({ length: random.below(4) }, () => ({
    kind: 'restart',
    atMs: Math.floor(random.between(context.fromMs, context.toMs)),
    order: random.below(16),
    losesDisk: random.chance(0.15),
    moves: random.chance(0.15),
  }))
}

export function strikeRestart(scene: FaultScene, fault: RestartFault): void {
  scene.restartDead(fault.order, { losesDisk: fault.losesDisk === true, moves: fault.moves === true })
}
