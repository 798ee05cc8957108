/**
 * Computes the periods in which live servers are partitioned or paused, whose length decides what is guaranteed. It
 * uses only the fault schedule, so that a bug in a core cannot excuse itself.
 */
import { simulatedTiming } from '../simulated-timing.js'
import type { Fault } from './fault.js'

export interface Partition {
  readonly fromMs: number
  readonly toMs: number
}

/**
 * How long a partition's effects outlast it. Frames wait for a retransmission, and a blocked connection attempt is
 * retried only a second later, so a poll that began during the partition may still miss the root.
 */
const partitionAftermathMs = simulatedTiming.attachTimeoutMs
/** An upper bound on a frame's delay on a link that no fault has slowed: a latency of 20 ms, plus jitter. */
const slowestFrameMs = 80
/** Partitions this close together count as one, since servers cannot reattach in between. */
const healingMs = 500

export function partitionOf(fault: Fault, servers: ReadonlySet<string>): Partition | undefined {
  const fromMs = fault.atMs
  switch (fault.kind) {
    case 'calendar':
      return fault.sleepsMs > 0 ? { fromMs, toMs: fromMs + fault.sleepsMs } : undefined
    case 'pause':
      return { fromMs, toMs: fromMs + fault.forMs }
    case 'partition':
      if (!separatesServers(fault.side, fault.against, servers)) return undefined
      return { fromMs, toMs: fromMs + fault.forMs + partitionAftermathMs }
    case 'cut':
      if (fault.from.every((other) => other === 'clock')) return undefined
      return { fromMs, toMs: fromMs + fault.forMs + partitionAftermathMs }
    case 'flap':
      return { fromMs, toMs: fromMs + fault.times * (fault.downMs + fault.upMs) + partitionAftermathMs }
    case 'link-reset':
      return { fromMs, toMs: fromMs + partitionAftermathMs }
    case 'slow':
      return { fromMs, toMs: fromMs + fault.forMs + fault.factor * slowestFrameMs }
    default:
      return undefined
  }
}

/** The periods with a partition, in order and merged where they overlap. */
export function partitionsOf(faults: readonly Fault[], servers: ReadonlySet<string>): Partition[] {
  const stretches: { fromMs: number; toMs: number }[] = []
  for (const fault of [...faults].sort((a, b) => a.atMs - b.atMs)) {
    const partition = partitionOf(fault, servers)
    if (partition === undefined) continue
    const before = stretches.at(-1)
    if (before !== undefined && partition.fromMs <= before.toMs + healingMs)
      before.toMs = Math.max(before.toMs, partition.toMs)
    else stretches.push({ ...partition })
  }
  return stretches
}

/** Removes the faults that would make a partition last longer than `longestMs`. */
export function withBriefPartitions(
  faults: readonly Fault[],
  servers: ReadonlySet<string>,
  longestMs: number,
): Fault[] {
  const kept: Fault[] = []
  for (const fault of faults) {
    const isTooLong =
      partitionOf(fault, servers) !== undefined &&
      partitionsOf([...kept, fault], servers).some(({ fromMs, toMs }) => toMs - fromMs > longestMs)
    if (!isTooLong) kept.push(fault)
  }
  return kept
}

/** Whether a partition separates any two servers, and not only clients or the clock. */
function separatesServers(
  side: readonly string[],
  against: readonly string[] | undefined,
  servers: ReadonlySet<string>,
): boolean {
  const inside = new Set(side)
  const isOpposite = (name: string): boolean => against?.includes(name) ?? !inside.has(name)
  const here = [...servers].filter((name) => inside.has(name))
  return here.some((name) => [...servers].some((other) => other !== name && isOpposite(other)))
}
