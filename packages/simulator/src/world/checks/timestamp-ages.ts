/**
 * Checks that, while the clock answers, each entry has a timestamp that its root was granted only milliseconds earlier
 * in simulated real time, even if the root was paused. No granted timestamp may be used twice, on any branch of the
 * log.
 */
import type { Timestamp } from '@jwp/protocol'
import type { Inspection } from '@jwp/server/core'
import type { Observer } from '../observers.js'
import type { ServerProcess } from '../processes/server-process.js'
import { Checker } from './checker.js'

interface Grant {
  readonly start: Timestamp
  readonly end: Timestamp
  /** When the root processed the grant. */
  readonly atMs: number
}

/** How long a root may keep a granted timestamp: docs/reference/guarantees.md. */
const reserveMs = 5
/** Servers read their clocks in whole milliseconds. */
const roundingMs = 1
/** How many grants are kept per server. Earlier ones are too old for any entry. */
const remembered = 16

export class TimestampAges extends Checker implements Observer {
  readonly #grants = new Map<ServerProcess, Grant[]>()
  readonly #lookedUpTo = new Map<ServerProcess, number>()
  /** For each timestamp, the epoch and index of the entry that has it. */
  readonly #given = new Map<Timestamp, string>()
  /** The number of checked entries whose timestamp came from the clock server. */
  count = 0
  /** Entries whose timestamp was granted before the turn in which they were appended. */
  fromReserve = 0

  /** Records a timestamp grant. This observer must come after `LogShadow` in the list of observers. */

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
      // A term marker derives its timestamp from the log, not from a grant.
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
    // The `clock-lie` fault makes the clock repeat timestamps. Two roots that do not know of each other cannot detect
    // that, so tolerate duplicates then.
    if (before === undefined || this.world.plan.faults.some(({ kind }) => kind === 'clock-lie')) return
    this.accuse('a timestamp is given once', `${timestamp} is that of ${before}, and of ${place}`)
  }
}
