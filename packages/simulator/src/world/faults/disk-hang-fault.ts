/** A server's disk completes no write for a while, and reports no error. The process keeps running. */
import { Random } from '@jwp/protocol'
import type { FaultContext, FaultScene } from './fault-scene.js'
import { drawTarget, type Target } from './target.js'

export interface DiskHangFault {
  readonly kind: 'disk-hang'
  readonly atMs: number
  readonly forMs: number
  readonly target: Target
}

/** Uses its own random generator, so that the rest of a seed's plan does not depend on it. */
export function drawDiskHangs(seed: number, { servers, fromMs, toMs }: FaultContext): DiskHangFault[] {
  const random = new Random(Math.imul(seed, 0x85ebca6b) ^ 0xd15c)
  const names = servers.map(({ name }) => name)
  return Array.from({ length: random.pick([0, 0, 0, 1, 1, 2]) }, () => ({
    kind: 'disk-hang',
    atMs: Math.floor(random.between(fromMs, (fromMs + toMs) / 2)),
    forMs: random.pick([1_000, 3_000, 20_000]),
    target: drawTarget(random, names),
  }))
}

export function strikeDiskHang(scene: FaultScene, fault: DiskHangFault): void {
  const disk = scene.find(fault.target)?.options.disk
  if (disk === undefined) return
  disk.hang()
  scene.queue.after(fault.forMs, () => disk.resume())
  scene.atHeal(() => disk.resume())
}
