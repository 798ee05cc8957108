/**
 * Two clients hold one session: a copy of a client's session token is used at other servers. Across a partition, no
 * server can detect that until the trees merge.
 */
import { Random } from '@jwp/protocol'
import type { FaultContext, FaultScene } from './fault-scene.js'
import type { PartitionFault } from './partition-fault.js'

export interface TwinFault {
  readonly kind: 'twin'
  readonly atMs: number
  /** The client whose session is copied. */
  readonly client: string
  /** The servers that the second client tries, in order. */
  readonly servers: readonly string[]
}

/** Any other fault in the plan. */
interface OtherFault {
  readonly kind: string
}

const isPartition = (fault: OtherFault): fault is PartitionFault => fault.kind === 'partition'

/** The share of runs, in any mix, that get a duplicate session holder. */
const share = 0.15
/** Shorter partitions do not split the tree. */
const shortestPartitionMs = 1_000

/**
 * Uses its own random generator, so that the rest of the plan does not depend on it. If there is a partition, the
 * second client usually connects to the other side.
 */
export function drawTwins(seed: number, context: FaultContext, faults: readonly OtherFault[]): TwinFault[] {
  const random = new Random(seed ^ 0x7215)
  if (!random.chance(share)) return []
  const twins: TwinFault[] = []
  for (let k = 1 + random.below(2); k > 0; k--) {
    const partitions = faults.filter(isPartition).filter((fault) => separatesSession(fault, context))
    twins.push(
      partitions.length > 0 && random.chance(0.8)
        ? drawAcross(random, context, random.pick(partitions))
        : drawAnywhere(random, context),
    )
  }
  return twins
}

function drawAnywhere(random: Random, { clients, servers, fromMs, toMs }: FaultContext): TwinFault {
  const { name } = random.pick(withSessions(clients))
  const names = servers.map((server) => server.name)
  const first = random.pick(names)
  const atMs = Math.floor(random.between(fromMs, toMs))
  return { kind: 'twin', atMs, client: name, servers: beginningWith([first], names) }
}

function drawAcross(random: Random, { clients, servers }: FaultContext, cut: PartitionFault): TwinFault {
  const inside = new Set(cut.side)
  const { name } = random.pick(withSessions(clients).filter((client) => inside.has(client.name)))
  const names = servers.map((server) => server.name)
  const outside = names.filter((server) => !inside.has(server))
  const first = random.pick(outside)
  const atMs = Math.floor(cut.atMs + random.between(0.1, 0.9) * cut.forMs)
  // The servers on the client's own side come last, in case only they survive.
  return { kind: 'twin', atMs, client: name, servers: beginningWith([first, ...outside], names) }
}

const beginningWith = (first: readonly string[], names: readonly string[]): string[] => [
  ...new Set([...first, ...names]),
]

/** Whether the partition separates a server and a client with a session from another server. */
function separatesSession(fault: PartitionFault, { clients, servers }: FaultContext): boolean {
  if (fault.direction !== 'both' || fault.against !== undefined) return false
  const inside = new Set(fault.side)
  return (
    fault.forMs >= shortestPartitionMs &&
    withSessions(clients).some(({ name }) => inside.has(name)) &&
    servers.some(({ name }) => inside.has(name)) &&
    servers.some(({ name }) => !inside.has(name))
  )
}

const withSessions = (clients: FaultContext['clients']): FaultContext['clients'] =>
  clients.filter(({ program }) => program !== 'plain')

export function strikeTwin(scene: FaultScene, fault: TwinFault): void {
  scene.startTwin(`${fault.client}-twin`, fault.client, fault.servers)
}
