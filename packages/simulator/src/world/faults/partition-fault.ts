/**
 * A partition silently blocks traffic between two sets of hosts, in one or both directions. Partitions combine into any
 * shape: two with disjoint sides make three groups.
 */
import type { Random } from '@jwp/protocol'
import type { FaultContext, FaultScene } from './fault-scene.js'

export interface PartitionFault {
  readonly kind: 'partition'
  readonly atMs: number
  readonly forMs: number
  /** The hosts on one side, which may include clients. */
  readonly side: readonly string[]
  /** Hosts on the other side. Absent: all that are not on this one, the clock too. */
  readonly against?: readonly string[]
  readonly direction: 'both' | 'out' | 'in'
}

type Cut = Omit<PartitionFault, 'kind' | 'atMs' | 'forMs'>

/** Partition durations: below the heartbeat timeout, around it, and beyond every grace period. */
const durationsMs = {
  brief: [50, 100, 400, 600, 750],
  any: [100, 400, 1_000, 4_000],
  long: [1_000, 4_000, 12_000, 25_000],
} as const

export function drawPartitions(random: Random, context: FaultContext): PartitionFault[] {
  const partitions: PartitionFault[] = []
  for (let k = random.below(4); k > 0; k--) {
    const atMs = Math.floor(random.between(context.fromMs, context.toMs))
    const forMs = random.pick(durationsMs[context.partitions])
    for (const cut of drawCuts(random, context)) partitions.push({ kind: 'partition', atMs, forMs, ...cut })
  }
  return partitions
}

function drawCuts(random: Random, context: FaultContext): Cut[] {
  const servers = context.servers.map((server) => server.name)
  const hosts = [...servers, ...context.clients.map((client) => client.name)]
  const direction = random.chance(0.7) ? 'both' : random.pick(['out', 'in'] as const)
  switch (random.below(5)) {
    case 0: {
      // A multi-way partition. The hosts that join none of these groups form one more.
      const groups: string[][] = Array.from({ length: 2 + random.below(3) }, () => [])
      for (const host of hosts) random.pick([...groups, []]).push(host)
      return groups.filter((side) => side.length > 0).map((side) => ({ side, direction: 'both' }))
    }
    case 1:
      // One server receives nothing from one other, and all others reach both.
      return [{ side: [random.pick(servers)], against: [random.pick(servers)], direction }]
    case 2:
      // All servers lose the clock.
      return [{ side: ['clock'], direction }]
    default: {
      const share = random.next()
      return [{ side: hosts.filter(() => random.chance(share)), direction }]
    }
  }
}

export function strikePartition(scene: FaultScene, fault: PartitionFault): void {
  const side = new Set(fault.side)
  const against = fault.against === undefined ? undefined : new Set(fault.against)
  const isOpposite = (host: string): boolean => (against === undefined ? !side.has(host) : against.has(host))
  const heal = scene.network.cut((from, to) => {
    const isOut = side.has(from) && isOpposite(to)
    const isIn = side.has(to) && isOpposite(from)
    return fault.direction === 'both' ? isOut || isIn : fault.direction === 'out' ? isOut : isIn
  })
  scene.queue.after(fault.forMs, heal)
  scene.atHeal(heal)
}
