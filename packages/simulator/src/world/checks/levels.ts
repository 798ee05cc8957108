/**
 * Checks feature levels: no server applies an entry kind that its software does not know, the cluster's level never
 * falls, and all servers agree on it in the end. Raising the level needs an operator only if the cluster has had old
 * servers.
 */
import { EntryRun, levelNeededBy, newestLevel, type ClientId, type ServerCommand } from '@jwp/protocol'
import type { Inspection, ServerEvent } from '@jwp/server/core'
import type { Observer } from '../observers.js'
import { accountRequest } from '../processes/member-client.js'
import type { OperatorAnswer, ServerProcess } from '../processes/server-process.js'
import { Checker } from './checker.js'

interface Seen {
  readonly applied: number
  readonly level: number
  /** When the server reached that feature level. */
  readonly sinceMs: number
}

/** A reply that was in flight when the feature level rose has arrived after this time. */
const inFlightMs = 1_000

export class Levels extends Checker implements Observer {
  readonly #seen = new Map<ServerProcess, Seen>()
  /** Publisher ids of servers that had a neighbour on an older release before any account change was requested. */
  readonly #warned = new Set<string>()
  /** The number of servers that ended above feature level 1. */
  raised = 0
  /** The number of servers that were refused as outdated. */
  refused = 0

  serverTurnEnded(server: ServerProcess, inspection: Inspection): void {
    // There is nothing to check in a run without upgrades.
    if (!this.world.plan.faults.some(({ kind }) => kind === 'install' || kind === 'raise-level')) return
    const { applied, levels, entryAt } = inspection
    const { now } = levels()
    const before = this.#seen.get(server)
    const speaks = server.options.newestLevel ?? newestLevel
    if (now < (before?.level ?? 1))
      this.accuse('a level never falls', `${server.id}: ${before?.level} to ${now}`)
    for (let index = (before?.applied ?? 0) + 1; speaks < newestLevel && index <= applied; index++) {
      const entry = entryAt(index)
      if (entry !== undefined && levelNeededBy([EntryRun.of(entry)], this.world.platform) > speaks)
        this.accuse('no server gets what it cannot read', `${server.id} applied a ${entry.kind} at ${index}`)
    }
    this.#checkRaises(before?.applied ?? 0, inspection)
    const sinceMs = before?.level === now ? before.sinceMs : this.world.elapsedMs
    this.#seen.set(server, { applied, level: now, sinceMs })
  }

  serverReports(server: ServerProcess, event: ServerEvent): void {
    if (event.event !== 'became-child') return
    const above = this.world.servers.find(({ id }) => id === event.parent)
    if (above !== undefined) this.#met(server, above)
    const { level = 1, sinceMs = 0 } = (above && this.#seen.get(above)) ?? {}
    if (level > (server.options.newestLevel ?? newestLevel) && sinceMs + inFlightMs < this.world.elapsedMs)
      this.accuse('outdated servers are rejected', `${above!.id} at level ${level} has taken ${server.id}`)
  }

  #met(child: ServerProcess, parent: ServerProcess): void {
    const { plan, elapsedMs } = this.world
    if (plan.members?.changes.every(({ atMs }) => atMs > elapsedMs) !== true) return
    if ([child, parent].some(({ options }) => (options.newestLevel ?? newestLevel) < newestLevel))
      this.#warned.add(child.id).add(parent.id)
  }

  #checkRaises(appliedBefore: number, { applied, entryAt }: Inspection): void {
    const { plan, elapsedMs } = this.world
    if (this.#warned.size === 0 || (plan.limits?.level ?? 'needed') !== 'needed') return
    if (plan.faults.some(({ kind, atMs }) => kind === 'raise-level' && atMs <= elapsedMs)) return
    for (let index = appliedBefore + 1; index <= applied; index++) {
      const entry = entryAt(index)
      if (
        entry?.kind === 'account' &&
        this.#warned.has(entry.publisher) &&
        !this.#wasRaisedBelow(index, entryAt)
      )
        this.accuse('an upgraded cluster keeps its level', `${entry.publisher} raised it at ${index}`)
    }
  }

  /**
   * Whether the feature level may have been raised before this index by a server that had met no older release, and so
   * was allowed to.
   */
  #wasRaisedBelow(index: number, entryAt: Inspection['entryAt']): boolean {
    for (let below = index - 1; below > 0; below--) {
      const entry = entryAt(below)
      if (entry === undefined || (entry.kind === 'level' && !this.#warned.has(entry.publisher))) return true
    }
    return false
  }

  serverAnswersOperator(server: ServerProcess, { request, info }: OperatorAnswer): void {
    if (request === accountRequest) this.#checkRefusal(server, info)
  }

  serverTells(server: ServerProcess, _client: ClientId, command: ServerCommand): void {
    if (command.command === 'PASSWD_FAILED' && command.code === 'unavailable')
      this.#checkRefusal(server, command.info)
  }

  #checkRefusal(server: ServerProcess, info: string | undefined): void {
    if (info === undefined || !server.core.inspect().isLevelTooLow()) return
    const { servers, faults, limits } = this.world.plan
    const hasOld =
      servers.some(({ speaks }) => speaks !== undefined) || faults.some(({ kind }) => kind === 'install')
    if (!hasOld && limits?.level !== 'keep')
      this.accuse('a new cluster raises its level on first need', `${server.id}: ${info}`)
  }

  serverEnded({ stop }: ServerProcess): void {
    if (stop?.code === 'outdated') this.refused++
  }

  judge(): void {
    const levels = this.world.alive().map((server) => ({ server, ...server.core.inspect().levels() }))
    const [first] = levels
    for (const { server, now, inLog } of levels) {
      if (now > 1) this.raised++
      if (now !== first?.now || inLog !== now)
        this.accuse(
          'all servers agree on the level',
          `${server.id} has heard of ${now} and has ${inLog} in its log, ${first?.server.id} of ${first?.now}`,
        )
    }
  }
}
