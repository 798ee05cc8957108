/** Multiplies the latency of all traffic to and from a host for a while. */
import type { Random } from '@jwp/protocol'
import type { FaultContext, FaultScene } from './fault-scene.js'

export interface SlowFault {
  readonly kind: 'slow'
  readonly atMs: number
  readonly forMs: number
  readonly host: string
  readonly factor: number
}

export function drawSlowLinks(random: Random, context: FaultContext): SlowFault[] {
  return Array.from({ length: random.below(3) }, () => ({
    kind: 'slow',
    atMs: Math.floor(random.between(context.fromMs, context.toMs)),
    forMs: random.pick([200, 1_000, 4_000]),
    host: random.pick(context.servers).name,
    factor: random.pick([3, 8, 20]),
  }))
}

export function strikeSlow(scene: FaultScene, fault: SlowFault): void {
  const end = (): void => scene.network.slowDown(fault.host, 1)
  scene.network.slowDown(fault.host, fault.factor)
  scene.queue.after(fault.forMs, end)
  scene.atHeal(end)
}
