/**
 * While a clock answers, each entry has a timestamp that the clock has granted to the root that ordered it, a moment ago, by the world's own
 * time: whatever happened to that root meanwhile. And no granted timestamp is given to two entries, in whatever histories they are.
 */
import type { Timestamp } from '@jwp/protocol'
import type { Inspection } from '@jwp/server/core'
import type { Observer } from '../observers.js'
import type { ServerProcess } from '../processes/server-process.js'
import { Checker } from './checker.js'

interface Grant {
  readonly start: Timestamp
  readonly end: Timestamp
  /** When the root got to handle it. */
  readonly atMs: number
}

/** How long a root may keep a granted timestamp: docs/reference/guarantees.md. */
const reserveMs = 5
/** Watches of servers show whole milliseconds. */
const roundingMs = 1
/** Older ones are too old for any entry. */
const remembered = 16

export class TimestampAges extends Checker implements Observer {
  readonly #grants = new Map<ServerProcess, Grant[]>()
  readonly #lookedUpTo = new Map<ServerProcess, number>()
  /** The place of the entry that has it. */
  readonly #given = new Map<Timestamp, string>()
  /** Entries with a timestamp of a clock. */
  count = 0
  /** Those among them that had their timestamp from before the turn in which they were ordered. */
  fromReserve = 0

  /** @param shadow observes before this does */

  serverGranted(server: ServerProcess, start: Timestamp, count: number): void {
    const grants = this.#grants.get(server) ?? []
    this.#grants.set(server, grants)
    grants.push({ start, end: start + count, atMs: this.world.elapsedMs })
    if (grants.length > remembered) grants.shift()
  }

  serverTurnEnded(server: ServerProcess, inspection: Inspection): void {
    const { role, lastIndex, clockMode } = inspection
    const from = Math.min(this.#lookedUpTo.get(server) ?? 0, lastIndex)
    this.#lookedUpTo.set(server, lastIndex)
    if (role !== 'root' || clockMode !== 'clock' || from === lastIndex) return
    const { entries } = this.run.shadow.of(server)
    for (let index = from + 1; index <= lastIndex; index++) {
      const entry = entries[index - 1]
      // A marker only continues the log.
      if (entry?.epoch.endsWith(`.${server.id}`) !== true || entry.kind === 'marker') continue
      this.#judge(server, `${entry.epoch} ${index}`, entry.timestamp)
    }
  }

  #judge(server: ServerProcess, place: string, timestamp: Timestamp): void {
    this.count++
    const grant = this.#grants
      .get(server)
      ?.findLast(({ start, end }) => start <= timestamp && timestamp < end)
    if (grant === undefined) {
      this.accuse('timestamps are granted', `${server.id} gives ${timestamp} to ${place}: no grant has it`)
      return
    }
    const ageMs = this.world.elapsedMs - grant.atMs
    if (ageMs > 0) this.fromReserve++
    if (ageMs > reserveMs + roundingMs)
      this.accuse('timestamps are fresh', `${server.id} got that of ${place} ${ageMs.toFixed(1)} ms before`)
    const before = this.#given.get(timestamp)
    this.#given.set(timestamp, place)
    // A clock that lies may give one timestamp to two roots that do not know of each other.
    if (before === undefined || this.world.plan.faults.some(({ kind }) => kind === 'clock-lie')) return
    this.accuse('a timestamp is given once', `${timestamp} is that of ${before}, and of ${place}`)
  }
}
