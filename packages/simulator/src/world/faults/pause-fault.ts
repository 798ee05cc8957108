/** SIGSTOP, and SIGCONT a while later: the process wakes up with stale knowledge. */
import type { Random } from '@jwp/protocol'
import type { FaultContext, FaultScene } from './fault-scene.js'
import { drawTarget, type Target } from './target.js'

export interface PauseFault {
  readonly kind: 'pause'
  readonly atMs: number
  readonly forMs: number
  readonly target: Target
}

const durationsMs = {
  brief: [50, 300, 600, 1_000],
  any: [50, 300, 600, 1_500, 4_000],
  long: [600, 1_500, 4_000, 15_000],
} as const

export function drawPauses(random: Random, context: FaultContext): PauseFault[] {
  const names = context.servers.map((server) => server.name)
  if (random.chance(0.25)) return drawRollingPauses(random, context, names)
  return Array.from({ length: random.below(4) }, () => ({
    kind: 'pause',
    atMs: Math.floor(random.between(context.fromMs, context.toMs)),
    forMs: random.pick(durationsMs[context.partitions]),
    target: drawTarget(random, names),
  }))
}

/** One server after the other, as when each machine of a cluster is updated in its turn. */
function drawRollingPauses(random: Random, context: FaultContext, names: readonly string[]): PauseFault[] {
  const forMs = random.pick(durationsMs[context.partitions])
  const everyMs = forMs + random.pick([-200, 20, 600, 1_200])
  const fromMs = Math.floor(random.between(context.fromMs, (context.fromMs + context.toMs) / 2))
  return names.map((name, k) => ({
    kind: 'pause',
    atMs: fromMs + k * Math.max(50, everyMs),
    forMs,
    target: { part: 'named', name },
  }))
}

export function strikePause(scene: FaultScene, fault: PauseFault): void {
  const server = scene.find(fault.target)
  if (server === undefined) return
  server.pause()
  scene.queue.after(fault.forMs, () => server.resume())
  scene.atHeal(() => server.resume())
}
