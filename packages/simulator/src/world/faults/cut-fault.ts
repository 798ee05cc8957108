/** A partial partition by role: one server loses its links to some servers or the clock, and keeps all others. */
import type { FaultScene } from './fault-scene.js'
import { strikePartition, type PartitionFault } from './partition-fault.js'
import { describeTarget, type Target } from './target.js'

export interface CutFault extends Pick<PartitionFault, 'atMs' | 'direction' | 'forMs'> {
  readonly kind: 'cut'
  readonly target: Target
  readonly from: readonly (Target | 'clock')[]
}

export function strikeCut(scene: FaultScene, { target, from, ...timing }: CutFault): void {
  const host = scene.find(target)?.host
  if (host === undefined) return
  const against = from
    .flatMap((other) => (other === 'clock' ? scene.clock : scene.find(other))?.host ?? [])
    .filter((other) => other !== host)
  scene.say(`${host} is cut from ${against.join(' ')}`)
  strikePartition(scene, { ...timing, kind: 'partition', side: [host], against })
}

export function describeCut({ target, from, direction, forMs }: CutFault): string {
  const others = from.map((other) => (other === 'clock' ? other : describeTarget(other))).join(', ')
  return `cut ${describeTarget(target)} from ${others} (${direction}) for ${forMs}ms`
}
