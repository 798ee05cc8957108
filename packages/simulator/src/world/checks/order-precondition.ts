/**
 * Decides when total order is guaranteed (docs/reference/partitions.md): no long partition separates live servers, the
 * root or one of its in-sync children survives each burst of crashes, and no further server crashes during an election.
 * A single server may pause for any length of time. Each violation suspends the guarantee for a limited period.
 */
import type { LogIndex } from '@jwp/protocol'
import type { ServerEvent } from '@jwp/server/core'
import { partitionOf, partitionsOf, type Partition } from '../faults/partitions.js'
import { highLatencyMs } from '../plan/draw-links.js'
import type { Observer } from '../observers.js'
import type { ServerProcess } from '../processes/server-process.js'
import { longestPartitionMs, simulatedTiming } from '../simulated-timing.js'
import type { World } from '../world.js'

export type OrderPromise =
  | 'holds'
  | 'in-sync children died'
  | 'crash inside an election'
  | 'partitioned too long'
  | 'two trees founded'

/** An election that overlaps a partition finishes within this time. */
const electionMs = 2_000

/** A server that was not an in-sync child of the lost root waits up to three grace periods before it takes over. */
const takeoverMs = 3 * simulatedTiming.graceMs + electionMs
/**
 * The round trips that an election may take: four for the heartbeat timeout, and four for each of the two polls of the
 * other servers.
 */
const roundTripsPerElection = 12

type Cause = Exclude<OrderPromise, 'holds'>

/** A period in which the log may fork. */
interface Suspension extends Partition {
  readonly cause: Cause
}

export const orderExcuses: Readonly<Record<Cause, string>> = {
  'in-sync children died': 'the root died with all its in-sync children',
  'crash inside an election': 'a server crashed during an election',
  'partitioned too long': 'a partition outlasted the bound for total order',
  'two trees founded': 'a server without a reachable parent founded a second cluster',
}

export class OrderPrecondition implements Observer {
  readonly #world: () => World
  /** The surviving in-sync children of the lost root. Empty while no election is running. */
  #electors: ServerProcess[] = []
  /** For each new root that died during the election: its surviving in-sync children. */
  #briefInSync: ServerProcess[][] = []
  readonly #inSyncDeathsMs: number[] = []
  /** Start times, on each server's own clock. */
  readonly #startedMs = new Map<ServerProcess, number>()
  readonly #endsMs: number[] = []
  readonly #crashesInElectionMs: number[] = []
  /**
   * How many servers found no peer and started a cluster with an empty log. No order is guaranteed between such
   * clusters.
   */
  #founded = 0

  constructor(world: () => World) {
    this.#world = world
  }

  serverStarted(server: ServerProcess): void {
    this.#startedMs.set(server, server.nowMs)
  }

