/**
 * A client or server stops reading for a while, and its sockets fill up. Writers get backpressure, and must neither
 * lose data nor buffer without limit.
 */
import type { Random } from '@jwp/protocol'
import type { FaultContext, FaultScene } from './fault-scene.js'

export interface StallFault {
  readonly kind: 'stall'
  readonly atMs: number
  readonly forMs: number
  /** The client or server that stalls. For a server, all its links to other servers fill up. */
  readonly host: string
}

export function drawStalls(random: Random, context: FaultContext): StallFault[] {
  const stalls: StallFault[] = []
  for (let k = random.below(4); k > 0; k--)
    stalls.push(drawStall(random, context, random.chance(0.6) ? context.clients : context.servers))
  return stalls
}

export function drawStall(
  random: Random,
  { fromMs, toMs }: Pick<FaultContext, 'fromMs' | 'toMs'>,
  hosts: readonly { readonly name: string }[],
): StallFault {
  return {
    kind: 'stall',
    atMs: Math.floor(random.between(fromMs, toMs)),
    forMs: random.pick([20, 200, 1_000, 4_000]),
    host: random.pick(hosts).name,
  }
}

export function strikeStall(scene: FaultScene, fault: StallFault): void {
  const end = scene.stall(fault.host)
  scene.queue.after(fault.forMs, end)
  scene.atHeal(end)
}
