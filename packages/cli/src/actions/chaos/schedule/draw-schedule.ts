/**
 * Generates the initial tree and the fault schedule from a seed. The same seed and options always give the same
 * schedule, although the processes' reactions are not deterministic.
 */
import { Random } from '@jwp/protocol'
import { drawDrills } from './drills.js'
import {
  drillFamilies,
  durationOf,
  endsServers,
  isPartition,
  replicatedClockCount,
  type ClockTarget,
  type DrillFamily,
  type Fault,
  type FaultFamily,
  type Round,
  type Target,
  type Direction,
} from './fault.js'

export interface ScheduleOptions {
  readonly seed: number
  readonly seconds: number
  readonly servers: number
  readonly families: readonly (DrillFamily | FaultFamily)[]
  /** Whether servers persist their data, which allows killing all of them at once. */
  readonly data: boolean
  /** False for the available mode. Otherwise the cluster is strict. */
  readonly strict?: boolean | undefined
  /** Whether the run has three clocks replicated through etcd. */
  readonly hasSeveralClocks: boolean
}

export interface Schedule {
  readonly names: readonly string[]
  /** Index of each server's initial parent, or undefined for the root. */
  readonly parents: readonly (number | undefined)[]
  readonly rounds: readonly Round[]
}

/**
 * Longest pause or partition that servers never detect. Even with one heartbeat interval (0.25 s) added, it is shorter
 * than the heartbeat timeout (1 s).
 */
export const unnoticedMs = 700

const mostChildrenAtStart = 3

export function drawSchedule(options: ScheduleOptions): Schedule {
  const random = new Random(options.seed)
  const names = Array.from({ length: options.servers }, (_, at) => nameOf(at))
  const parents = drawParents(random, options.servers)
  const rounds: Round[] = []
  const families = options.families.filter((family) => !isDrill(family))
  const drills: Omit<Round, 'atMs'>[] = []
  let atMs = 500
  while (atMs < options.seconds * 1_000) {
    if (drills.length === 0)
      drills.push(...options.families.filter(isDrill).flatMap((family) => drawDrills(random, family)))
    // Scripted fault scenarios (drills) run in a fixed order. If random faults are enabled too, the two alternate.
    const drill = families.length === 0 || rounds.length % 2 === 1 ? drills.shift() : undefined
    const strikes = drill?.strikes ?? drawStrikes(random, names, families, options)
    rounds.push({ ...drill, atMs, strikes })
    const endMs = Math.max(...strikes.map(({ afterMs, fault }) => afterMs + durationOf(fault)))
    atMs += Math.round(endMs + random.between(500, 2_500))
  }
  return { names, parents, rounds }
}

const isDrill = (family: string): family is DrillFamily => drillFamilies.some((each) => each === family)

/** Server names run from a to z, then a1 to z1, and so on. */
const nameOf = (at: number): string =>
  String.fromCharCode(97 + (at % 26)) + (at < 26 ? '' : String(Math.floor(at / 26)))

function drawParents(random: Random, count: number): (number | undefined)[] {
  const parents: (number | undefined)[] = [undefined]
  for (let at = 1; at < count; at++) {
    const open = Array.from({ length: at }, (_, place) => place).filter(
      (place) => parents.filter((parent) => parent === place).length < mostChildrenAtStart,
    )
    parents.push(random.pick(open))
  }
  return parents
}

function drawStrikes(
  random: Random,
  names: readonly string[],
  families: readonly FaultFamily[],
  options: ScheduleOptions,
): Round['strikes'] {
  if (options.data && families.includes('kill') && random.chance(0.12)) {
    return [{ afterMs: 0, fault: { kind: 'blackout', backAfterMs: whole(random, 100, 1_500) } }]
  }
  const count = random.chance(0.65) ? 1 : random.chance(0.8) ? 2 : 3
  const strikes: { afterMs: number; fault: Fault }[] = []
  for (let drawn = 0; drawn < count; drawn++) {
    const fault = drawFault(random, names, random.pick(families), options.hasSeveralClocks)
    const afterMs = drawn === 0 ? 0 : random.chance(0.3) ? 0 : whole(random, 0, 900)
    if (isFair([...strikes.map((strike) => strike.fault), fault], options)) strikes.push({ afterMs, fault })
  }
  return strikes.sort((a, b) => a.afterMs - b.afterMs)
}