  serverReports(server: ServerProcess, event: ServerEvent): void {
    // A server that is shutting down cannot take over, so the election treats it as dead.
    if (event.event === 'leaving' && this.#electors.length > 0) this.#lostElector(server)
    // Nor can it become root again, so its stepping down is as final as its end.
    if (event.event === 'stepping-down' && server.core.status().leaving) this.#lostRoot(server)
    if (event.event === 'became-root' && server.core.inspect().lineage.length === 1 && this.#mayFound(server))
      this.#founded++
    // An election is over when no server looks for a parent any more; checked when one finds a parent.
    if (this.#electors.length === 0 || (event.event !== 'became-child' && event.event !== 'became-root'))
      return
    const roles = this.#world()
      .alive()
      .map((server) => server.core.inspect().role)
    // Without a root, the server has attached to the dead one, whose children have yet to notice the crash.
    if (roles.includes('orphan') || !roles.includes('root')) return
    this.#electors = []
    this.#briefInSync = []
  }

  serverEnded(server: ServerProcess): void {
    const alive = this.#world().alive()
    this.#endsMs.push(this.#world().elapsedMs)
    // A new root may append entries and die with all its in-sync children before the last orphan has reattached.
    const newInSync = server.core.inspect().role === 'root' ? heirsOf(server, alive) : undefined
    this.#briefInSync = this.#briefInSync.map((inSync) => inSync.filter((heir) => heir !== server))
    if (this.#electors.length > 0) {
      if (newInSync !== undefined) this.#briefInSync.push(newInSync)
      if (this.#briefInSync.some((inSync) => inSync.length === 0)) this.#inSyncDied()
      this.#crashedInElection()
      this.#lostElector(server)
      return
    }
    const { role } = server.core.inspect()
    if (role !== 'root') {
      if (role === 'orphan') this.#crashedInElection()
      return
    }
    // The root's death counts as a crash during an election if another server is already a root, or has lost its parent
    // and may become one.
    const isAway = (other: ServerProcess): boolean => {
      const { role: otherRole, lastIndex } = other.core.inspect()
      return otherRole === 'root' || (otherRole === 'orphan' && lastIndex > 0)
    }
    if (alive.some(isAway)) this.#crashedInElection()
    this.#lostRoot(server)
  }

  /** Whether a root and all its in-sync children have died, or in strict mode all members, for good. */
  get hasCoreDied(): boolean {
    const { plan, shelf } = this.#world()
    return plan.minInSync === undefined ? this.#inSyncDeathsMs.length > 0 : shelf.takeoversMs.length > 0
  }

  /** Whether a second cluster was founded independently of the first. */
  get isFoundedApart(): boolean {
    return this.#founded > 1
  }

  /** Whether total order was guaranteed throughout the run so far, or else the main reason why not. */
  promise(): OrderPromise {
    const { minInSync, recordHome } = this.#world().plan
    if (recordHome !== undefined && this.isFoundedApart) return 'two trees founded'
    if (minInSync !== undefined) return this.hasCoreDied ? 'in-sync children died' : 'holds'
    const cause = this.#suspensions()[0]?.cause ?? 'holds'
    return this.isFoundedApart && cause !== 'partitioned too long' ? 'two trees founded' : cause
  }

  /** Why two servers may have applied different entries at this index, one at `fromMs` and the other at `toMs`. */
  excuseForFork(index: LogIndex, fromMs: number, toMs: number): string | undefined {
    const { plan, shelf, queue, elapsedMs } = this.#world()
    if (plan.minInSync !== undefined && plan.recordHome === undefined) return undefined
    if (index === 1 && this.isFoundedApart) return orderExcuses['two trees founded']
    if (plan.recordHome !== undefined) {
      const takeoversMs = shelf.takeoversMs.map((atMs) => atMs - queue.nowMs + elapsedMs)
      return takeoversMs.some((atMs) => atMs <= toMs && atMs + takeoverMs >= fromMs)
        ? orderExcuses['in-sync children died']
        : undefined
    }
    const suspension = this.#suspensions().find(
      (each) => each.fromMs <= toMs && each.toMs >= fromMs && !this.#isBriefOutage(each.fromMs),
    )
    return suspension && orderExcuses[suspension.cause]
  }

  #suspensions(): Suspension[] {
    const { plan, servers } = this.#world()
    const partitions = partitionsOf(plan.faults, new Set(servers.map((server) => server.host)))
    // On high-latency links, any partition may break total order, and for longer: frames in flight at its end prolong
    // it, and all timeouts grow with the latency.
    const isFar = plan.network.latencyMs[1] > highLatencyMs
    const slownessMs = isFar ? roundTripsPerElection * 2 * plan.network.latencyMs[1] : 0
    const suspend = (cause: Cause, fromMs: number, toMs: number): Suspension => ({
      cause,
      fromMs,
      toMs: toMs + slownessMs,
    })
    return [
      ...partitions
        .filter((each) => isFar || (each.toMs - each.fromMs > longestPartitionMs && !this.#isLonePause(each)))
        .map(({ fromMs, toMs }) => suspend('partitioned too long', fromMs, toMs + electionMs)),
      ...this.#inSyncDeathsMs.map((atMs) => suspend('in-sync children died', atMs, atMs + takeoverMs)),
      // Tolerate a diverging log after a crash during an election only if there was a partition around that time. This
      // is stricter than the documented guarantee, but crashes alone have never been seen to break the order.
      ...this.#crashesInElectionMs
        .filter((atMs) => partitions.some((partition) => isNear(atMs, partition)))
        .map((atMs) => suspend('crash inside an election', atMs, atMs + takeoverMs)),
    ]
  }

  /** All servers lost power at this time and returned within the grace period, with no other fault around it. */
  #isBriefOutage(atMs: number): boolean {
    const { plan, servers, queue, elapsedMs } = this.#world()
    const hosts = new Set(servers.map(({ host }) => host))
    const outage = { fromMs: atMs, toMs: atMs + simulatedTiming.graceMs }
    const blackouts = plan.faults
      .filter((fault) => fault.kind === 'blackout')
      .filter((fault) => fault.atMs <= atMs)
    const ended = servers.filter(({ endedAtMs }) => endedAtMs === atMs + queue.nowMs - elapsedMs)
    return (
      blackouts.length > 0 &&
      blackouts.every(({ backAfterMs }) => Math.max(...backAfterMs) < simulatedTiming.graceMs) &&
      ended.length === hosts.size &&
      ended.every(({ continuedBy, options }) => continuedBy?.options.address.host === options.address.host) &&
      this.#endsMs.every((endMs) => endMs === atMs || !isNear(endMs, outage)) &&
      !partitionsOf(plan.faults, hosts).some(
        (partition) => isNear(outage.fromMs, partition) || isNear(outage.toMs, partition),
      )
    )
  }

  /**
   * Whether the server may found a new cluster. If it has a configured parent, it must first wait `freshAloneMs` for
   * it.
   */
  #mayFound(server: ServerProcess): boolean {
    const { remote, timing } = server.options
    return remote === undefined || server.nowMs - (this.#startedMs.get(server) ?? 0) >= timing.freshAloneMs
  }

  #inSyncDied(): void {
    this.#inSyncDeathsMs.push(this.#world().elapsedMs)
  }

  /** Whether this is a pause of one server, with no other server fault shortly before, during or after it. */
  #isLonePause(partition: Partition): boolean {
    const { plan, servers } = this.#world()
    const hosts = new Set(servers.map((server) => server.host))
    const near = plan.faults.filter((fault) => {
      const { fromMs, toMs } = partitionOf(fault, hosts) ?? { fromMs: fault.atMs, toMs: fault.atMs }
      const isOfServers =
        partitionOf(fault, hosts) !== undefined || fault.kind === 'drain' || fault.kind === 'stall'
      return isOfServers && fromMs < partition.toMs + electionMs && toMs > partition.fromMs - electionMs
    })
    const isPause = near.length === 1 && (near[0]!.kind === 'pause' || near[0]!.kind === 'calendar')
    return isPause && !this.#endsMs.some((atMs) => isNear(atMs, partition))
  }

  #lostRoot(root: ServerProcess): void {
    this.#electors = heirsOf(root, this.#world().alive())
    if (this.#electors.length === 0) this.#inSyncDied()
  }

  #lostElector(server: ServerProcess): void {
    this.#electors = this.#electors.filter((elector) => elector !== server)
    if (this.#electors.length === 0) this.#inSyncDied()
  }

  #crashedInElection(): void {
    this.#crashesInElectionMs.push(this.#world().elapsedMs)
  }
}

function isNear(atMs: number, { fromMs, toMs }: Partition): boolean {
  return atMs > fromMs - electionMs && atMs < toMs + electionMs
}

function heirsOf(root: ServerProcess, alive: readonly ServerProcess[]): ServerProcess[] {
  const heirs = new Set(root.core.status().succession.map((heir) => heir.id))
  return alive.filter((other) => heirs.has(other.id))
}
