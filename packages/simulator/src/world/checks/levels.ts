/**
 * No server applies an entry of a kind that its software does not know; the level of a network never falls, and in the end
 * all servers name the same. A cluster without old servers needs no operator to raise its level; one with them does.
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
  /** When it had come to that level. */
  readonly sinceMs: number
}

/** An answer that was under way when the level rose is no longer on its way by then. */
const underWayMs = 1_000

export class Levels extends Checker implements Observer {
  readonly #seen = new Map<ServerProcess, Seen>()
  /** Publisher ids of servers that had an old neighbour before any account change was requested. */
  readonly #warned = new Set<string>()
  /** Servers that had come to a newer level at the end. */
  raised = 0
  /** Old ones that were refused. */
  refused = 0

  serverTurnEnded(server: ServerProcess, inspection: Inspection): void {
    // Where all have one software from the beginning to the end there is nothing to look for.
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
    if (level > (server.options.newestLevel ?? newestLevel) && sinceMs + underWayMs < this.world.elapsedMs)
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

  /** Another server, which never met an old one, may have raised the level. */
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
