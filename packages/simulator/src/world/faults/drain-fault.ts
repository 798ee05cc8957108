/** An operator drains a server, and may cancel the drain. A drain that is not cancelled must be complete at the end. */
import type { Random } from '@jwp/protocol'
import type { FaultContext, FaultScene } from './fault-scene.js'
import { drawTarget, describeTarget, type Target } from './target.js'

export interface DrainFault {
  readonly kind: 'drain'
  readonly atMs: number
  readonly target: Target
  /** The time until the drain is cancelled. If absent, it never is. */
  readonly forMs?: number
}

export function drawDrains(
  random: Random,
  { servers, fromMs, toMs }: Pick<FaultContext, 'fromMs' | 'servers' | 'toMs'>,
): DrainFault[] {
  const names = servers.map((server) => server.name)
  return Array.from({ length: 1 + random.below(3) }, (): DrainFault => {
    const atMs = Math.floor(random.between(fromMs, toMs))
    // 0 means that the drain is never cancelled.
    const forMs = random.pick([0, 0, 50, 2_000])
    const target = drawTarget(random, names)
    return forMs === 0 ? { kind: 'drain', atMs, target } : { kind: 'drain', atMs, target, forMs }
  })
}

export function strikeDrain(scene: FaultScene, { target, forMs }: DrainFault): void {
  const server = scene.find(target)
  if (server === undefined) return
  const end = scene.drain(server)
  if (forMs === undefined) return
  scene.queue.after(forMs, end)
  scene.atHeal(end)
}

export const describeDrain = ({ target, forMs }: DrainFault): string =>
  `drain ${describeTarget(target)}${forMs === undefined ? '' : ` for ${forMs}ms`}`