/** Whether the guarantees hold if these faults share a round. */
function isFair(faults: readonly Fault[], { strict, data }: ScheduleOptions): boolean {
  if (strict === false) return isFairWhenAvailable(faults)
  // Without disks, one member must survive. A round spares the last of those that it began with, but a third fault
  // could make the two servers that it stops the only members.
  return data || faults.length <= 2 || faults.filter(endsServers).length <= 1
}

/**
 * A server isolated for long becomes root of its own tree and holds the only copy of its new entries. Killing it may
 * lose them, as documented, so no server is stopped in a round with a long partition.
 */
function isFairWhenAvailable(faults: readonly Fault[]): boolean {
  const partitions = faults.filter(isPartition)
  const longestMs = partitions.reduce((sum, fault) => sum + durationOf(fault), 0)
  return !faults.some(endsServers) || longestMs <= 1_500
}

function drawFault(
  random: Random,
  names: readonly string[],
  family: FaultFamily,
  hasSeveralClocks: boolean,
): Fault {
  const target = drawTarget(random, names)
  switch (family) {
    case 'kill':
      return { kind: 'kill', target, backAfterMs: whole(random, 200, 3_000) }
    case 'restart':
      return { kind: 'restart', target }
    case 'pause':
      return { kind: 'pause', target, forMs: drawLengthMs(random) }
    case 'clock':
      return {
        kind: 'clock',
        how: random.pick(['kill', 'pause', 'cut'] as const),
        forMs: whole(random, 50, 3_000),
        ...(hasSeveralClocks && { whom: drawClock(random) }),
      }
    case 'cut':
      return drawCut(random, names, target)
  }
}

/** Picks a clock to fault. It favours the leader, because followers issue no timestamps. */
function drawClock(random: Random): ClockTarget {
  if (random.chance(0.5)) return 'leader'
  return random.chance(0.5) ? 'etcd' : random.below(replicatedClockCount)
}

function drawCut(random: Random, names: readonly string[], target: Target): Fault {
  const forMs = drawLengthMs(random)
  const way: Direction = random.pick(['both', 'both', 'deaf', 'mute'])
  const shape = random.next()
  if (shape < 0.3) return { kind: 'cut-off', target, way, forMs }
  if (shape < 0.55)
    return { kind: 'cut-pair', target, other: random.pick(othersOf(target, names)), way, forMs }
  if (shape < 0.75 && names.length > 1) {
    const side = names.filter(() => random.chance(0.5))
    // A partition needs at least one server on each side.
    const fair = side.length > 0 && side.length < names.length ? side : [random.pick(names)]
    return { kind: 'cut-apart', side: fair, forMs }
  }
  return shape < 0.9 ? { kind: 'cut-clients', target, forMs } : { kind: 'hang-up', target }
}

/**
 * Picks a fault duration from three ranges: too short to detect, around the longest outage that preserves total order,
 * or long enough to split the tree.
 */
function drawLengthMs(random: Random): number {
  const draw = random.next()
  if (draw < 0.4) return whole(random, 100, unnoticedMs)
  return draw < 0.75 ? whole(random, 1_000, 2_000) : whole(random, 2_000, 6_000)
}

function drawTarget(random: Random, names: readonly string[]): Target {
  if (random.chance(0.3)) return { role: 'root' }
  return random.chance(0.15) ? { role: 'heir' } : { server: random.pick(names) }
}

const othersOf = (target: Target, names: readonly string[]): readonly string[] =>
  names.filter((name) => !('server' in target) || name !== target.server)

const whole = (random: Random, low: number, high: number): number => Math.round(random.between(low, high))
