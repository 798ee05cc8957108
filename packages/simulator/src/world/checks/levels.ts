/**
 * No server applies an entry of a kind that its software does not know; the level of a network never falls, and in the end
 * all servers name the same.
 */
import { EntryRun, levelNeededBy, newestLevel } from '@jwp/protocol'
import type { Inspection, ServerEvent } from '@jwp/server/core'
import type { Observer } from '../observers.js'
import type { ServerProcess } from '../processes/server-process.js'
import type { World } from '../world.js'
import type { Accuse } from './violation.js'

interface Seen {
  readonly applied: number
  readonly level: number
  /** When it had come to that level. */
  readonly sinceMs: number
}

/** An answer that was under way when the level rose is no longer on its way by then. */
const underWayMs = 1_000

export class Levels implements Observer {
  readonly #world: () => World
  readonly #accuse: Accuse
  readonly #seen = new Map<ServerProcess, Seen>()
  /** Servers that had come to a newer level at the end. */
  raised = 0
  /** Old ones that were refused. */
  refused = 0

  constructor(world: () => World, accuse: Accuse) {
    this.#world = world
    this.#accuse = accuse
  }

  serverTurnEnded(server: ServerProcess, inspection: Inspection): void {
    // Where all have one software from the beginning to the end there is nothing to look for.
    if (!this.#world().plan.faults.some(({ kind }) => kind === 'install' || kind === 'raise-level')) return
    const { applied, levels, entryAt } = inspection
    const { now } = levels()
    const before = this.#seen.get(server)
    const speaks = server.options.newestLevel ?? newestLevel
    if (now < (before?.level ?? 1))
      this.#accuse('a level never falls', `${server.id}: ${before?.level} to ${now}`)
    for (let index = (before?.applied ?? 0) + 1; speaks < newestLevel && index <= applied; index++) {
      const entry = entryAt(index)
      if (entry !== undefined && levelNeededBy([EntryRun.of(entry)], this.#world().platform) > speaks)
        this.#accuse('no server gets what it cannot read', `${server.id} applied a ${entry.kind} at ${index}`)
    }
    const sinceMs = before?.level === now ? before.sinceMs : this.#world().elapsedMs
    this.#seen.set(server, { applied, level: now, sinceMs })
  }

  serverReports(server: ServerProcess, event: ServerEvent): void {
    if (event.event !== 'became-child') return
    const above = this.#world().servers.find(({ id }) => id === event.parent)
    const { level = 1, sinceMs = 0 } = (above && this.#seen.get(above)) ?? {}
    if (level > (server.options.newestLevel ?? newestLevel) && sinceMs + underWayMs < this.#world().elapsedMs)
      this.#accuse('who is too old is refused', `${above!.id} at level ${level} has taken ${server.id}`)
  }

  serverEnded({ endInfo }: ServerProcess): void {
    if (isRefusedForItsLevel(endInfo)) this.refused++
  }

  judge(): void {
    const levels = this.#world()
      .alive()
      .map((server) => ({ server, ...server.core.inspect().levels() }))
    const [first] = levels
    for (const { server, now, inLog } of levels) {
      if (now > 1) this.raised++
      if (now !== first?.now || inLog !== now)
        this.#accuse(
          'all servers agree on the level',
          `${server.id} has heard of ${now} and has ${inLog} in its log, ${first?.server.id} of ${first?.now}`,
        )
    }
  }
}

/** It was told to join a network that has come to a level which it does not speak. */
export function isRefusedForItsLevel(endInfo: string): boolean {
  return /^stopped \(4\): \S+ refused this server: a log at level \d+ cannot go to /.test(endInfo)
}
