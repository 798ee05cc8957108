/**
 * Generates publish bursts with a fault in the middle, to test the optimisations for high load. The fault splits
 * batches of entries, makes the timestamps that the root has fetched in advance stale, or loses acknowledgements and
 * progress reports that ride on other messages.
 */
import type { Random } from '@jwp/protocol'
import type { Limits } from '@jwp/server/core'
import type { Fault } from './fault.js'
import type { FaultContext } from './fault-scene.js'
import { drawTarget, type Target } from './target.js'

/** @param isHarsh whether to include pauses, partitions and suspended machines */
export function drawRushes(random: Random, context: FaultContext, isHarsh: boolean): Fault[] {
  const clients = context.clients.filter(({ publishEveryMs }) => publishEveryMs !== undefined)
  if (clients.length === 0) return []
  const names = context.servers.map(({ name }) => name)
  const faults: Fault[] = []
  for (let k = 1 + random.below(3); k > 0; k--) {
    const atMs = Math.floor(random.between(context.fromMs, context.toMs))
    const times = random.pick([1, 5, 20, 40])
    const everyMs = random.pick([1, 3, 10])
    const atOnce = times > 10 ? random.pick([1, 3]) : random.pick([5, 20, 60])
    faults.push({ kind: 'rush', atMs, client: random.pick(clients).name, times, atOnce, everyMs })
    const strikesMs = (): number => Math.floor(atMs + random.between(0, times * everyMs + 120))
    for (let s = random.below(3); s > 0; s--) faults.push(...drawStrike(random, strikesMs(), names, isHarsh))
  }
  return faults
}

/** Draws a fault to inject during a burst, usually at the root. */
function drawStrike(random: Random, atMs: number, names: readonly string[], isHarsh: boolean): Fault[] {
  const target: Target = random.chance(0.6) ? { part: 'root' } : drawTarget(random, names)
  switch (random.below(isHarsh ? 8 : 4)) {
    case 0:
      return [{ kind: 'crash', atMs, target }]
    case 1:
      return [
        { kind: 'clock-crash', atMs },
        {
          kind: 'clock-start',
          atMs: atMs + random.pick([1, 3, 20, 300]),
          skewMs: random.pick([0, -3_000, 2_000]),
        },
      ]
    case 2:
    case 3:
      return [{ kind: 'link-reset', atMs, target: drawTarget(random, names) }]
    case 4:
      return [{ kind: 'pause', atMs, forMs: random.pick([4, 8, 30, 100]), target }]
    case 5:
    case 6: {
      // Usually isolate the initial root. It then keeps logging a burst of messages of which its children have only the
      // first part.
      const side = [random.chance(0.6) ? names[0]! : random.pick(names)]
      return [{ kind: 'partition', atMs, forMs: random.pick([400, 750, 2_000]), side, direction: 'both' }]
    }
    default:
      return [{ kind: 'calendar', atMs, byMs: 0, sleepsMs: random.pick([8, 50, 200]), target }]
  }
}

/** Picks small limits for replication messages and the log's size, so that the batches of a publish burst get split. */
export function drawRushLimits(random: Random): Partial<Limits> {
  return {
    batchEntries: random.pick([2, 3, 7, 1_000]),
    ...(random.chance(0.5) ? { retentionBytes: random.pick([4_000, 20_000]) } : {}),
  }
}
