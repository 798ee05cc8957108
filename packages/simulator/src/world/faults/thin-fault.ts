/** Limits a host's bandwidth for a while, so that a long frame takes seconds and delays those behind it. */
import type { Random } from '@jwp/protocol'
import type { FaultContext, FaultScene } from './fault-scene.js'

export interface ThinFault {
  readonly kind: 'thin'
  readonly atMs: number
  readonly forMs: number
  readonly host: string
  readonly bytesPerMs: number
}

export function drawBandwidthLimits(random: Random, context: FaultContext): ThinFault[] {
  return Array.from({ length: random.below(3) }, () => ({
    kind: 'thin',
    atMs: Math.floor(random.between(context.fromMs, context.toMs)),
    forMs: random.pick([500, 2_000, 5_000]),
    host: random.pick(context.servers).name,
    bytesPerMs: random.pick([5, 20, 100]),
  }))
}

export function strikeThin(scene: FaultScene, fault: ThinFault): void {
  const end = scene.network.narrow(fault.host, fault.bytesPerMs)
  scene.queue.after(fault.forMs, end)
  scene.atHeal(end)
}
