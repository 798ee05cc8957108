/**
 * An entry that all live servers have applied is settled. Checks that it keeps its index for as long as one of those
 * servers lives, however long later partitions last. This also holds in runs where total order is not guaranteed.
 */
import { epochAt, type Lineage, type LogIndex } from '@jwp/protocol'
import type { Observer } from '../observers.js'
import type { ServerProcess } from '../processes/server-process.js'
import { simulatedTiming } from '../simulated-timing.js'
import { Checker } from './checker.js'
import type { Fork } from './forks.js'
import type { ShadowLog } from './log-shadow.js'
import { orderExcuses } from './order-precondition.js'

/** How often to sample the entries that all servers have applied: often enough to cover most of them at little cost. */
const lookEveryMs = 200

export class Settled extends Checker implements Observer {
  readonly #entries: ShadowLog['entries'] = []

  get count(): number {
    return this.#entries.length
  }

  watch(): void {
    const { queue } = this.world
    queue.after(lookEveryMs, () => {
      this.#look()
      this.watch()
    })
  }

  /**
   * Entries that no live server has applied are no longer settled, even if a disk or an unapplied log still has them.
   */
  serverEnded(): void {
    let most = 0
    for (const server of this.world.alive()) {
      const { entries, applied } = this.run.shadow.of(server)
      let same = Math.min(applied, this.#entries.length)
      while (same > most && entries[same - 1]?.key !== this.#entries[same - 1]!.key) same--
      most = Math.max(most, same)
    }
    this.#entries.length = Math.min(this.#entries.length, most)
  }

  /** Call after the cluster has converged. */
  judge({ entries, indexByKey }: ShadowLog): void {
    const counter = this.run.coverage.of('an entry that all servers have applied keeps its index', 'entries')
    for (const [k, { key, epoch }] of this.#entries.entries()) {
      const excuse = this.#excuse(this.run.forks.at({ epoch, index: k + 1 }), entries)
      if (counter.checksUnless(excuse) && entries[k]?.key !== key)
        return this.accuse(
          'I3 what all servers have applied keeps its place',
          `${key} was at ${k + 1} everywhere, and in the end at ${indexByKey.get(key) ?? 'no place'}`,
        )
    }
  }

  /**
   * Why entries that all live servers had applied may still have moved to other indexes. A server can become root
   * without those entries if it founds a new cluster, restarts from its disk on the other side of a long partition, or
   * restarts after a power failure long before the others.
   */
  #excuse(fork: Fork | undefined, final: ShadowLog['entries']): string | undefined {
    if (fork === undefined || fork.first === 1) return fork?.excuse
    const rivalEpoch = final[fork.first - 1]?.epoch
    const hasReturnedAsRival = ({ continuedBy: next }: ServerProcess): boolean =>
      next !== undefined && rivalEpoch?.endsWith(`.${next.id}`) === true && !fork.servers.has(next)
    if (fork.excuse === orderExcuses['partitioned too long'] && this.world.servers.some(hasReturnedAsRival))
      return 'a server that had missed them restarted on the other side of a partition'
    const cameBackApart = this.world.plan.faults.some(
      (fault) =>
        fault.kind === 'blackout' &&
        fault.atMs <= fork.toMs &&
        Math.max(...fault.backAfterMs) - Math.min(...fault.backAfterMs) > simulatedTiming.graceMs,
    )
    return cameBackApart ? 'servers returned from an outage more than a grace period apart' : undefined
  }

  /** Dead servers with a disk, which may return with their logs. */
  #deadWithDisk(): ServerProcess[] {
    return this.world.servers.filter(
      ({ isAlive, continuedBy, options }) =>
        !isAlive && continuedBy === undefined && options.disk !== undefined,
    )
  }

  #hasOrphans(): boolean {
    return this.world.alive().some((server) => server.core.inspect().role === 'orphan')
  }

  /**
   * Stops checking the entries that some live server has not applied. After the root and its in-sync children have
   * died, any server may become root, and entries that it lacks lose their indexes.
   */
  #forgetBeyondTheShortest(): void {
    const applied = this.world.alive().map((server) => server.core.inspect().applied)
    this.#entries.length = Math.min(this.#entries.length, ...applied)
  }

  #isOnAnotherBranch(server: ServerProcess, lineage: Lineage, end: LogIndex): boolean {
    const { entries } = this.run.shadow.of(server)
    const last = Math.min(end, entries.length)
    return last > 0 && entries[last - 1]!.epoch !== epochAt(lineage, last)
  }

  #look(): void {
    // Ignore a server that has just started: it has applied nothing yet, and will receive the whole log.
    const logs = this.world
      .alive()
      .map((server) => ({ server, ...server.core.inspect() }))
      .filter(({ lastIndex }) => lastIndex > 0)
    if (this.run.precondition.hasCoreDied && this.#hasOrphans()) this.#forgetBeyondTheShortest()
    const end = Math.min(...logs.map(({ applied }) => applied))
    const [first, ...others] = logs
    if (first === undefined || end <= this.#entries.length) return
    const epoch = epochAt(first.lineage, end)
    if (others.some(({ lineage }) => epochAt(lineage, end) !== epoch)) return
    if (this.#deadWithDisk().some((server) => this.#isOnAnotherBranch(server, first.lineage, end))) return
    const { entries } = this.run.shadow.of(first.server)
    for (const entry of entries.slice(this.#entries.length, end)) this.#entries.push(entry)
  }
}
