/**
 * Combines the servers' trace reports into one timeline per message. A timeline is complete when all servers have
 * reported, or after a timeout.
 */
import type { Passage } from '@jwp/server'
import type { ServerId } from '@jwp/protocol'

/** Timeout from a message's first report. Servers that have not reported by then are listed as missing. */
const patienceMs = 3_000
/** Maximum number of incomplete timelines. */
const mostOpen = 1_000
/** Number of completed timelines to remember, in order to recognise late reports. */
const mostRemembered = 1_000

export interface Teller {
  readonly id: ServerId
  readonly name: string
  /** The timestamp from which this server traces messages. */
  readonly from: number
}

export interface Told {
  readonly server: string
  /** The server's report, with its times converted to the local clock. */
  readonly passage: Passage
}

export interface Timeline {
  readonly told: readonly Told[]
  /** Tracing servers that did not report this message. */
  readonly missing: readonly string[]
}

interface Open {
  readonly told: Map<ServerId, Told>
  readonly expected: ReadonlyMap<ServerId, string>
  readonly untilMs: number
}

export class Timelines {
  readonly #tellers = new Map<ServerId, Teller>()
  readonly #open = new Map<string, Open>()
  readonly #done = new Set<string>()

  follows(teller: Teller): void {
    this.#tellers.set(teller.id, teller)
  }

  /** Stops waiting for a disconnected server. Its earlier reports are kept. */
  lost(server: ServerId): void {
    this.#tellers.delete(server)
  }

  /**
   * Adds a server's report.
   * @returns the report if it arrived after its timeline was complete
   */
  heard(server: ServerId, passage: Passage, nowMs: number): Told | undefined {
    const teller = this.#tellers.get(server)
    if (teller === undefined) return undefined
    const told = { server: teller.name, passage }
    const key = `${passage.index} ${passage.epoch}`
    if (this.#done.has(key)) return told
    let open = this.#open.get(key)
    if (open === undefined) {
      // Skip messages from before a server began tracing, because their timelines would be incomplete.
      const following = [...this.#tellers.values()]
      if (following.some(({ from }) => passage.timestamp < from)) return undefined
      const expected = new Map(following.map(({ id, name }) => [id, name]))
      open = { told: new Map(), expected, untilMs: nowMs + patienceMs }
      this.#open.set(key, open)
    }
    open.told.set(server, told)
    return undefined
  }

  /** Removes and returns the complete timelines, in log order. */
  take(nowMs: number): Timeline[] {
    const done: Timeline[] = []
    for (const [key, { told, expected, untilMs }] of this.#open) {
      const missing = [...expected].filter(([id]) => !told.has(id))
      const isWaitedFor = missing.some(([id]) => this.#tellers.has(id))
      if (isWaitedFor && nowMs < untilMs && this.#open.size <= mostOpen) continue
      this.#open.delete(key)
      this.#done.add(key)
      done.push({ told: [...told.values()], missing: missing.map(([, name]) => name) })
    }
    for (const key of this.#done) {
      if (this.#done.size <= mostRemembered) break
      this.#done.delete(key)
    }
    return done.sort((a, b) => a.told[0]!.passage.index - b.told[0]!.passage.index)
  }
}
