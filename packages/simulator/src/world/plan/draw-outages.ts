/**
 * Plans for the liveness checker: a LAN with the product's default timers, a probe client at each server, and faults
 * that outlast the documented bounds. Many follow right after an earlier fault, or overlap with it.
 */
import { Random } from '@jwp/protocol'
import { defaultTiming } from '@jwp/server/core'
import type { CutFault } from '../faults/cut-fault.js'
import type { Fault } from '../faults/fault.js'
import { drawTarget, type Target } from '../faults/target.js'
import type { ClientPlan, ServerPlan, WorldPlan } from './world-plan.js'

const root: Target = { part: 'root' }
const named = (names: readonly string[]): Target[] => names.map((name) => ({ part: 'named', name }))
/** The time of the first fault, by which the cluster has formed. */
const firstFaultMs = 4_000
/**
 * The duration of a long outage. It exceeds every time limit for recovery, so servers must resume service while the
 * fault lasts.
 */
const longMs = 16_500

export function drawOutages(seed: number, isStrict: boolean): WorldPlan {
  const random = new Random(Math.imul(seed, 0x9e3779b1) ^ 0x07a6e)
  const names = Array.from({ length: 3 + random.below(4) }, (_, k) => `s${k}`)
  const isStar = random.chance(0.7)
  const servers = names.map((name, k): ServerPlan => {
    const remote = k === 0 ? undefined : names[isStar ? 0 : random.below(k)]
    return { name, remote, startAtMs: 100 * k, skewMs: 0, disk: true }
  })
  const faults: Fault[] = []
  let atMs = firstFaultMs
  for (let earlier = random.below(3); earlier > 0; earlier--) {
    const forMs = Math.floor(random.pick([600, 1_500, 4_000, 7_000, longMs]) * random.between(1, 1.3))
    faults.push(...drawOutage(random, names, atMs, forMs))
    atMs += random.chance(0.25) ? random.below(forMs) : forMs + random.pick([100, 500, 1_000, 2_000])
  }
  // In some runs the root is isolated, and its successor fails while round-trip estimates are still inflated by that
  // partition.
  const isRepeated = faults.length === 0 && random.chance(0.4)
  if (isRepeated) {
    const forMs = Math.floor(random.between(3_000, 9_000))
    faults.push({
      kind: 'cut',
      atMs,
      forMs,
      target: root,
      from: [...named(names), 'clock'],
      direction: 'both',
    })
    atMs += forMs + 1_100
    faults.push({ kind: 'cut', atMs, forMs: longMs, target: root, from: named(names), direction: 'both' })
  } else faults.push(...drawOutage(random, names, atMs, longMs))
  // An earlier crash may outlast the last outage, and its restart must still happen.
  const endMs = Math.max(atMs + longMs, ...faults.map((fault) => fault.atMs))
  const client = { startAtMs: 1_000, ackLevel: 'logged', publishEveryMs: isRepeated ? 100 : 400 } as const
  const probes = names.map((name, k): ClientPlan => {
    return { ...client, name: `p${k}`, program: 'plain', servers: [name], isProbe: true }
  })
  return {
    seed,
    servers,
    ...(isStrict && { minInSync: random.pick([1, 2, 2, 2, 3, 3]) }),
    clients: [...probes, { ...client, name: 'c0', program: 'library', servers: names }],
    faults: faults.sort((a, b) => a.atMs - b.atMs),
    network: {
      latencyMs: [0.2, random.pick([1, 3])],
      jitter: random.pick([0.2, 1]),
      hasProxies: random.chance(0.5),
    },
    maxChildren: random.pick([2, 3, 8, 8]),
    timing: defaultTiming,
    codec: random.chance(0.1),
    // Some strict-mode simulations continue long after the last fault, to check that the set of in-sync servers regains
    // its size.
    harmMs: endMs + (isStrict && random.chance(0.3) ? longMs : 100),
    healWithinMs: 30_000,
  }
}

function drawOutage(random: Random, names: readonly string[], atMs: number, forMs: number): Fault[] {
  const all = named(names)
  const heir: Target = { part: 'heir', place: random.below(4) }
  const victim = random.chance(0.7) ? root : drawTarget(random, names)
  const some = <Item>(items: readonly Item[], share: number): Item[] =>
    items.filter(() => random.chance(share))
  const cut = (target: Target, from: CutFault['from']): Fault => {
    const direction = random.pick(['both', 'both', 'both', 'in', 'out'] as const)
    return { kind: 'cut', atMs, forMs, target, from, direction }
  }
  const pause = (target: Target): Fault => ({ kind: 'pause', atMs, forMs, target })
  const hang = (target: Target): Fault => ({ kind: 'disk-hang', atMs, forMs, target })
  const crash = (target: Target): Fault[] => [
    { kind: 'crash', atMs, target },
    { kind: 'restart', atMs: atMs + forMs, order: 0 },
  ]
  const shapes: (() => Fault[])[] = [
    () => [pause(victim)],
    () => [pause(root), pause(heir)],
    () => [hang(victim)],
    () => [hang(heir), random.pick([hang(victim), pause(root), cut(root, ['clock'])])],
    () => crash(victim),
    () => [cut(victim, [...all, 'clock'])],
    () => [cut(victim, all)],
    () => [cut(root, [heir])],
    () => [cut(root, some(all, 0.7))],
    () => [cut(root, ['clock', heir, ...some(all, 0.2)])],
    () => [cut(root, ['clock']), ...(random.chance(0.5) ? [pause(heir)] : crash(heir))],
    () => [{ kind: 'clock-pause', atMs, forMs }, pause(victim)],
    // Any link may fail.
    () => all.map((target, k) => cut(target, some([...all.slice(0, k), 'clock' as const], 0.4))),
  ]
  return random.pick(shapes)()
}
