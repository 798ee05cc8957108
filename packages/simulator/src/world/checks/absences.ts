/** Decides whether a device was offline for long enough to expire, based on what its clients received. */
import type { ServerCommand } from '@jwp/protocol'
import { clockJumpsMs } from '../faults/disturbances.js'
import { partitionsOf } from '../faults/partitions.js'
import type { Observer } from '../observers.js'
import type { ClientProcess } from '../processes/client-process.js'
import { Checker } from './checker.js'
import { isVisit, visitorOf } from './is-visit.js'

export const absentTooLong = 'the device was away for longer than the backlog age'

/** A message may still reach a client this long after the log has recorded the end of its connection. */
const inFlightMs = 250
/** Commands that, unlike PONG, show that the server is connected to a root. */
const signsOfService: readonly ServerCommand['command'][] = ['LOGIN_SUCCESS', 'ACTIVITY_BROADCAST', 'AT']

export class Absences extends Checker implements Observer {
  readonly #servedMs = new Map<string, number[]>()

  clientHears({ host }: ClientProcess, { command }: ServerCommand): void {
    if (!isVisit(host) || !signsOfService.includes(command)) return
    const times = this.#servedMs.get(visitorOf(host)) ?? []
    this.#servedMs.set(visitorOf(host), times)
    times.push(this.world.elapsedMs)
  }

  /**
   * Whether the device may have expired in this period, by being offline for longer than backlogs are kept. Time during
   * which the cluster was split counts as offline, since that is how the other side sees it.
   */
  mayBeForgotten(visitor: string, fromMs: number, toMs: number): boolean {
    const { plan, servers } = this.world
    const { backlogMs, retentionMs } = servers[0]!.options.limits
    const splits = [
      ...partitionsOf(plan.faults, new Set(servers.map(({ host }) => host))),
      ...this.run.forks.all,
    ]
    const served = (this.#servedMs.get(visitor) ?? []).filter(
      (atMs) => atMs < toMs && !splits.some((split) => atMs >= split.fromMs && atMs <= split.toMs),
    )
    return [...served, toMs].some((backMs, k) => {
      const leftMs = (served[k - 1] ?? 0) - inFlightMs - plan.network.latencyMs[1]
      const awayMs = backMs - leftMs + clockJumpsMs(plan.faults, leftMs, backMs)
      return backMs >= fromMs && awayMs > Math.max(backlogMs, retentionMs)
    })
  }
}
